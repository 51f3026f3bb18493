/**
 * Checks the free disk space of a node once a second:
 *
 *   too little to start   the node waits, and starts as soon as there is enough
 *   below the reserve     the node logs a warning and notifies all other nodes (pressure-tracker.ts)
 *   nearly full           the node stops if the other nodes form a majority without it; after a restart it waits for
 *                         space. If they do not form a majority, writes that grow the store are rejected
 *
 * If the first check cannot determine the free space, no further checks are made.
 */
import type { Cancel } from '../../../base/clock.ts';
import { formatSize } from '../../../base/format.ts';
import { errorWithHint, type QuorateError } from '../../../wire/errors.ts';
import type { NodeSettings } from '../../config/settings.ts';
import type { LoopEvent } from '../../contract/loop-types.ts';
import type { Logger } from '../../host/logger.ts';
import type { HostClock, NodeHost } from '../../host/node-host.ts';
import { DiskForecast } from './disk-forecast.ts';
import { isDiskLow, isNearlyFull, minFreeBytesToStart } from './disk-thresholds.ts';
import type { PressureTracker } from './pressure-tracker.ts';

export const POLL_INTERVAL_MS = 1_000;
/**
 * The node stops after this many consecutive checks have found its disk nearly full. It stops only if the
 * other nodes have space and form a majority. Their disks often fill up at the same time, so the delay lets
 * them report that first.
 */
const POLLS_BEFORE_STOPPING = 3;

type DiskMonitorSettings = Pick<NodeSettings, 'dataDir' | 'diskReserveBytes'>;

type MonitoredHost = Pick<NodeHost, 'freeBytes'> & { readonly clock: Pick<HostClock, 'now' | 'schedule'> };

export interface DiskMonitorDeps {
  post(event: LoopEvent): void;
  /**
   * Returns the object that tracks which nodes are low on space; null until this node has joined its cluster.
   */
  shortages(): Pick<PressureTracker, 'rejection' | 'hasQuorumWithoutSelf'> | null;
  fail(error: QuorateError): void;
}

interface DiskMonitorParts {
  readonly settings: DiskMonitorSettings;
  readonly machine: MonitoredHost;
  readonly log: Logger;
  readonly node: DiskMonitorDeps;
}

export class DiskMonitor {
  readonly #settings: DiskMonitorSettings;
  readonly #machine: MonitoredHost;
  readonly #log: Logger;
  readonly #node: DiskMonitorDeps;
  readonly #forecast = new DiskForecast();
  #freeBytes: number | null = null;
  #isLow = false;
  #nearlyFullPolls = 0;
  /** The last logged reason for rejecting writes that grow the store; null while they are accepted. */
  #rejection: string | null = null;
  #onEnoughSpace: (() => void) | null = null;
  #cancelPoll: Cancel = () => {};
  #stopped = false;

  constructor({ settings, machine, log, node }: DiskMonitorParts) {
    this.#settings = settings;
    this.#machine = machine;
    this.#log = log;
    this.#node = node;
  }

  /** The free disk space at the last successful check; null while it is unknown. */
  get freeBytes(): number | null {
    return this.#freeBytes;
  }

  get projectedFreeBytes(): number | null {
    return this.#forecast.projectedFreeBytes;
  }

  /**
   * Describes the free disk space that the node needs before it can start; null if the node is not waiting
   * for space.
   */
  get waitingFor(): string | null {
    return this.#onEnoughSpace === null ? null : `it needs ${this.#spaceNeededMessage}`;
  }

  get #spaceNeededMessage(): string {
    return `${formatSize(minFreeBytesToStart(this.#settings.diskReserveBytes), Math.ceil)} of free disk space`;
  }

  /**
   * Makes the first check. Returns false if there is too little space to start; `onEnoughSpace` is called
   * when there is enough.
   */
  async checkSpaceToStart(onEnoughSpace: () => void): Promise<boolean> {
    const { diskReserveBytes } = this.#settings;
    if (diskReserveBytes === 0) return true;
    const freeBytes = await new Promise<number | null>((resolve) => {
      this.#machine.freeBytes(this.#settings.dataDir, resolve);
    });
    if (freeBytes === null) return true;
    if (freeBytes < minFreeBytesToStart(diskReserveBytes)) {
      this.#onEnoughSpace = onEnoughSpace;
      this.#log.warn({ freeBytes }, `waiting for ${this.#spaceNeededMessage}`);
    }
    this.#onPolled(freeBytes);
    return this.#onEnoughSpace === null;
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelPoll();
  }

  readonly #poll = (): void =>
    this.#machine.freeBytes(this.#settings.dataDir, (bytes) => this.#onPolled(bytes));

  #onPolled(freeBytes: number | null): void {
    if (this.#stopped) return;
    this.#cancelPoll = this.#machine.clock.schedule(POLL_INTERVAL_MS, this.#poll);
    // If this check could not determine the free space, keep the previous value.
    if (freeBytes === null) return;
    this.#freeBytes = freeBytes;
    this.#forecast.observe(freeBytes, this.#machine.clock.now());
    this.#updatePressure(freeBytes);
  }

  #updatePressure(freeBytes: number): void {
    const { diskReserveBytes } = this.#settings;
    if (this.#onEnoughSpace !== null) {
      if (freeBytes < minFreeBytesToStart(diskReserveBytes)) return;
      const goOn = this.#onEnoughSpace;
      this.#onEnoughSpace = null;
      return goOn();
    }
    const wasLow = this.#isLow;
    this.#isLow = isDiskLow(freeBytes, diskReserveBytes, wasLow);
    if (this.#isLow !== wasLow) this.#logPressure(freeBytes);
    if (this.#isLow || wasLow) this.#node.post({ type: 'space', of: 'disk', isLow: this.#isLow });
    this.#logWriteRejection();
    this.#stopIfNearlyFull(freeBytes);
  }

  #logPressure(freeBytes: number): void {
    const facts = { freeBytes, diskReserveBytes: this.#settings.diskReserveBytes };
    if (this.#isLow) this.#log.warn(facts, 'free disk space is below diskReserveBytes');
    else this.#log.info(facts, 'low disk space cleared');
  }

  #logWriteRejection(): void {
    const rejection = this.#node.shortages()?.rejection ?? null;
    if (rejection === this.#rejection) return;
    this.#rejection = rejection;
    if (rejection === null) this.#log.info({}, 'accepting writes that grow the store again');
    else this.#log.warn({}, `rejecting writes that grow the store: ${rejection}`);
  }

  #stopIfNearlyFull(freeBytes: number): void {
    const isNearly = isNearlyFull(freeBytes, this.#settings.diskReserveBytes);
    const leaves = isNearly && this.#node.shortages()?.hasQuorumWithoutSelf === true;
    this.#nearlyFullPolls = leaves ? this.#nearlyFullPolls + 1 : 0;
    if (this.#nearlyFullPolls < POLLS_BEFORE_STOPPING) return;
    const message = `only ${formatSize(freeBytes)} of disk space left: stopping this node before the disk fills up; other nodes keep running`;
    const hint = `free up space and restart the node; it resumes once it has ${this.#spaceNeededMessage}`;
    this.#node.fail(errorWithHint('IO_FAILED', message, hint, { outcome: 'not-applied' }));
  }
}

/**
 * Checks the free disk space of a node once a second:
 *
 *   too little to start   the node waits, and starts as soon as there is enough
 *   below the reserve     the node logs a warning and notifies all other nodes (space-keeper.ts)
 *   nearly full           the node stops if the other nodes form a majority without it; after a restart it waits for
 *                         space. If they do not form a majority, writes that grow the store are refused
 *
 * If the first check cannot determine the free space, no further checks are made.
 */
import type { Cancel } from '../../transport/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { HostClock, NodeHost } from '../contract/host.ts';
import type { Logger } from '../contract/logger.ts';
import type { LoopEvent } from '../contract/loop-io.ts';
import type { NodeSettings } from '../config/settings.ts';
import { isNearlyFull, isShort, startBytes } from './reserve.ts';
import type { SpaceKeeper } from './space-keeper.ts';

export const LOOK_EVERY_MS = 1_000;
/**
 * The node stops after this many consecutive checks have found its disk nearly full. It stops only if the other nodes
 * have space and form a majority. Their disks often fill up at the same time, so the delay lets them report that first.
 */
const LOOKS_BEFORE_LEAVING = 3;
const MIB = 1_024 * 1_024;

type WatchSettings = Pick<NodeSettings, 'dataDir' | 'diskReserveBytes'>;

type WatchedMachine = Pick<NodeHost, 'freeBytes'> & { readonly clock: Pick<HostClock, 'schedule'> };

export interface WatchedNode {
  post(event: LoopEvent): void;
  /** Returns the object that tracks which nodes are short of space; null until this node has joined its cluster. */
  keeper(): Pick<SpaceKeeper, 'refusal' | 'othersSuffice'> | null;
  fail(error: QuorateError): void;
}

interface DiskWatchParts {
  readonly settings: WatchSettings;
  readonly machine: WatchedMachine;
  readonly log: Logger;
  readonly node: WatchedNode;
}

export class DiskWatch {
  readonly #settings: WatchSettings;
  readonly #machine: WatchedMachine;
  readonly #log: Logger;
  readonly #node: WatchedNode;
  #freeBytes: number | null = null;
  #isShort = false;
  #nearlyFullLooks = 0;
  /** The last logged reason for refusing writes that grow the store; null while they are accepted. */
  #refusal: string | null = null;
  #onRoom: (() => void) | null = null;
  #cancelLook: Cancel = () => {};
  #stopped = false;

  constructor({ settings, machine, log, node }: DiskWatchParts) {
    this.#settings = settings;
    this.#machine = machine;
    this.#log = log;
    this.#node = node;
  }

  /** The free disk space at the last successful check; null while it is unknown. */
  get freeBytes(): number | null {
    return this.#freeBytes;
  }

  /**
   * Describes the free disk space that the node needs before it can start; null if the node is not waiting for space.
   */
  get waitingFor(): string | null {
    return this.#onRoom === null ? null : this.#startsWith;
  }

  get #startsWith(): string {
    return `${mebibytes(startBytes(this.#settings.diskReserveBytes))} of free disk space`;
  }

  /**
   * Makes the first check. Returns false if there is too little space to start; `onRoom` is called when there is
   * enough.
   */
  async begin(onRoom: () => void): Promise<boolean> {
    const { diskReserveBytes } = this.#settings;
    if (diskReserveBytes === 0) return true;
    const freeBytes = await new Promise<number | null>((resolve) => {
      this.#machine.freeBytes(this.#settings.dataDir, resolve);
    });
    if (freeBytes === null) return true;
    if (freeBytes < startBytes(diskReserveBytes)) {
      this.#onRoom = onRoom;
      this.#log.warn({ freeBytes }, `waiting for ${this.#startsWith}`);
    }
    this.#looked(freeBytes);
    return this.#onRoom === null;
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelLook();
  }

  readonly #look = (): void =>
    this.#machine.freeBytes(this.#settings.dataDir, (bytes) => this.#looked(bytes));

  #looked(freeBytes: number | null): void {
    if (this.#stopped) return;
    this.#cancelLook = this.#machine.clock.schedule(LOOK_EVERY_MS, this.#look);
    // If this check could not determine the free space, keep the previous value.
    if (freeBytes === null) return;
    this.#freeBytes = freeBytes;
    this.#judge(freeBytes);
  }

  #judge(freeBytes: number): void {
    const { diskReserveBytes } = this.#settings;
    if (this.#onRoom !== null) {
      if (freeBytes < startBytes(diskReserveBytes)) return;
      const goOn = this.#onRoom;
      this.#onRoom = null;
      return goOn();
    }
    const wasShort = this.#isShort;
    this.#isShort = isShort(freeBytes, diskReserveBytes, wasShort);
    if (this.#isShort !== wasShort) this.#tellLog(freeBytes);
    if (this.#isShort || wasShort) this.#node.post({ type: 'space', of: 'disk', isShort: this.#isShort });
    this.#tellLogOfCluster();
    this.#leaveBeforeItIsFull(freeBytes);
  }

  #tellLog(freeBytes: number): void {
    const facts = { freeBytes, diskReserveBytes: this.#settings.diskReserveBytes };
    if (this.#isShort) this.#log.warn(facts, 'free disk space is below diskReserveBytes');
    else this.#log.info(facts, 'enough disk space is free again');
  }

  #tellLogOfCluster(): void {
    const refusal = this.#node.keeper()?.refusal ?? null;
    if (refusal === this.#refusal) return;
    this.#refusal = refusal;
    if (refusal === null) this.#log.info({}, 'writes that grow the store are accepted again');
    else this.#log.warn({}, `writes that grow the store are refused: ${refusal}`);
  }

  #leaveBeforeItIsFull(freeBytes: number): void {
    const isNearly = isNearlyFull(freeBytes, this.#settings.diskReserveBytes);
    const leaves = isNearly && this.#node.keeper()?.othersSuffice === true;
    this.#nearlyFullLooks = leaves ? this.#nearlyFullLooks + 1 : 0;
    if (this.#nearlyFullLooks < LOOKS_BEFORE_LEAVING) return;
    const message = `the disk has only ${mebibytes(freeBytes)} left: this node stops before it is full, and the others continue`;
    const hint = `free some space and start the node again; it waits for ${this.#startsWith}, then continues`;
    this.#node.fail(new QuorateError('IO_FAILED', message, { outcome: 'not-applied', details: { hint } }));
  }
}

function mebibytes(bytes: number): string {
  return `${Math.floor(bytes / MIB)} MiB`;
}

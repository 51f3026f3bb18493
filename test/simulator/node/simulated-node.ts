/**
 * One node of a simulated cluster: its settings, its disk, and the process that currently runs on it, if any.
 * Each process runs the production class `RunningNode` on simulated hardware.
 */

import type { RandomSource } from '../../../src/base/seeded-random.ts';
import type { MemberId } from '../../../src/raft/contract/types.ts';
import type { InitOptions } from '../../../src/server/cluster/bootstrap/init-requests.ts';
import { describeMemberChange } from '../../../src/server/cluster/members/member-change-plans.ts';
import type { NodeSettings } from '../../../src/server/config/settings.ts';
import type { AuthenticationService, NodeHandlers } from '../../../src/server/host/listening.ts';
import type { Logger } from '../../../src/server/host/logger.ts';
import { RunningNode } from '../../../src/server/node/node.ts';
import { readyStateOf } from '../../../src/server/status/readiness.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import type { MemberChange } from '../../../src/wire/messages/member-change.ts';
import { memberId } from '../../../src/wire/names/member-id.ts';
import { FEATURE_LEVELS, type VersionRange } from '../../../src/wire/versions.ts';
import type { DiskWriteStage, ProcessDisk } from '../disk/index.ts';
import { SimulatedDisk } from '../disk/index.ts';
import { InvariantViolation, type Observation } from '../invariants/model/invariant.ts';
import { checkPeerFrames } from '../invariants/service/feature-levels.ts';
import { LoopContract } from '../invariants/service/loop-contract.ts';
import type { Kernel } from '../kernel/kernel.ts';
import { MAX_SKEW_MS, trueTimeOfDayMs } from '../model/time-of-day.ts';
import type { Network } from '../network/network.ts';
import type { NodeTuning } from './simulated-host.ts';
import { createLoopObserver, incarnationAt, simulatedHost } from './simulated-host.ts';
import { SimulatedProcess } from './simulated-process.ts';

const MEMBER_CHANGE_TIMEOUT_MS = 1_000;

export interface SimulationContext {
  readonly kernel: Kernel;
  readonly network: Network;
  readonly random: RandomSource;
  observe(observation: Observation): void;
  note(line: () => string): void;
  /**
   * Called when a node's process exits without being killed: with its fatal error, or null after an orderly
   * stop.
   */
  ended(node: SimulatedNode, error: QuorateError | null): void;
}

/**
 * How a node crashes:
 * - `kill`: only the process dies. The page cache survives, and the operating system closes the connections.
 * - `power cut`: the whole machine fails. Unsynced writes may be lost, and the connections are left
 *   half-open.
 */
export type CrashKind = 'kill' | 'power cut';

interface NodeProcess {
  readonly self: SimulatedProcess;
  readonly disk: ProcessDisk;
  readonly running: RunningNode;
  readonly contract: LoopContract;
  /** The highest feature level (version of the wire and storage formats) that this process supports. */
  readonly maxLevel: number;
}

interface ListeningProcess {
  readonly self: SimulatedProcess;
  readonly handlers: NodeHandlers;
  readonly authentication: AuthenticationService;
}

export class SimulatedNode {
  /** The node's name, such as `n1`. It is also the name of its host. */
  readonly id: string;
  /** The node's current member id: its name plus its incarnation, the unique id of its data directory. */
  member: MemberId;
  /** False until a process has opened a data directory. Until then `member` is only a prediction. */
  hasOpened = false;
  /** When the node last ended a turn without an open request, and without a proposal or read in progress. */
  idleAtMs = 0;
  /** The highest number of client connections, sessions or leases that the node has had after a turn. */
  peakClientCount = 0;
  /** The settings of the node's next start. */
  settings: NodeSettings;
  readonly disk: SimulatedDisk;
  /**
   * The free space that the node's disk reports; null for unknown. If it is null when a process starts, that
   * process does not poll the free space, which saves simulation events.
   */
  freeBytes: number | null;
  /**
   * The extra latency of each log read, cached or not. It simulates the replay of a large log after a
   * restart.
   */
  logReadDelayMs = 0;
  /** The feature levels (wire and storage format versions) that the node supports from its next start on. */
  levels: VersionRange = FEATURE_LEVELS;
  /**
   * Callbacks that run at each stage of a durable disk operation on this node. A callback may crash the
   * process.
   */
  readonly diskStepListeners = new Set<(step: DiskWriteStage) => void>();
  /** Callbacks that run when a process of this node first reports that it is ready. */
  readonly onReady = new Set<() => void>();
  /** The constant error of the host's time of day while its clock is correct. */
  readonly #skewMs: number;
  #clockErrorMs = 0;
  readonly #tuning: NodeTuning;
  readonly #world: SimulationContext;
  #process: NodeProcess | null = null;
  #listening: ListeningProcess | null = null;
  #starts = 0;
  /**
   * When each software version last ran on this node. A version is identified by the highest feature level
   * (version of the wire and storage formats) that it supports.
   */
  readonly #ranUntilMs = new Map<number, number>();
  #directories = 0;
  #stopping = false;
  #hasRunLow = false;

  constructor(settings: NodeSettings, tuning: NodeTuning, world: SimulationContext) {
    this.id = settings.id;
    this.member = memberId(settings.id, incarnationAt(1));
    this.disk = new SimulatedDisk(settings.id, world.random);
    this.freeBytes = tuning.freeBytes ?? null;
    this.settings = settings;
    this.#skewMs = world.random.stream(`skew of ${settings.id}`).between(-MAX_SKEW_MS, MAX_SKEW_MS);
    this.#tuning = tuning;
    this.#world = world;
  }

  /**
   * True if the process was asked to stop but is still running, because it gives its clients time to
   * disconnect.
   */
  get isStopping(): boolean {
    return this.#stopping && this.isRunning;
  }

  get isRunning(): boolean {
    return this.#process !== null;
  }

  /**
   * Returns the latest time at which this node ran a software version that supports the feature level (format
   * version) `level`; -Infinity if it never has.
   */
  lastSupportedLevelAtMs(level: number): number {
    if (this.#process !== null && this.#process.maxLevel >= level) return this.#world.kernel.now();
    return Math.max(...[...this.#ranUntilMs].map(([max, untilMs]) => (max >= level ? untilMs : -Infinity)));
  }

  get isPaused(): boolean {
    return this.#process?.self.isPaused ?? false;
  }

  get running(): RunningNode | null {
    return this.#process?.running ?? null;
  }

  /**
   * How long the oldest request for a read index has been unanswered, by the node's clock; 0 if there is
   * none.
   */
  get readIndexAgeMs(): number {
    const requestedAt = this.running?.runtime?.loop.oldestReadIndexRequestAt ?? Infinity;
    return Math.max(0, (this.#process?.self.clock.now() ?? 0) - requestedAt);
  }

  /** The process that has the node's ports open; null if there is none. */
  get listening(): ListeningProcess | null {
    return this.#listening?.self.isAlive === true ? this.#listening : null;
  }

  get isLeader(): boolean {
    return this.running?.runtime?.loop.view.isLeader ?? false;
  }

  /**
   * True if the node needs a snapshot, because the leader has compacted entries that the node lacks. Also
   * true while the process runs but its Raft core has not started yet, for example after the node has lost
   * all its data.
   */
  get needsSnapshot(): boolean {
    return this.running !== null && (this.running.runtime?.isCatchingUp ?? true);
  }

  /** True if the node has stopped serving, because it has met another history of its cluster. */
  get isForked(): boolean {
    return this.running?.runtime === null && this.running.status().phase === 'forked';
  }

  get term(): number {
    return this.running?.runtime?.loop.view.term ?? 0;
  }

  /**
   * Simulates low disk space: sets the reported free space to `share` times the setting `diskReserveBytes`. A
   * `share` of null restores the initial free space. Has no effect if the disk does not report its free
   * space.
   */
  setFreeSpace(share: number | null): void {
    if (this.freeBytes === null) return;
    this.#hasRunLow ||= share !== null;
    this.freeBytes =
      share === null ? (this.#tuning.freeBytes ?? null) : share * this.settings.diskReserveBytes;
  }

  /**
   * True if a disk operation has ever failed or disk space has been low. Only then may a process exit with
   * IO_FAILED.
   */
  get hasHadDiskFault(): boolean {
    return this.disk.hasFailedIo || this.#hasRunLow;
  }

  /** Wipes the data directory, as an operator does when the node cannot use it. */
  emptyDirectory(): void {
    this.#world.note(() => `${this.id} gets an empty directory`);
    this.disk.corruption({ kind: 'wiped' });
  }

  /** Returns the id for the node's next new data directory. */
  nextIncarnation(): string {
    this.#directories += 1;
    return incarnationAt(this.#directories);
  }

  start(): void {
    if (this.#process !== null) return;
    this.#starts += 1;
    this.#stopping = false;
    const { kernel, network, random } = this.#world;
    const self = new SimulatedProcess({
      host: this.id,
      kernel,
      crashed: kernel.fail,
      turnMs: this.#tuning.turnMs,
    });
    const disk = this.disk.attach(kernel);
    disk.onStep = (step) => {
      for (const watch of this.diskStepListeners) watch(step);
    };
    // The simulator cannot interrupt running code, so a killed process still finishes its current event-loop
    // turn. Ignore what the process reports after the kill, because a real process would already be dead.
    let isReady = false;
    const observe = (observation: Observation): void => {
      if (!self.isAlive) return;
      this.#world.observe(observation);
      if (observation.type !== 'turned') return;
      const runtime = this.running?.runtime ?? null;
      if (runtime?.loop.openRequests === 0 && runtime.loop.pendingCount === 0) this.idleAtMs = kernel.now();
      if (runtime !== null) {
        const { sessionCount, leaseCount } = runtime.machine;
        const { connectionCount } = runtime.loop.clients;
        this.peakClientCount = Math.max(this.peakClientCount, connectionCount, sessionCount, leaseCount);
      }
      if (isReady || readyStateOf(runtime) !== 'ready') return;
      isReady = true;
      for (const listener of this.onReady) listener();
    };
    const violated = (invariant: string, detail: string): void => {
      if (self.isAlive) kernel.fail(new InvariantViolation(invariant, this.id, kernel.now(), detail));
    };
    const contract = new LoopContract({ now: self.clock.now, violated });
    const { levels } = this;
    const host = simulatedHost(self, {
      ...this.#tuning,
      levels,
      wallNow: () => trueTimeOfDayMs(kernel) + this.#skewMs + this.#clockErrorMs,
      onPeerSocket: (socket) => checkPeerFrames(socket, levels.max, violated),
      kernel,
      network,
      disk,
      freeBytes: () => this.freeBytes,
      logReadDelayMs: () => this.logReadDelayMs,
      random: random.stream(`node ${this.id} start ${this.#starts}`),
      processIds: random.stream(`process ids of ${self.host} start ${this.#starts}`),
      observe,
      incarnation: () => this.nextIncarnation(),
      onOpened: (member) => {
        this.member = member;
        this.hasOpened = true;
      },
      onListening: (handlers, authentication) => {
        this.#listening = { self, handlers, authentication };
      },
      tap: createLoopObserver(() => this.member, observe, contract, {
        digest: () => this.running?.runtime?.machine.digest() ?? null,
        status: () => {
          if (!this.#stopping) self.usesPromises = false;
          return this.running?.runtime?.raft.status() ?? null;
        },
      }),
    });
    const running = new RunningNode(this.settings, this.#logger(), host);
    const process: NodeProcess = { self, disk, running, contract, maxLevel: levels.max };
    this.#process = process;
    this.#world.note(() => `${this.id} starts (start number ${this.#starts})`);
    kernel.expectMicrotasks();
    running.open().catch((error: unknown) => this.#onProcessExit(process, asQuorateError(error)));
    void running.failed.then((error) => this.#onProcessExit(process, error));
  }

  crash(crashKind: CrashKind): void {
    const process = this.#process;
    if (process === null) return;
    this.#world.note(() => `${this.id} ends: ${crashKind}`);
    if (crashKind === 'kill') this.#world.network.closeConnectionsOf(process.self);
    else this.#world.network.dropConnectionsSilently(process.self);
    this.#tearDownProcess(process, crashKind === 'kill' ? 'exit' : 'power cut');
  }

  /** Begins an orderly shutdown of the process, as SIGTERM does. */
  stop(): void {
    const process = this.#process;
    if (process === null) return;
    this.#world.note(() => `${this.id} receives the signal to stop`);
    this.#world.kernel.expectMicrotasks();
    this.#stopping = true;
    process.self.usesPromises = true;
    process.self.run(() => {
      process.contract.stopRequested();
      process.running.stop().then(
        () => this.#onProcessExit(process, null),
        // The shutdown can fail, because its final disk write is subject to disk faults like any other write.
        (error: unknown) => this.#onProcessExit(process, asQuorateError(error)),
      );
    });
  }

  /**
   * Asks this node to bootstrap a cluster, as `quorate init` does. `done` gets the cluster id, or null after
   * a rejection.
   */
  init(options: InitOptions, done: (cluster: string | null) => void = () => {}): void {
    const process = this.#process;
    this.#world.kernel.expectMicrotasks();
    process?.self.run(() => {
      this.#world.note(() => `${this.id} is asked to bootstrap a cluster`);
      const respond = (cluster: string | null, words: string): void => {
        if (!process.self.isAlive) return;
        this.#world.note(() => `${this.id} responds to init: ${words}`);
        done(cluster);
      };
      process.running.init(options).then(
        ({ clusterId }) => respond(clusterId, `cluster ${clusterId}`),
        (error: unknown) =>
          QuorateError.is(error) ? respond(null, error.message) : this.#world.kernel.fail(error),
      );
    });
  }

  /**
   * Asks this node to change the members or the placement, as the HTTP API does. A rejection (a QuorateError)
   * is ignored.
   */
  changeMembers(change: MemberChange): void {
    const process = this.#process;
    process?.self.run(() => {
      // A forwarded change has the timeout once more on the leader.
      this.#world.kernel.expectMicrotasksFor(2 * MEMBER_CHANGE_TIMEOUT_MS);
      process.running.changeMembers(change, { principal: 'node' }, MEMBER_CHANGE_TIMEOUT_MS).then(
        (hasChanged) =>
          hasChanged && this.#world.note(() => `${this.id} has done: ${describeMemberChange(change)}`),
        (error: unknown) => QuorateError.is(error) || this.#world.kernel.fail(error),
      );
    });
  }

  /** Asks this node to transfer leadership, as `POST /v1/transfer` does. A rejection is ignored. */
  transferLeadership(to: string): void {
    const process = this.#process;
    this.#world.note(() => `${this.id} is asked to transfer leadership to ${to}`);
    process?.self.run(() => process.running.runtime?.post({ type: 'transfer', to, respond: () => {} }));
  }

  pause(forMs: number): void {
    if (this.#process === null) return;
    this.#world.note(() => `${this.id} sleeps for ${forMs} ms`);
    this.#process.self.pause(forMs);
  }

  resume(): void {
    this.#process?.self.resume();
  }

  setClockRate(rate: number): void {
    this.#process?.self.setClockRate(rate);
  }

  jumpClock(aheadMs: number): void {
    this.#world.note(() => `the clock of ${this.id} jumps ${aheadMs} ms ahead`);
    this.#process?.self.jumpClock(aheadMs);
  }

  /** Makes the host's time of day wrong by `errorMs`, or correct with 0. The node need not be running. */
  setTimeOfDayError(errorMs: number): void {
    this.#world.note(() => `the time of day of ${this.id} is now off by ${errorMs} ms`);
    this.#clockErrorMs = errorMs;
  }

  #onProcessExit(process: NodeProcess, error: QuorateError | null): void {
    if (!process.self.isAlive) return;
    this.#world.note(
      () => `${this.id} exits: ${error === null ? 'stopped' : `${error.code} ${error.message}`}`,
    );
    if (error === null && !process.disk.isIdle) {
      this.#world.kernel.fail(new Error(`${this.id} closed its directory in the middle of a write`));
    }
    this.#world.network.closeConnectionsOf(process.self);
    this.#tearDownProcess(process, 'exit');
    this.#world.ended(this, error);
  }

  #tearDownProcess({ self, disk, maxLevel }: NodeProcess, how: 'exit' | 'power cut'): void {
    this.#ranUntilMs.set(maxLevel, this.#world.kernel.now());
    self.kill();
    disk.detach(how);
    this.#process = null;
    this.#world.observe({ type: 'ended', node: this.member });
  }

  #logger(): Logger {
    const write = (data: object, message: string): void =>
      this.#world.note(() => `${this.id} logs: ${message} ${JSON.stringify(data)}`);
    return { error: write, warn: write, info: write, debug: () => {} };
  }
}

function asQuorateError(cause: unknown): QuorateError {
  if (QuorateError.is(cause)) return cause;
  return new QuorateError('INTERNAL', `the node threw ${String(cause)}`, { cause });
}

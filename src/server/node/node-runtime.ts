/**
 * The consensus part of a running node: Raft core, state machine and loop, with the work on the log and the
 * snapshots around them. It cannot replace its own state, so the node replaces the whole runtime when a
 * snapshot arrives from a peer. Events enter through `post`, and leave through `RuntimeDeps.report`.
 */

import { invariant } from '../../base/assert.ts';
import type { Millis } from '../../base/clock.ts';
import { formatDuration, formatList } from '../../base/format.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { LogIndex, MemberId } from '../../raft/contract/types.ts';
import { Raft } from '../../raft/raft.ts';
import { QuorateError, wrapError } from '../../wire/errors.ts';
import { nodeNameOf } from '../../wire/names/member-id.ts';
import type { CommittedEntries } from '../admin/node-admin-deps.ts';
import { stallTimeoutMs } from '../config/runtime-tuning.ts';
import type { ActiveRuntime, CurrentRuntime } from '../contract/active-runtime.ts';
import type { LoopDeps, LoopEvent } from '../contract/loop-types.ts';
import { hasLogArchive } from '../event-log/backup-schedule.ts';
import { createDecisionLogger } from '../host/logger.ts';
import { EventDriver } from '../loop/event-driver.ts';
import { NodeLoop } from '../loop/node-loop.ts';
import { SCRUB_SCHEDULE, Scrubber } from '../maintenance/integrity/scrubber.ts';
import { StateRepair } from '../maintenance/integrity/state-repair.ts';
import type { Snapshots } from '../maintenance/snapshots/snapshots.ts';
import { NodeMetrics } from '../metrics/node-metrics.ts';
import { RecentLoad } from '../metrics/recent-load.ts';
import { CatchUpProgress } from './catch-up-progress.ts';
import { readCommittedEntries } from './committed-log.ts';
import { createInternalErrorLogger, toLoopError } from './node-errors.ts';
import { RaftStorage } from './raft-storage.ts';
import { buildLoopOptions, buildRaftOptions } from './runtime-options.ts';
import { createSnapshots } from './runtime-snapshots.ts';
import type { RuntimeDeps, RuntimeStores } from './runtime-types.ts';

/**
 * With more open client requests than this, the scrubber (the background check for corrupt files) slows down.
 */
const BUSY_REQUESTS = 64;
/** On slow disks, every entry can subtract a shorter pause. */
const MIN_LOGGED_OUTAGE_MS = 1_000;

export class NodeRuntime implements ActiveRuntime {
  readonly raft: Raft;
  readonly machine: StateMachine;
  readonly loop: NodeLoop;
  readonly meters: NodeMetrics;
  readonly load: RecentLoad;
  readonly snapshots: Snapshots;
  readonly scrubber: Scrubber;
  readonly #stores: RuntimeStores;
  readonly #node: RuntimeDeps;
  readonly #storage: RaftStorage;
  readonly #driver: EventDriver;
  readonly #progress: CatchUpProgress;
  /** Null unless the state is known to be wrong. */
  #repair: StateRepair | null = null;
  #isStalled = false;

  constructor(stores: RuntimeStores, node: RuntimeDeps) {
    const { settings, host, incidents } = node;
    const { clock } = host;
    const { log, restored } = stores;
    const now = clock.now();
    const meters = new NodeMetrics(host.preciseNow, host.requests);
    const { post } = this;
    const failed = (error: unknown): void => this.#onDiskFailed(error);
    this.#stores = stores;
    this.#node = node;
    this.meters = meters;
    this.load = new RecentLoad(host.busyMs);
    this.raft = Raft.restore(buildRaftOptions(stores, node), log.recovered, now, restored.last.index);
    this.machine = restored.machine;
    this.#storage = new RaftStorage({ log, clock, meters, incidents, post, failed });
    this.#progress = new CatchUpProgress(this.raft, node.log);
    this.loop = new NodeLoop({
      raft: this.raft,
      machine: this.machine,
      deps: this.#createLoopDeps(),
      options: buildLoopOptions(settings, stores, host, meters),
      now,
    });
    this.snapshots = createSnapshots(this, stores, node, failed);
    // An archiver pins the log to keep its unarchived entries from being compacted. A restart loses that pin,
    // so pin the whole log to give the archiver time to renew it.
    if (hasLogArchive(this.machine.eventLog.backup.at(-1))) this.snapshots.pinLog(0);
    this.scrubber = new Scrubber({
      clock,
      log,
      store: stores.snapshots,
      schedule: host.scrubPace ?? SCRUB_SCHEDULE,
      isBusy: () => this.loop.openRequests - this.loop.clients.openRenewals > BUSY_REQUESTS,
      replaceLog: () => this.snapshots.replaceLog(),
      warn: (message) => node.log.error({ code: 'CORRUPT' }, message),
      failed,
    });
    this.#driver = new EventDriver(this.loop, clock, {
      stages: meters.stages,
      timerFired: (lateMs, at) => {
        meters.wakes.observe(lateMs, at);
        incidents.recordSecond('pause', at, { lastedMs: lateMs });
        this.load.sample(at);
      },
      flush: () => this.#flush('all'),
      sample: (at) => this.#sample(at),
      fatal: (error) => node.report({ type: 'failed', error: toLoopError(error) }),
    });
  }

  start(): void {
    const { linked, members } = this.#node.peers;
    const { self, distrusted } = this.#stores;
    for (const [peer, client] of linked) this.post({ type: 'peerUp', peer, client });
    const others = members.voters.filter((id) => id !== self);
    if (distrusted !== null) this.#beginRepair(distrusted, others);
    this.#node.host.tap?.restored(this.loop.applier.applied);
    this.#driver.start();
    this.scrubber.start();
  }

  readonly post = (event: LoopEvent): void => {
    if (event.type === 'persisted' && this.#isStalled && !this.#driver.isHalted) this.#endStall();
    this.#driver.post(event);
  };

  get isServing(): boolean {
    return this.#repair === null && !this.#isStalled;
  }

  /** While the state is known to be wrong: the reason, and what the node waits for. Otherwise null. */
  get repairReason(): string | null {
    return this.#repair?.waitingFor ?? null;
  }

  /** While the disk does not finish a write: a sentence that says so. Otherwise null. */
  get stallReason(): string | null {
    if (!this.#isStalled) return null;
    const seconds = Math.floor(this.#storage.writingMs / 1_000);
    return `a disk write in ${this.#node.settings.dataDir} has been stalled for ${seconds} s`;
  }

  /** True while this node needs a snapshot because the leader has compacted the entries that it lacks. */
  get isCatchingUp(): boolean {
    return this.snapshots.isCatchingUp;
  }

  /** The last entry in the newest snapshot on disk; 0 without one. */
  get snapshotIndex(): LogIndex {
    return this.#stores.snapshots.manifests[0]?.last.index ?? 0;
  }

  readLog(after: LogIndex, maxBytes: number): Promise<CommittedEntries> {
    const { genesis, log } = this.#stores;
    return readCommittedEntries(
      { clusterId: genesis.clusterId, raft: this.raft, store: log },
      after,
      maxBytes,
    );
  }

  /** Called when a peer has proof that this node's log was once longer than it is now. */
  onLogRegressed(proof: string): void {
    if (this.#driver.isHalted) return;
    this.halt();
    const error = new QuorateError('REPAIRING', `${this.#node.settings.dataDir} is an older copy: ${proof}`);
    this.#node.report({ type: 'dataLost', error });
  }

  /** Called when the nodes of `majority` agree on another state than this one at the entry `index`. */
  onStateDiverged(index: LogIndex, majority: readonly MemberId[]): void {
    if (this.#driver.isHalted || this.#repair !== null) return;
    const reason = `its state at index ${index} differs from that of ${formatList(majority.map(nodeNameOf))}`;
    this.#beginRepair(reason, majority);
    const message = `${reason}; this node is unavailable until it has fetched the correct state`;
    this.#node.log.error({ code: 'CORRUPT' }, message);
    this.#node.report({ type: 'stateDiverged', reason });
  }

  /** Stops for good. No disk operation begins after this call. */
  halt(): void {
    this.#driver.halt();
    this.loop.onHalted();
    this.#storage.halt();
    this.snapshots.halt();
    this.scrubber.halt();
    this.#repair?.halt();
  }

  /** Call this after `halt`. The commit index is otherwise stored only with the next entry. */
  async storeCommitIndex(): Promise<void> {
    invariant(this.#driver.isHalted, 'the loop must be halted, or two writes could overlap');
    await this.#storage.storeCommitIndex(this.raft.status());
  }

  /**
   * Call this after `halt`. Releases the state, and resolves when no disk operation is in progress, so that
   * the log and the directory can be closed.
   */
  async close(): Promise<void> {
    invariant(this.#driver.isHalted, 'the loop must be halted, or it could start another write');
    await this.#storage.idle;
    await this.#stores.snapshots.idle();
    this.machine.close();
  }

  #createLoopDeps(): LoopDeps {
    const { settings, host, log, peers, clients, scheduler, disk, report } = this.#node;
    return {
      peers,
      clients,
      scheduler,
      report,
      persist: (write) => {
        // Messages are sent before the local disk write starts, so that followers write at the same time.
        this.#flush('peers');
        this.#storage.persist(write);
      },
      fetch: (fetch) => this.#storage.fetch(fetch),
      needsSnapshot: (leader) => this.snapshots.requestSnapshot(leader),
      isFetchingSnapshot: () => this.snapshots.isCatchingUp,
      usableDiskBytes: () => (disk.freeBytes ?? Infinity) - settings.diskReserveBytes,
      applied: () => {
        const { bytes, replayMs } = this.loop.applier;
        this.snapshots.onEntryApplied({ bytes, replayMs });
      },
      outageSubtracted: ({ index }, outageMs) => {
        const isNew = index > this.#stores.log.recovered.commitHint;
        if (!isNew || outageMs < MIN_LOGGED_OUTAGE_MS || this.machine.expiringKeyCount === 0) return;
        const message = `subtracted an outage of ${formatDuration(outageMs)} from TTLs and job delays`;
        log.info({ event: 'outage', outageMs, index }, message);
      },
      reportDigest: (at, digest) => {
        if (this.#repair === null) peers.states.publishDigest(at, digest);
      },
      explain: createDecisionLogger('debug', log),
      audit: host.audit,
      logRequestBug: createInternalErrorLogger(log),
    };
  }

  #flush(to: 'peers' | 'all'): void {
    const { peers, scheduler, clients } = this.#node;
    const before = this.meters.stages.enter('send');
    peers.flush();
    if (to === 'all') {
      scheduler.io.onFlushed();
      clients.flush();
    }
    this.meters.stages.enter(before);
  }

  #sample(now: Millis): void {
    if (!this.#isStalled && this.#hasFallenBehindOnDisk()) this.#beginStall();
    if (!this.loop.isReplaying && !this.snapshots.isCatchingUp) this.#progress.logIfBehind(now);
    this.#node.report({ type: 'sample' });
  }

  /**
   * Whether a write to the log has lasted too long, while the cluster has gone on without this node. If all
   * disks are slow, no node is stalled, because clients would gain nothing from another node.
   */
  #hasFallenBehindOnDisk(): boolean {
    if (this.#storage.writingMs < stallTimeoutMs(this.#node.settings)) return false;
    const { leaderCommit, durableIndex, role } = this.raft.status();
    return role !== 'leader' && (leaderCommit ?? 0) > durableIndex;
  }

  #beginStall(): void {
    this.#isStalled = true;
    this.post({ type: 'allClientsClosed' });
    const message = `${this.stallReason}: this node is unavailable until the write completes`;
    this.#node.log.error({ code: 'IO_FAILED' }, message);
    this.#node.report({ type: 'stalled' });
  }

  #endStall(): void {
    this.#isStalled = false;
    this.#node.log.info({}, 'disk stall cleared: this node is serving again');
    this.loop.reportAgain();
  }

  /** Stops making and sending snapshots of the wrong state, gives up leadership, and fetches the right one. */
  #beginRepair(reason: string, majority: readonly MemberId[]): void {
    const { settings, host, peers } = this.#node;
    const minIndex = this.machine.appliedIndex;
    this.snapshots.markStateCorrupt();
    this.scrubber.halt();
    this.#repair = new StateRepair({
      clock: host.clock,
      reason,
      majority,
      linked: peers.linked,
      retryEveryMs: settings.maxElectionTimeoutMs,
      fetchFrom: (peer) => {
        this.snapshots.refetch(peer, minIndex);
        this.post({ type: 'transferToAny' });
      },
    });
    this.#repair.fetchUntilHalted();
  }

  /**
   * Halts the runtime and fails the node after a disk error. A failed sync is never retried, because the
   * kernel may have dropped the data that it could not write.
   */
  #onDiskFailed(cause: unknown): void {
    this.halt();
    const error = QuorateError.is(cause) ? cause : wrapError('IO_FAILED', 'disk failure', cause);
    this.#node.report({ type: 'failed', error });
  }
}

/** Holds the node's runtime. Only the node changes it. */
export class RuntimeSlot implements CurrentRuntime<NodeRuntime> {
  running: NodeRuntime | null = null;

  get serving(): NodeRuntime | null {
    return this.running?.isServing === true ? this.running : null;
  }
}

/**
 * The consensus part of a running node, created once it has joined a cluster. It connects log, Raft core,
 * state machine and loop, and turns results of disk operations into events.
 */

import type { ClientUsage } from '../../admin/activity.ts';
import { invariant } from '../../base/assert.ts';
import type { Millis } from '../../base/clock.ts';
import { formatDuration } from '../../base/format.ts';
import type { Principal } from '../../kv/contract/principal.ts';
import type { QueueDepths } from '../../kv/queues/queue-depths.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { DecisionLogger, LogFetch, LogWrite } from '../../raft/contract/io.ts';
import type { LogIndex, MemberId } from '../../raft/contract/types.ts';
import { Raft } from '../../raft/raft.ts';
import type { LogStore, SnapshotStore } from '../../storage/index.ts';
import { QuorateError, wrapError } from '../../wire/errors.ts';
import type { Genesis } from '../../wire/messages/peer-protocol.ts';
import { leaderRankOf } from '../../wire/names/zones.ts';
import type { CommittedEntries, RevisionAge } from '../admin/node-admin-deps.ts';
import { runtimeTuning, stallTimeoutMs } from '../config/runtime-tuning.ts';
import type { NodeSettings } from '../config/settings.ts';
import { traceReceived } from '../loop/debug-log.ts';
import { EventDriver } from '../loop/event-driver.ts';
import { NodeLoop } from '../loop/node-loop.ts';
import { SCRUB_SCHEDULE, Scrubber } from '../maintenance/integrity/scrubber.ts';
import { BackgroundRateLimiter } from '../maintenance/snapshots/background-rate-limiter.ts';
import type { AppliedLogState } from '../maintenance/snapshots/builder.ts';
import type { PinnedSnapshot } from '../maintenance/snapshots/on-demand.ts';
import { Snapshots } from '../maintenance/snapshots/snapshots.ts';
import { isDiskLow, maxSnapshotBytes } from '../maintenance/space/disk-thresholds.ts';
import type { ActiveRuntime } from '../runtime/contract/active-runtime.ts';
import type { LoopDeps, LoopEvent } from '../runtime/contract/loop-types.ts';
import { hasLogArchive } from '../runtime/events/backup-schedule.ts';
import { createDecisionLogger, type Logger } from '../runtime/host/logger.ts';
import { type HostClock, type LoopObserver, type NodeHost, randomUint32 } from '../runtime/host/node-host.ts';
import { NodeMetrics } from '../runtime/metrics/node-metrics.ts';
import { RecentLoad } from '../runtime/metrics/recent-load.ts';
import { CatchUpProgress } from './catch-up-progress.ts';
import { readCommittedEntries } from './committed-log.ts';
import { createInternalErrorLogger, toLoopError } from './node-errors.ts';
import { buildLoopOptions } from './runtime-options.ts';
import type { RuntimeCallbacks, RuntimeDeps, RuntimeStores } from './runtime-types.ts';

/**
 * With more open client requests than this, the scrubber (the background check for corrupt files) slows down.
 */
const BUSY_REQUESTS = 64;
/** On slow disks, every entry can subtract a shorter pause. */
const MIN_LOGGED_OUTAGE_MS = 1_000;

interface NodeRuntimeParts {
  readonly settings: NodeSettings;
  readonly genesis: Genesis;
  readonly stores: RuntimeStores;
  readonly node: RuntimeDeps;
  readonly owner: RuntimeCallbacks;
  readonly host: NodeHost;
  readonly logger: Logger;
}

export class NodeRuntime implements ActiveRuntime {
  readonly raft: Raft;
  readonly machine: StateMachine;
  readonly loop: NodeLoop;
  readonly meters: NodeMetrics;
  readonly load: RecentLoad;
  readonly #driver: EventDriver;
  readonly #clock: HostClock;
  readonly #clusterId: string;
  readonly #log: LogStore;
  readonly #snapshotStore: SnapshotStore;
  readonly #snapshots: Snapshots;
  readonly scrubber: Scrubber;
  readonly #node: RuntimeDeps;
  readonly #owner: RuntimeCallbacks;
  readonly #tap: LoopObserver | undefined;
  readonly #audit: LoopDeps['audit'];
  readonly #logRequestBug: LoopDeps['logRequestBug'];
  readonly #explain: DecisionLogger | undefined;
  readonly #trace: DecisionLogger | undefined;
  #writing: Promise<void> = Promise.resolve();
  /** When the unfinished write to the log began; null if there is none. */
  #writeBegunAt: Millis | null = null;
  readonly #stallMs: Millis;
  #isStalled = false;
  /** The commit index in the last write to the log. */
  #commitHint: LogIndex;

  constructor({ settings, genesis, stores, node, owner, host, logger }: NodeRuntimeParts) {
    const now = host.clock.now();
    const { log, restored } = stores;
    this.meters = new NodeMetrics(host.preciseNow, host.requests);
    this.#clusterId = genesis.clusterId;
    this.#log = log;
    this.#stallMs = stallTimeoutMs(settings);
    this.#commitHint = log.recovered.commitHint;
    this.load = new RecentLoad(host.busyMs);
    this.#clock = host.clock;
    this.#snapshotStore = stores.snapshots;
    this.#node = node;
    this.#owner = owner;
    this.#tap = host.tap;
    this.#audit = host.audit;
    this.#logRequestBug = createInternalErrorLogger(logger);
    this.#explain = createDecisionLogger('debug', logger);
    this.#trace = createDecisionLogger('trace', logger);
    this.raft = Raft.restore(
      {
        id: stores.self,
        heartbeatMs: settings.heartbeatMs,
        minElectionTimeoutMs: settings.minElectionTimeoutMs,
        maxElectionTimeoutMs: settings.maxElectionTimeoutMs,
        ...runtimeTuning(settings.memoryBytes, host.runtimeTuning),
        random: () => randomUint32(host),
        termId: randomUint32(host),
        explain: this.#explain,
        leaderRankOf,
        warn: createDecisionLogger('warn', logger),
      },
      log.recovered,
      now,
      restored.last.index,
    );
    this.machine = restored.machine;
    this.loop = new NodeLoop({
      raft: this.raft,
      machine: this.machine,
      deps: this.#createDeps(settings, logger),
      options: buildLoopOptions(settings, genesis, stores, host, this.meters),
      now,
    });
    this.#snapshots = this.#openSnapshots(settings, genesis, stores, host, logger);
    // An archiver pins the log to keep its unarchived entries from being compacted. A restart loses that pin,
    // so pin the whole log to give the archiver time to renew it.
    if (hasLogArchive(this.machine.eventLog.backup.at(-1))) this.pinLog(0);
    this.scrubber = new Scrubber({
      clock: host.clock,
      log,
      store: stores.snapshots,
      schedule: host.scrubPace ?? SCRUB_SCHEDULE,
      isBusy: () => this.loop.openRequests - this.loop.clients.openRenewals > BUSY_REQUESTS,
      replaceLog: () => this.#snapshots.replaceLog(),
      warn: (message) => logger.error({ code: 'CORRUPT' }, message),
      failed: (error) => this.#diskFailed(error),
    });
    const progress = new CatchUpProgress(this.raft, logger);
    this.#driver = new EventDriver(this.loop, host.clock, {
      stages: this.meters.stages,
      timerFired: (lateMs, at) => {
        this.meters.wakes.observe(lateMs, at);
        node.incidents.recordSecond('pause', at, { lastedMs: lateMs });
        this.load.sample(at);
      },
      flush: () => {
        this.#flush();
        this.#checkWriteStall();
        if (!this.loop.isReplaying && !this.#snapshots.isCatchingUp) progress.logIfBehind(host.clock.now());
      },
      fatal: (error) => this.#node.failed(toLoopError(error)),
    });
  }

  readonly post = (event: LoopEvent): void => {
    if (this.#trace !== undefined) traceReceived(this.#trace, event);
    if (event.type === 'peerMessages') {
      if (event.messages.some(({ type }) => type === 'logRegression')) {
        return this.#owner.logRegressed(event.peer);
      }
      this.#snapshots.receive(event.peer, event.messages);
    }
    if (event.type === 'peerDown') this.#snapshots.peerDown(event.peer);
    this.#driver.post(event);
  };

  clientUsage(): readonly ClientUsage[] {
    return this.loop.clients.usage();
  }

  ageOf(revision: number): RevisionAge | null {
    const period = this.machine.periodOf(revision);
    if (period === null) return null;
    const nowMs = this.#knownClusterTimeMs;
    return { minMs: nowMs - period.untilMs, maxMs: nowMs - period.fromMs };
  }

  get putCount(): number {
    return this.machine.putCount;
  }

  get watchCount(): number {
    return this.loop.clients.watches.count;
  }

  queueDepths(): QueueDepths {
    return this.machine.queueDepths(this.#knownClusterTimeMs);
  }

  get currentClusterTimeMs(): number | null {
    return this.loop.view.leader === null ? null : this.#knownClusterTimeMs;
  }

  get #knownClusterTimeMs(): number {
    return Math.max(this.raft.clusterTimeMs, this.machine.clusterTimeMs);
  }

  /** The last entry in the newest snapshot on disk; 0 without one. */
  get snapshotIndex(): LogIndex {
    return this.#snapshotStore.manifests[0]?.last.index ?? 0;
  }

  get snapshotFailure(): string | null {
    return this.#snapshots.failure;
  }

  /**
   * Takes a snapshot that contains everything that is applied now. Rejects with the errors of
   * `Snapshots.take`.
   */
  takeSnapshot(principal: Principal): Promise<PinnedSnapshot> {
    return this.#snapshots.take(this.machine.appliedIndex, principal);
  }

  pinLog(after: LogIndex): void {
    this.#snapshots.pinLog(after);
  }

  readLog(after: LogIndex, maxBytes: number): Promise<CommittedEntries> {
    return readCommittedEntries(
      { clusterId: this.#clusterId, raft: this.raft, store: this.#log },
      after,
      maxBytes,
    );
  }

  /**
   * Stops making snapshots of the state and sending them to peers. Called when the state is known to be
   * wrong.
   */
  markStateCorrupt(): void {
    this.#snapshots.markStateCorrupt();
    this.scrubber.halt();
  }

  /**
   * Asks the peer `from` for a snapshot that includes the log index `least`, and gives up leadership if this
   * node leads. Called repeatedly while this node's state differs from the majority's.
   */
  refetchSnapshot(from: MemberId, least: LogIndex): void {
    this.#snapshots.refetch(from, least);
    this.post({ type: 'transferToAny' });
  }

  /** True while this node needs a snapshot because the leader has compacted the entries that it lacks. */
  get isCatchingUp(): boolean {
    return this.#snapshots.isCatchingUp;
  }

  /**
   * How long a write to the log has been unfinished, if the cluster has meanwhile gone on without this node;
   * otherwise null. If all disks are slow, no node is stalled, because clients would gain nothing from
   * another node.
   */
  get stalledMs(): Millis | null {
    return this.#isStalled ? this.#clock.now() - (this.#writeBegunAt ?? this.#clock.now()) : null;
  }

  /** Whether `stalledMs` is set. */
  get isStalled(): boolean {
    return this.#isStalled;
  }

  /**
   * Updates `isStalled` after each turn. It needs no timer, because each heartbeat causes a turn on a
   * follower.
   */
  #checkWriteStall(): void {
    let isStalled = this.#writeBegunAt !== null && this.#clock.now() - this.#writeBegunAt >= this.#stallMs;
    if (isStalled && !this.#isStalled) {
      const { leaderCommit, durableIndex, role } = this.raft.status();
      isStalled = role !== 'leader' && (leaderCommit ?? 0) > durableIndex;
    }
    if (isStalled === this.#isStalled) return;
    this.#isStalled = isStalled;
    if (isStalled) this.post({ type: 'allClientsClosed' });
    this.#owner.stallChanged(isStalled);
  }

  start(): void {
    this.#tap?.restored(this.loop.applied);
    this.#driver.start();
    this.scrubber.start();
  }

  halt(): void {
    this.#driver.halt();
    this.loop.onHalted();
    this.#snapshots.halt();
    this.scrubber.halt();
  }

  #openSnapshots(
    settings: NodeSettings,
    { clusterId }: Genesis,
    { snapshots: store, installer }: RuntimeStores,
    host: NodeHost,
    logger: Logger,
  ): Snapshots {
    const { snapshotLogBytes, diskReserveBytes } = settings;
    const randomName = (): string => randomUint32(host).toString(16).padStart(8, '0');
    return new Snapshots(
      {
        timers: this.loop.timers,
        appliedState: () => this.#appliedState(),
        appliedBytes: () => this.loop.appliedBytes,
        connectedFollowers: () => this.raft.status().peers.filter(({ id }) => this.#node.linked.has(id)),
        store,
        machine: this.machine,
        clock: host.clock,
        writeLimiter: new BackgroundRateLimiter(host.clock, () => this.loop.appliedBytes),
        stages: this.meters.stages,
        clusterId,
        committedAtStart: this.#log.recovered.commitHint,
        everyLogBytes: snapshotLogBytes,
        installer,
        explain: this.#explain,
        randomSuffix: randomName,
        spaceFor: (freesBytes) => maxSnapshotBytes(freesBytes, this.#node.freeBytes(), diskReserveBytes),
        // Disk pressure begins below one threshold of free space and clears above a higher one. Passing
        // `true` compares with the higher one, so that the node keeps deleting old snapshots and log entries
        // until the pressure has cleared.
        isLowOnDisk: () => isDiskLow(this.#node.freeBytes() ?? Infinity, diskReserveBytes, true),
        isLowOnMemory: () => this.loop.space.isLowOnMemory,
        durableTerm: () => this.raft.durableTerm,
        isUnconfirmed: () => this.#owner.isStateDisputed(),
        hasUnresolvedMismatch: () => this.#owner.hasUnresolvedMismatch(),
        agreedIndex: () => this.#owner.agreedIndex(),
      },
      {
        send: (peer, message) => {
          this.#node.peers.send(peer, message);
          this.#node.flush();
        },
        made: ({ id, bytes }) => logger.info({ id, bytes }, 'created a snapshot'),
        fetching: ({ id, bytes }, there) => logger.info({ id, bytes, there }, 'fetching a snapshot'),
        compact: (through) => {
          this.#explain?.({ about: 'snapshots' }, `compacted the log through entry ${through}`);
          this.#log.compact(through, (base) => this.post({ type: 'compacted', base }));
        },
        fetched: (manifest) => this.#owner.snapshotFetched(manifest),
        warn: (message) => logger.warn({}, message),
        failed: (error) => this.#diskFailed(error),
      },
    );
  }

  #appliedState(): AppliedLogState {
    const last = this.loop.applied;
    const { membership, index: membershipIndex } = this.raft.membershipAt(last.index);
    const terms = this.raft.termsThrough(last.index);
    return { last, term: this.raft.status().term, membership, membershipIndex, terms };
  }

  #createDeps({ diskReserveBytes }: NodeSettings, logger: Logger): LoopDeps {
    const { peers, clients, scheduler } = this.#node;
    return {
      peers,
      clients,
      scheduler,
      persist: (write) => this.#persist(write),
      fetch: (fetch) => this.#fetch(fetch),
      needsSnapshot: (leader) => this.#snapshots.requestSnapshot(leader),
      stopped: () => this.#node.stopped(),
      usableDiskBytes: () => (this.#node.freeBytes() ?? Infinity) - diskReserveBytes,
      applied: () =>
        this.#snapshots.onEntryApplied({ bytes: this.loop.appliedBytes, replayMs: this.loop.replayMs }),
      outageSubtracted: ({ index }, outageMs) => {
        const isNew = index > this.#log.recovered.commitHint;
        if (!isNew || outageMs < MIN_LOGGED_OUTAGE_MS || this.machine.expiringKeyCount === 0) return;
        const message = `subtracted an outage of ${formatDuration(outageMs)} from TTLs and job delays`;
        logger.info({ event: 'outage', outageMs, index }, message);
      },
      reportDigest: this.#owner.reportDigest,
      explain: this.#explain,
      audit: this.#audit,
      logRequestBug: this.#logRequestBug,
    };
  }

  /**
   * Call this after `halt`. Resolves when no disk operation is in progress, so that the log and the directory
   * can be closed.
   */
  async waitUntilIdle(): Promise<void> {
    invariant(this.#driver.isHalted, 'the loop must be halted, or it could start another write');
    await this.#writing;
    await this.#snapshotStore.idle();
  }

  /**
   * Call this after `halt`. Stores the commit index, so that the next start knows that the last entries were
   * committed, and notices a leader that lacks them. A failure to store it loses nothing else, and is
   * ignored.
   */
  async storeCommitIndex(): Promise<void> {
    invariant(this.#driver.isHalted, 'the loop must be halted, or two writes could overlap');
    await this.#writing;
    const { term, durableTerm, durableIndex, commitIndex } = this.raft.status();
    const commitHint = Math.min(commitIndex, durableIndex);
    if (durableTerm !== term || commitHint <= this.#commitHint) return;
    this.#writing = new Promise((resolve) => {
      this.#log.write({ seq: 0, hardState: null, truncateFrom: null, append: [], commitHint }, () =>
        resolve(),
      );
    });
    await this.#writing;
  }

  /** Closes the log, so that another runtime can open it. */
  async close(): Promise<void> {
    await this.waitUntilIdle();
    this.machine.close();
    await this.#log.close();
  }

  #flush(): void {
    const before = this.meters.stages.enter('send');
    this.#node.flush();
    this.meters.stages.enter(before);
  }

  /** Reads entries that are no longer in memory. After `halt` it does nothing, so that the log may be closed. */
  #fetch({ fetch, from, to, maxBytes }: LogFetch): void {
    if (this.#driver.isHalted) return;
    this.#log.read(from, to, maxBytes, (error, entries) => {
      if (this.#driver.isHalted) return;
      if (error !== null) return this.#diskFailed(error);
      this.post({ type: 'fetched', fetch, entries });
    });
  }

  /**
   * Starts a write to the log. Once it is synced, a `persisted` event tells the Raft core that it is durable.
   */
  #persist(write: LogWrite): void {
    const written = Promise.withResolvers<void>();
    this.#writing = written.promise;
    this.#commitHint = write.commitHint;
    const begunAt = this.#clock.now();
    this.#writeBegunAt = begunAt;
    // Messages are sent before the local disk write starts, so that followers write at the same time.
    this.#flush();
    const before = this.meters.stages.enter('persist');
    this.#log.write(write, (error) => {
      written.resolve();
      this.#writeBegunAt = null;
      if (error !== null) return this.#diskFailed(error);
      const now = this.#clock.now();
      this.meters.recordLogWrite(now - begunAt, now);
      this.#node.incidents.recordSecond('slow-sync', now, { lastedMs: now - begunAt });
      this.post({ type: 'persisted', through: write.seq });
    });
    this.meters.stages.enter(before);
  }

  /**
   * Halts the runtime and fails the node after a disk error. A failed sync is never retried, because the
   * kernel may have dropped the data that it could not write.
   */
  #diskFailed(cause: unknown): void {
    this.halt();
    if (QuorateError.is(cause)) return this.#node.failed(cause);
    this.#node.failed(wrapError('IO_FAILED', 'disk failure', cause));
  }
}

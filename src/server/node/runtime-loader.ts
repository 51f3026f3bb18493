/**
 * Starts and replaces the `NodeRuntime` (Raft, state machine and event loop) of a node that has joined its
 * cluster. A runtime cannot replace its own state. So when a snapshot arrives from a peer, the runtime is
 * stopped, and a new runtime opens the data directory as after a restart. The old state is released before
 * the new one is built, because two may not fit:
 *
 *   open log and newest snapshot ──► run the runtime ──► a snapshot was fetched ──► close ──► install ──► open …
 *
 * If the node has lost data that it had acknowledged, node.ts replaces the data directory.
 */
import type { StateMachine } from '../../kv/index.ts';
import type { LogIndex, LogPosition, MemberId } from '../../raft/contract/types.ts';
import { isDataLoss } from '../../storage/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { Genesis, PeerMessage, SnapshotManifest } from '../../wire/messages/peer-protocol.ts';
import { memberId, nodeNameOf } from '../../wire/names/member-id.ts';
import { RollbackDetector } from '../cluster/divergence/rollback-detector.ts';
import { genesisMembership } from '../cluster/members/genesis-members.ts';
import type { NodeSettings } from '../config/settings.ts';
import { rejectForwardedWrites } from '../loop/peer-messages.ts';
import { type ComparisonStatus, StateGuard } from '../maintenance/integrity/state-repair.ts';
import type { StateOptions } from '../maintenance/snapshots/chunks.ts';
import { SnapshotInstaller } from '../maintenance/snapshots/installer.ts';
import { type RestoredState, restoreState, stateOptions } from '../maintenance/snapshots/restore.ts';
import type { LoopEvent } from '../runtime/contract/loop-types.ts';
import type { Logger } from '../runtime/host/logger.ts';
import type { NodeDirectory, NodeHost } from '../runtime/host/node-host.ts';
import { NodeRuntime } from './node-runtime.ts';
import type { RuntimeDeps } from './runtime-types.ts';
import { logStartProgress } from './start-progress.ts';

/** The work of one turn while keys are sorted. The node responds to probes and peers in between. */
const SORT_TURN_US = 10_000;

interface RuntimeLifecycleParts {
  readonly settings: NodeSettings;
  readonly genesis: Genesis;
  readonly directory: NodeDirectory;
  readonly host: NodeHost;
  readonly log: Logger;
  readonly node: RuntimeDeps;
}

export class RuntimeLifecycle {
  readonly #self: MemberId;
  readonly #settings: NodeSettings;
  readonly #genesis: Genesis;
  readonly #directory: NodeDirectory;
  readonly #host: NodeHost;
  readonly #log: Logger;
  readonly #node: RuntimeDeps;
  readonly #writeCounts: RollbackDetector;
  readonly #guard: StateGuard;
  readonly #installer: SnapshotInstaller;
  #runtime: NodeRuntime | null = null;
  #opening: Promise<void> = Promise.resolve();
  #isHalted = false;
  #warningsLogged = 0;
  /** What is being done to open the next runtime. */
  #openingStep = 'opening the log';
  #stopProgressLog: () => void = () => {};

  constructor({ settings, genesis, directory, host, log, node }: RuntimeLifecycleParts) {
    this.#self = memberId(settings.id, directory.identity.incarnation);
    this.#settings = settings;
    this.#genesis = genesis;
    this.#directory = directory;
    this.#host = host;
    this.#log = log;
    this.#node = node;
    this.#writeCounts = new RollbackDetector({
      clock: host.clock,
      remembered: directory.peerWriteCounts,
      save: (remembered) => directory.savePeerWriteCounts(remembered),
      send: (peer, message) => this.#send(peer, message),
      onOlderCopy: (by, writes) =>
        this.#onLogRegression(
          `${nodeNameOf(by)} previously observed ${writes} log writes on this node, more than the log now contains`,
        ),
      failed: (error) => node.failed(error),
    });
    this.#installer = new SnapshotInstaller({
      store: directory.snapshots,
      clock: host.clock,
      state: this.#stateOptions,
      warn: (message) => log.warn({}, message),
    });
    this.#guard = new StateGuard({
      clock: host.clock,
      self: this.#self,
      voters: () => node.voters(),
      retryEveryMs: settings.maxElectionTimeoutMs,
      send: (peer, message) => node.peers.send(peer, message),
      onDiverged: (reason) => this.#onStateDiverged(reason),
      warn: (message) => log.error({ code: 'CORRUPT' }, message),
    });
  }

  /**
   * The `NodeRuntime` that serves requests. null at startup, while the runtime is being replaced, while this
   * node's state is known to differ from the majority's, and while its disk is stalled.
   */
  get runtime(): NodeRuntime | null {
    return this.#guard.isQuarantined || this.#runtime?.isStalled === true ? null : this.#runtime;
  }

  /** While this node's disk does not finish a write: a sentence that says so. Otherwise null. */
  get stallReason(): string | null {
    const stalledMs = this.#runtime?.stalledMs ?? null;
    if (stalledMs === null) return null;
    return `a disk write in ${this.#settings.dataDir} has been stalled for ${Math.floor(stalledMs / 1_000)} s`;
  }

  /**
   * The Raft core, which also runs while this node's state is being repaired; null while the log is not open.
   */
  get raft(): NodeRuntime['raft'] | null {
    return this.#runtime?.raft ?? null;
  }

  /** The `NodeRuntime`, even if it serves no requests; null while the log is not open. */
  get running(): NodeRuntime | null {
    return this.#runtime;
  }

  /**
   * While this node's state is known to be wrong: the reason, and what the node waits for. Otherwise null.
   */
  get repairReason(): string | null {
    return this.#guard.waitingFor;
  }

  get #stateOptions(): StateOptions {
    return { ...stateOptions(this.#settings, this.#host), progress: (line) => (this.#openingStep = line) };
  }

  /** Logs the progress until the next runtime has replayed its log. */
  #logProgress(): void {
    this.#stopProgressLog();
    this.#openingStep = 'opening the log';
    this.#stopProgressLog = logStartProgress(this.#host.clock, this.#log, () => {
      if (this.#runtime === null) return this.#openingStep;
      const { loop, machine, raft } = this.#runtime;
      return loop.isReplaying
        ? `replaying the log, entry ${machine.appliedIndex} of ${raft.commitIndex}`
        : null;
    });
  }

  get comparison(): ComparisonStatus {
    return this.#guard.status;
  }

  post(event: LoopEvent): void {
    const admitted = this.#writeCounts.filterEvent(event);
    this.#guard.handleEvent(admitted);
    if (this.#runtime === null && admitted.type === 'peerMessages') {
      rejectForwardedWrites(admitted.messages, (message) => this.#send(admitted.peer, message));
    }
    this.#runtime?.post(admitted);
  }

  open(): void {
    this.#writeCounts.start();
    this.#logProgress();
    this.#enqueue(() => this.#openOrReportDataLoss(null));
  }

  /** Stops the runtime for good. A runtime that is still being opened never starts. */
  halt(): void {
    this.#isHalted = true;
    this.#haltRuntime();
  }

  #haltRuntime(): void {
    this.#stopProgressLog();
    this.#runtime?.halt();
    this.#guard.halt();
  }

  /** Queues `work` behind earlier tasks. Tasks must not overlap, because they may write the identity file. */
  readonly #enqueue = (work: () => Promise<void>): void => {
    this.#opening = this.#opening.then(work).catch((error: unknown) => this.#node.failed(error));
  };

  /** Stops the runtime and closes its state machine. Resolves when no disk operation is in progress. */
  async close(): Promise<void> {
    this.halt();
    await this.#writeCounts.close();
    await this.#opening;
    await this.#runtime?.waitUntilIdle();
    this.#runtime?.machine.close();
  }

  /** Stores the commit index, which is otherwise stored only with the next entry. Only `close` may follow. */
  async storeCommitIndex(): Promise<void> {
    this.halt();
    await this.#runtime?.storeCommitIndex();
  }

  async #openOrReportDataLoss(fetched: RestoredState | null): Promise<void> {
    try {
      await this.#open(fetched);
    } catch (error) {
      fetched?.machine.close();
      this.#handleDataLoss(error);
    }
  }

  #handleDataLoss(error: unknown): void {
    if (!isDataLoss(error) || !this.#directory.hasOtherVoters) throw error;
    if (!this.#isHalted) this.#node.dataLost(error);
  }

  /** Sends the clients to other nodes while the disk is stalled, because this node falls behind them. */
  #onStallChanged(isStalled: boolean): void {
    if (!isStalled) return this.#log.info({}, 'disk stall cleared: this node is serving again');
    this.#log.error(
      { code: 'IO_FAILED' },
      `${this.stallReason}: this node is unavailable until the write completes`,
    );
    this.#node.interrupted();
  }

  #send(peer: MemberId, message: PeerMessage): void {
    this.#node.peers.send(peer, message);
    this.#node.flush();
  }

  /**
   * Drops the halted `NodeRuntime`, and tells the two integrity checks (`#writeCounts`, `#guard`) to stop
   * using it.
   */
  #releaseRuntime(): void {
    this.#runtime = null;
    this.#writeCounts.onLogClosed();
    this.#guard.onRuntimeClosed();
  }

  /**
   * Halts the runtime and reports lost data: a peer has proof that this node's log was once longer than it is
   * now.
   */
  #onLogRegression(reason: string): void {
    if (this.#runtime === null || this.#isHalted) return;
    // After `halt`, the data loss would not be reported.
    this.#haltRuntime();
    const { dataDir } = this.#settings;
    try {
      this.#handleDataLoss(new QuorateError('REPAIRING', `${dataDir} is an older copy: ${reason}`));
    } catch (error) {
      this.#node.failed(error);
    }
  }

  /**
   * Disconnects the clients and records on disk that the state machine's data is wrong. The log is intact, so
   * the runtime keeps running, but it serves no requests until it has fetched the right state.
   */
  #onStateDiverged(reason: string): void {
    this.#log.error(
      { code: 'CORRUPT' },
      `${reason}; this node is unavailable until it has fetched the correct state`,
    );
    this.#node.interrupted();
    this.#enqueue(() => this.#directory.markSnapshotsUntrusted(reason));
  }

  async #open(fetched: RestoredState | null): Promise<void> {
    const log = await this.#directory.openLog(genesisMembership(this.#genesis).membership);
    const { warnings } = this.#directory;
    for (; this.#warningsLogged < warnings.length; this.#warningsLogged += 1) {
      this.#log.warn({}, warnings[this.#warningsLogged] ?? '');
    }
    if (this.#isHalted) return fetched?.machine.close();
    const { snapshots } = this.#directory;
    const warn = (message: string): void => this.#log.warn({}, message);
    // `fetched` is a state built from a peer's snapshot. Use it only if that snapshot is completely on disk.
    // Otherwise load this node's previous state, so that the node is behind the leader as it was before the
    // fetch.
    const isOnDisk =
      fetched !== null && snapshots.manifests.some(({ last }) => isSamePosition(last, fetched.last));
    const restored = isOnDisk
      ? fetched
      : await restoreState(snapshots, log.baseIndex, { ...this.#stateOptions, genesis: this.#genesis }, warn);
    if (!isOnDisk) fetched?.machine.close();
    // Delete the files of snapshots that the store no longer lists. Those snapshots end before the log
    // begins, so the node cannot start from them.
    else this.#enqueue(() => snapshots.deleteAllExcept(new Set(snapshots.manifests.map(({ id }) => id))));
    await this.#prepareReplay(restored.machine, log.recovered.commitHint);
    if (this.#isHalted) return restored.machine.close();
    const runtime = new NodeRuntime({
      settings: this.#settings,
      genesis: this.#genesis,
      stores: { self: this.#self, log, snapshots, installer: this.#installer, restored },
      node: this.#node,
      owner: {
        snapshotFetched: (manifest) => this.#restartFromSnapshot(manifest),
        stallChanged: (isStalled) => this.#onStallChanged(isStalled),
        reportDigest: this.#guard.publishDigest,
        isStateDisputed: () => this.#guard.isUnconfirmed,
        hasUnresolvedMismatch: () => this.#guard.status.undecided !== null,
        agreedIndex: () => this.#guard.status.agreedIndex,
        logRegressed: (by) =>
          this.#onLogRegression(
            `${nodeNameOf(by)} has acknowledged entries that are missing from this node's log`,
          ),
      },
      host: this.#host,
      logger: this.#log,
    });
    this.#runtime = runtime;
    this.#writeCounts.onLogOpened(log);
    this.#guard.onRuntimeOpened(runtime, this.#directory.identity.distrusted);
    this.#log.info(
      {
        clusterId: this.#genesis.clusterId,
        lastIndex: log.recovered.last.index,
        restored: restored.last.index,
      },
      'joined the cluster',
    );
    for (const [peer, client] of this.#node.linked) this.post({ type: 'peerUp', peer, client });
    runtime.start();
  }

  /** Has the keys sorted at the end of the replay, or now if there is nothing to replay. */
  async #prepareReplay(machine: StateMachine, commitIndex: LogIndex): Promise<void> {
    this.#openingStep = `sorting ${machine.keyCount} keys`;
    machine.sortKeysAt(commitIndex);
    for (
      machine.advance(SORT_TURN_US);
      machine.isUnfinished && !this.#isHalted;
      machine.advance(SORT_TURN_US)
    ) {
      await new Promise<void>((resolve) => void this.#host.clock.endOfTurn(resolve));
    }
  }

  #restartFromSnapshot(manifest: SnapshotManifest): void {
    if (this.#runtime === null || this.#isHalted) return;
    this.#log.info({ id: manifest.id }, 'installing a snapshot');
    this.#logProgress();
    this.#closeRuntime(this.#runtime);
    this.#enqueue(() => this.#installSnapshotAndOpen(manifest));
  }

  /**
   * This is a method of its own so that no closure of the installation refers to `old`. Such a reference
   * would keep the old state in memory while the new one is built.
   */
  #closeRuntime(old: NodeRuntime): void {
    old.halt();
    this.#releaseRuntime();
    this.#node.interrupted();
    this.#enqueue(() => old.close());
  }

  /**
   * Opens a runtime with the fetched snapshot or, if that cannot be installed, with the node's own data
   * again.
   */
  async #installSnapshotAndOpen(manifest: SnapshotManifest): Promise<void> {
    if (this.#isHalted) return;
    const fetched = await this.#installer.install(manifest);
    if (fetched !== null) {
      this.#log.info({ index: manifest.last.index }, 'installed a snapshot');
      if (this.#directory.identity.distrusted !== null) {
        await this.#directory.keepOnlyTrustedSnapshot(manifest);
      }
    }
    await this.#openOrReportDataLoss(fetched);
  }
}

function isSamePosition(one: LogPosition, other: LogPosition): boolean {
  return one.index === other.index && one.term === other.term;
}

/**
 * Reads what a runtime starts from: the log and the newest snapshot. A snapshot from a peer is installed
 * first, and the data directory is then opened as after a restart. The old state is released before the new
 * one is built, because two may not fit:
 *
 *   load ──► the node runs a runtime ──► a snapshot was fetched ──► close the runtime ──► install ──► load …
 */
import type { StateMachine } from '../../kv/index.ts';
import type { LogIndex, LogPosition } from '../../raft/contract/types.ts';
import { isDataLoss, type LogStore } from '../../storage/index.ts';
import type { Genesis, SnapshotManifest } from '../../wire/messages/peer-protocol.ts';
import { memberId } from '../../wire/names/member-id.ts';
import { genesisMembership } from '../cluster/members/genesis-members.ts';
import type { NodeDirectory } from '../host/node-host.ts';
import type { StateOptions } from '../maintenance/snapshots/chunks.ts';
import { SnapshotInstaller } from '../maintenance/snapshots/installer.ts';
import { type RestoredState, restoreState, stateOptions } from '../maintenance/snapshots/restore.ts';
import { asQuorateError } from './node-errors.ts';
import type { NodeRuntime } from './node-runtime.ts';
import type { RuntimeDeps, RuntimeStores } from './runtime-types.ts';
import { logStartProgress } from './start-progress.ts';

/** The work of one turn while keys are sorted. The node responds to probes and peers in between. */
const SORT_TURN_US = 10_000;

interface RuntimeLoaderParts extends Pick<RuntimeDeps, 'settings' | 'host' | 'log' | 'report'> {
  readonly genesis: Genesis;
  readonly directory: NodeDirectory;
  /** Starts a runtime from what was loaded. */
  readonly start: (stores: RuntimeStores) => NodeRuntime;
}

export class RuntimeLoader {
  readonly #parts: RuntimeLoaderParts;
  readonly #installer: SnapshotInstaller;
  #working: Promise<void> = Promise.resolve();
  #isHalted = false;
  #warningsLogged = 0;
  #log: LogStore | null = null;
  /** The current step of the start, or the runtime once only its replay is left. */
  #progress: string | NodeRuntime = '';
  #stopProgressLog: () => void = () => {};

  constructor(parts: RuntimeLoaderParts) {
    this.#parts = parts;
    this.#installer = new SnapshotInstaller({
      store: parts.directory.snapshots,
      clock: parts.host.clock,
      state: this.#stateOptions,
      warn: this.#warn,
    });
  }

  load(): void {
    this.#logProgress();
    this.#enqueue(() => this.#loadOrReportDataLoss(null));
  }

  /** Closes the halted runtime `old`, and loads the snapshot that it has fetched. */
  replace(old: NodeRuntime, manifest: SnapshotManifest): void {
    this.#parts.log.info({ id: manifest.id }, 'installing a snapshot');
    this.#logProgress();
    this.#closeRuntime(old);
    this.#enqueue(() => this.#installSnapshotAndLoad(manifest));
  }

  /** Records that the stored state is wrong, so that its repair resumes after a restart. */
  distrustSnapshots(reason: string): void {
    this.#enqueue(() => this.#parts.directory.markSnapshotsUntrusted(reason));
  }

  /** No runtime starts after this call. */
  halt(): void {
    this.#isHalted = true;
    this.#stopProgressLog();
  }

  /** Call this after `halt`. Resolves when the loader no longer uses the directory. */
  get idle(): Promise<void> {
    return this.#working;
  }

  readonly #warn = (message: string): void => this.#parts.log.warn({}, message);

  get #stateOptions(): StateOptions {
    const { settings, host } = this.#parts;
    return { ...stateOptions(settings, host), progress: (line) => (this.#progress = line) };
  }

  /** Logs the progress until the next runtime has replayed its log. */
  #logProgress(): void {
    this.#stopProgressLog();
    this.#progress = 'opening the log';
    this.#stopProgressLog = logStartProgress(this.#parts.host.clock, this.#parts.log, () => {
      if (typeof this.#progress === 'string') return this.#progress;
      const { loop, machine, raft } = this.#progress;
      return loop.isReplaying
        ? `replaying the log, entry ${machine.appliedIndex} of ${raft.commitIndex}`
        : null;
    });
  }

  /** Queues `work` behind earlier tasks. Tasks must not overlap, because they may write the identity file. */
  #enqueue(work: () => Promise<void>): void {
    const fail = (error: unknown): void =>
      this.#parts.report({ type: 'failed', error: asQuorateError(error) });
    this.#working = this.#working.then(work).catch(fail);
  }

  /**
   * This is a method of its own so that no closure of the installation refers to `old`. Such a reference
   * would keep the old state in memory while the new one is built.
   */
  #closeRuntime(old: NodeRuntime): void {
    this.#enqueue(async () => {
      await old.close();
      await this.#log?.close();
    });
  }

  /** Loads the fetched snapshot or, if that cannot be installed, the node's own data again. */
  async #installSnapshotAndLoad(manifest: SnapshotManifest): Promise<void> {
    if (this.#isHalted) return;
    const { directory, log } = this.#parts;
    const fetched = await this.#installer.install(manifest);
    if (fetched !== null) {
      log.info({ index: manifest.last.index }, 'installed a snapshot');
      if (directory.identity.distrusted !== null) await directory.keepOnlyTrustedSnapshot(manifest);
    }
    await this.#loadOrReportDataLoss(fetched);
  }

  async #loadOrReportDataLoss(fetched: RestoredState | null): Promise<void> {
    try {
      await this.#load(fetched);
    } catch (error) {
      fetched?.machine.close();
      if (!isDataLoss(error)) throw error;
      this.#parts.report({ type: 'dataLost', error });
    }
  }

  async #load(fetched: RestoredState | null): Promise<void> {
    const { settings, genesis, directory } = this.#parts;
    const log = await directory.openLog(genesisMembership(genesis).membership);
    this.#log = log;
    const { warnings, snapshots } = directory;
    for (const warning of warnings.slice(this.#warningsLogged)) this.#warn(warning);
    this.#warningsLogged = warnings.length;
    if (this.#isHalted) return fetched?.machine.close();
    // `fetched` is a state built from a peer's snapshot. Use it only if that snapshot is completely on disk.
    // Otherwise load this node's previous state, so that the node is behind the leader as it was before the
    // fetch.
    const isOnDisk =
      fetched !== null && snapshots.manifests.some(({ last }) => isSamePosition(last, fetched.last));
    const restored = isOnDisk
      ? fetched
      : await restoreState(snapshots, log.baseIndex, { ...this.#stateOptions, genesis }, this.#warn);
    if (!isOnDisk) fetched?.machine.close();
    // Delete the files of snapshots that the store no longer lists. Those snapshots end before the log
    // begins, so the node cannot start from them.
    else this.#enqueue(() => snapshots.deleteAllExcept(new Set(snapshots.manifests.map(({ id }) => id))));
    await this.#prepareReplay(restored.machine, log.recovered.commitHint);
    if (this.#isHalted) return restored.machine.close();
    const { incarnation, distrusted } = directory.identity;
    const self = memberId(settings.id, incarnation);
    const installer = this.#installer;
    this.#progress = this.#parts.start({ self, genesis, log, snapshots, installer, restored, distrusted });
    this.#parts.log.info(
      { clusterId: genesis.clusterId, lastIndex: log.recovered.last.index, restored: restored.last.index },
      'joined the cluster',
    );
  }

  /** Has the keys sorted at the end of the replay, or now if there is nothing to replay. */
  async #prepareReplay(machine: StateMachine, commitIndex: LogIndex): Promise<void> {
    this.#progress = `sorting ${machine.keyCount} keys`;
    machine.sortKeysAt(commitIndex);
    for (
      machine.advance(SORT_TURN_US);
      machine.isUnfinished && !this.#isHalted;
      machine.advance(SORT_TURN_US)
    ) {
      await new Promise<void>((resolve) => void this.#parts.host.clock.endOfTurn(resolve));
    }
  }
}

function isSamePosition(one: LogPosition, other: LogPosition): boolean {
  return one.index === other.index && one.term === other.term;
}

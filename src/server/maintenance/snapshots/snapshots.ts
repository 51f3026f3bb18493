/**
 * Manages the snapshots of a running node: makes them, sends them to peers, and fetches one if the node is
 * behind.
 */
import type { Millis } from '../../../base/clock.ts';
import type { Principal } from '../../../kv/contract/principal.ts';
import type { LogIndex, MemberId } from '../../../raft/contract/types.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { PeerMessage, PeerMessageOf, SnapshotManifest } from '../../../wire/messages/peer-protocol.ts';
import { IMMEDIATELY, type Timer, type TimerQueue } from '../../scheduling/timer-queue.ts';
import type { StateComparison } from '../integrity/state-comparison.ts';
import { type AppliedLogState, type AppliedLogTotals, type BuilderDeps, SnapshotBuilder } from './builder.ts';
import { type FetcherOptions, SnapshotFetcher } from './fetcher.ts';
import { ArchiverPins, maxPinnedLogBytes } from './log-pins.ts';
import { OnDemandSnapshots, type PinnedSnapshot } from './on-demand.ts';
import { SnapshotRetention } from './retention.ts';
import { SHRINK_CHECK_INTERVAL_MS } from './shrink-detector.ts';
import { SnapshotSource, type SourceOptions } from './source.ts';

/** How often snapshots are reviewed while one is wanted, made or fetched, or while disk space is low. */
const ACTIVE_REVIEW_MS = 50;
/** How often they are reviewed otherwise. Free disk space is measured at this interval. */
const IDLE_REVIEW_MS = 1_000;

export interface SnapshotsOptions
  extends BuilderDeps,
    Pick<SourceOptions, 'appliedBytes' | 'connectedFollowers'> {
  readonly timers: TimerQueue;
  /** Returns the position, term and membership of the state as it is now. */
  readonly appliedState: () => AppliedLogState;
  readonly installer: FetcherOptions['installer'];
  readonly comparison: Pick<StateComparison, 'isUnconfirmed' | 'undecided' | 'agreedIndex'>;
}

export interface SnapshotsEffects {
  /** Sends the message immediately. */
  send(peer: MemberId, message: PeerMessage): void;
  made(manifest: SnapshotManifest): void;
  compact(through: LogIndex): void;
  fetching(manifest: SnapshotManifest, existingBytes: number): void;
  /**
   * Called when all chunks of a peer's snapshot are on disk. The runtime must be closed, and the snapshot
   * installed.
   */
  fetched(manifest: SnapshotManifest): void;
  warn(message: string): void;
  failed(error: unknown): void;
}

export class Snapshots {
  readonly #options: SnapshotsOptions;
  readonly #send: SnapshotsEffects['send'];
  readonly #builder: SnapshotBuilder;
  readonly #source: SnapshotSource;
  readonly #newFetcher: (machine: FetcherOptions['machine']) => SnapshotFetcher;
  #fetcher: SnapshotFetcher;
  readonly #retention: SnapshotRetention;
  readonly #archiverPins = new ArchiverPins();
  readonly #onDemand: OnDemandSnapshots;
  readonly #timer: Timer;
  /**
   * True if each applied entry leads to a review. Otherwise only the entry that makes a snapshot due does.
   */
  #isActive = true;
  #reclaimAt: Millis;
  #halted = false;
  #isDistrusted = false;
  /**
   * True if the log is corrupt: a snapshot is made as soon as possible, and the log before it is then
   * deleted.
   */
  #replacesLog = false;

  constructor(options: SnapshotsOptions, effects: SnapshotsEffects) {
    const { comparison } = options;
    this.#options = options;
    this.#send = effects.send.bind(effects);
    this.#reclaimAt = options.clock.now() + SHRINK_CHECK_INTERVAL_MS;
    this.#timer = options.timers.add(() => this.beginOrPruneIfDue());
    this.#timer.runBy(IMMEDIATELY);
    // While the nodes' states differ and this node's may be the wrong one, send only snapshots that a
    // majority has confirmed. Otherwise a wrong state could spread to a majority.
    const isTrusted = ({ last }: SnapshotManifest): boolean =>
      !comparison.isUnconfirmed || last.index <= comparison.agreedIndex;
    this.#source = new SnapshotSource({ ...options, ...effects, isTrusted });
    this.#onDemand = new OnDemandSnapshots(options.store);
    this.#retention = new SnapshotRetention({
      ...options,
      ...effects,
      idsBeingSent: () => this.#source.inUse(),
      idsBeingSaved: () => this.#onDemand.inUse(),
      releaseUnpinned: (through) => {
        const maxBytes = maxPinnedLogBytes(options.store.manifests[0]?.bytes ?? 0);
        return this.#archiverPins.release(through, options.appliedBytes() - maxBytes, options.clock.now());
      },
    });
    const onNoSpace = (): void => this.#retention.onNoSpace();
    // A fetched snapshot replaces this node's log and last snapshot, so their size counts as space that it
    // frees.
    const availableBytes = (): number => options.spaceFor(this.#builder.reclaimableBytes);
    this.#newFetcher = (machine) =>
      new SnapshotFetcher({ ...options, ...effects, availableBytes, onNoSpace, machine });
    this.#fetcher = this.#newFetcher(options.machine);
    const made = (manifest: SnapshotManifest): void => {
      this.#archiverPins.onSnapshotCreated(manifest.last.index, options.appliedBytes());
      this.#onDemand.made(manifest);
      this.#source.onSnapshotCreated();
      this.#retention.prune(comparison.agreedIndex, (index) => this.#source.pinnedByFollowers(index));
      if (this.#replacesLog) this.#retention.discardCorruptLog();
      this.#replacesLog = false;
      effects.made(manifest);
    };
    const isAwaited = (appliedIndex: LogIndex): boolean =>
      this.#replacesLog || this.#onDemand.isAwaited || this.#source.isAwaited(appliedIndex);
    this.#builder = new SnapshotBuilder({
      ...options,
      ...effects,
      notMade: (error) => {
        if (error.code === 'NO_SPACE') onNoSpace();
        this.#onDemand.reject(error);
      },
      isAwaited,
      isSuperseded: (index) =>
        !this.#replacesLog && !this.#source.hasWaitingPeers && this.#onDemand.needsOnlyNewerThan(index),
      isBackupAwaited: () => this.#onDemand.isAwaited,
      made,
    });
  }

  /**
   * Called after each applied entry. The schedule of regular snapshots may depend only on the log, so that
   * all nodes make them at the same entries (fetcher.ts).
   */
  onEntryApplied(log: AppliedLogTotals): void {
    if (this.#builder.recordLogAndCheckDue(log) || this.#isActive) this.beginOrPruneIfDue();
  }

  /** Begins a snapshot if one is due, and deletes those that are no longer needed. */
  beginOrPruneIfDue(): void {
    const { machine, store, clock, isLowOnDisk, appliedState } = this.#options;
    // The next applied entry repeats the review.
    if (machine.isUnfinished) return void (this.#isActive = true);
    const isLow = isLowOnDisk();
    if (isLow) this.#retention.freeSpace();
    this.#fetcher.discardObsolete();
    if (clock.now() >= this.#reclaimAt) this.#reclaimSpace();
    this.#builder.beginIfDue(appliedState);
    const isWanted =
      store.hasLostSnapshot || this.#replacesLog || this.#onDemand.isAwaited || this.#source.hasWaitingPeers;
    this.#isActive = isLow || isWanted || this.#builder.isRunning || this.#fetcher.isCatchingUp;
    this.#timer.at = clock.now() + (this.#isActive ? ACTIVE_REVIEW_MS : IDLE_REVIEW_MS);
  }

  /** Deletes what is no longer pinned, and has the snapshots replaced if the state has shrunk. */
  #reclaimSpace(): void {
    const { store, clock, comparison } = this.#options;
    this.#reclaimAt = clock.now() + SHRINK_CHECK_INTERVAL_MS;
    if (comparison.isUnconfirmed || comparison.undecided !== null) return;
    this.#builder.checkForShrinking();
    // A download can reuse the files of a corrupt or partly fetched snapshot.
    if (store.manifests.length === 0 || store.hasLostSnapshot || store.unfinished.length > 0) return;
    // The last entries of an idle cluster are never compared, so the absence of a mismatch counts as
    // agreement.
    this.#retention.prune(Infinity, (index) => this.#source.pinnedByFollowers(index));
  }

  /**
   * Returns a snapshot that includes the log entry at index `through`, and waits for a new one if none does.
   * Rejects with CORRUPT while this node's state differs from a peer's and no majority has confirmed it. Also
   * rejects with OVERLOADED or SHUTTING_DOWN, and with NO_SPACE, IO_FAILED or INTERNAL if the snapshot cannot
   * be made.
   */
  async take(through: LogIndex, principal: Principal): Promise<PinnedSnapshot> {
    if (this.#options.comparison.isUnconfirmed) {
      const message = "this node's state diverges from a peer's, and neither has a majority";
      throw new QuorateError('CORRUPT', message);
    }
    const taking = this.#onDemand.take(through, principal);
    this.beginOrPruneIfDue();
    return await taking;
  }

  /** Retains the log after this index for an archiver, until the pin expires. */
  pinLog(after: LogIndex): void {
    this.#archiverPins.pin(after, this.#options.clock.now());
  }

  get failure(): string | null {
    return this.#builder.failure;
  }

  get isCatchingUp(): boolean {
    return this.#fetcher.isCatchingUp;
  }

  requestSnapshot(leader: MemberId): void {
    if (!this.#isDistrusted) this.#fetcher.requestSnapshot(leader);
    this.#isActive = true;
  }

  /**
   * Replaces a corrupt log with a snapshot of the current state. If no such snapshot exists yet, one is made
   * first.
   */
  replaceLog(): void {
    const { store, machine } = this.#options;
    const exists = (store.manifests[0]?.last.index ?? 0) >= machine.appliedIndex;
    if (exists) this.#retention.discardCorruptLog();
    else this.#replacesLog = true;
    this.#timer.runBy(IMMEDIATELY);
  }

  /**
   * Stops making and sending snapshots, because this node's state is wrong. Existing snapshots stay on disk.
   */
  markStateCorrupt(): void {
    this.halt();
    this.#halted = false;
    this.#isDistrusted = true;
    // The fetcher discards snapshots that end at or before the applied index. Give it an applied index of 0,
    // because this node's wrong state must be replaced even by a snapshot that is no newer.
    this.#fetcher = this.#newFetcher({ appliedIndex: 0 });
  }

  /**
   * Asks the peer `from` for a snapshot that includes log index `minIndex`, to replace this node's wrong
   * state. Call `markStateCorrupt` first.
   */
  refetch(from: MemberId, minIndex: LogIndex): void {
    this.#fetcher.requestSnapshot(from, minIndex);
  }

  peerDown(peer: MemberId): void {
    this.#fetcher.peerDown(peer);
    this.#source.peerDown(peer);
  }

  receive(
    peer: MemberId,
    message: PeerMessageOf<'snapshotRequest' | 'snapshot' | 'partRequest' | 'part'>,
  ): void {
    if (this.#halted) return;
    switch (message.type) {
      case 'snapshotRequest':
        if (this.#isDistrusted) return this.#send(peer, { type: 'snapshot', manifest: null });
        this.#source.onSnapshotRequest(peer, message.partialIds, message.minIndex);
        return this.#timer.runBy(IMMEDIATELY);
      case 'partRequest':
        return this.#source.onPartRequest(peer, message.id, message.part);
      case 'snapshot':
        return this.#fetcher.onManifest(peer, message.manifest);
      case 'part':
        return this.#fetcher.onPart(peer, message.id, message.part, message.bytes);
    }
  }

  /** Stops making, sending and fetching snapshots. Messages from peers are ignored after this call. */
  halt(): void {
    this.#halted = true;
    this.#builder.halt();
    this.#source.halt();
    this.#fetcher.halt();
    this.#retention.halt();
    this.#onDemand.halt();
  }
}

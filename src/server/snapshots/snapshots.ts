/** Manages the snapshots of a running node: makes them, sends them to peers, and fetches one if the node is behind. */
import type { Caller } from '../../kv/contract/caller.ts';
import type { StateMachine } from '../../kv/index.ts';
import type { Explain } from '../../raft/contract/explain.ts';
import type { LogIndex, MemberId, Term } from '../../raft/contract/types.ts';
import type { SnapshotStore } from '../../storage/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { PeerMessage, SnapshotManifest } from '../../wire/messages/peer-protocol.ts';
import type { BackgroundPace } from '../contract/background-pace.ts';
import type { HostClock } from '../contract/host.ts';
import type { StageClock } from '../metrics/stage-clock.ts';
import { type FetcherOptions, SnapshotFetcher } from './fetcher.ts';
import { type Applied, type LogSoFar, SnapshotMaker } from './maker.ts';
import { type HeldSnapshot, SnapshotsOnDemand } from './on-demand.ts';
import { Retention } from './retention.ts';
import { SnapshotSource } from './source.ts';

export interface SnapshotsOptions {
  readonly store: SnapshotStore;
  readonly machine: StateMachine;
  readonly clock: HostClock;
  readonly pace: BackgroundPace;
  readonly makingPace: BackgroundPace;
  readonly stages: StageClock;
  readonly clusterId: string;
  readonly committedAtStart: LogIndex;
  readonly everyLogBytes: number;
  readonly installer: FetcherOptions['installer'];
  readonly drawName: () => string;
  /** Returns how many bytes of disk a new snapshot may use, given that the node can delete `freesBytes` afterwards. */
  readonly roomFor: (freesBytes: number) => number;
  /** Returns true while disk space is low. The node then deletes the snapshots and the log that it can do without. */
  readonly isShort: () => boolean;
  /** Returns true while keys nearly fill this node's heap. */
  readonly isShortOfMemory: () => boolean;
  /** Returns the term that is stored on this node's disk. */
  readonly durableTerm: () => Term;
  /** Returns true if another node's state differs from this node's, and no majority shows which state is right. */
  readonly isInDoubt: () => boolean;
  /** Returns the last log index at which a comparison of state hashes showed that a majority agrees with this node. */
  readonly agreedIndex: () => LogIndex;
  readonly explain?: Explain | undefined;
}

export interface SnapshotsEffects {
  /** Sends the message at once. */
  send(peer: MemberId, message: PeerMessage): void;
  made(manifest: SnapshotManifest): void;
  compact(through: LogIndex): void;
  fetching(manifest: SnapshotManifest, there: number): void;
  /** Called when all chunks of a peer's snapshot are on disk. The core must be closed, and the snapshot installed. */
  fetched(manifest: SnapshotManifest): void;
  warn(message: string): void;
  failed(error: unknown): void;
}

export class Snapshots {
  readonly #options: SnapshotsOptions;
  readonly #send: SnapshotsEffects['send'];
  readonly #maker: SnapshotMaker;
  readonly #source: SnapshotSource;
  readonly #newFetcher: (machine: FetcherOptions['machine']) => SnapshotFetcher;
  #fetcher: SnapshotFetcher;
  readonly #retention: Retention;
  readonly #onDemand: SnapshotsOnDemand;
  #halted = false;
  #isDistrusted = false;
  /** True if the log is damaged: a snapshot is made as soon as possible, and the log before it is then deleted. */
  #replacesLog = false;

  constructor(options: SnapshotsOptions, effects: SnapshotsEffects) {
    this.#options = options;
    this.#send = effects.send.bind(effects);
    // While the nodes' states differ and this node's may be the wrong one, send only snapshots that a majority has
    // confirmed. Otherwise a wrong state could spread to a majority.
    const isTrusted = ({ last }: SnapshotManifest): boolean =>
      !options.isInDoubt() || last.index <= options.agreedIndex();
    this.#source = new SnapshotSource({ ...options, ...effects, isTrusted });
    this.#onDemand = new SnapshotsOnDemand(options.store);
    this.#retention = new Retention({
      ...options,
      ...effects,
      sent: () => this.#source.inUse(),
      saved: () => this.#onDemand.inUse(),
    });
    const noRoom = (): void => this.#retention.foundNoRoom();
    // A fetched snapshot replaces this node's log and last snapshot, so their size counts as space that it frees.
    const roomBytes = (): number => options.roomFor(this.#maker.heldBytes);
    this.#newFetcher = (machine) =>
      new SnapshotFetcher({ ...options, ...effects, roomBytes, noRoom, machine });
    this.#fetcher = this.#newFetcher(options.machine);
    const made = (manifest: SnapshotManifest): void => {
      this.#onDemand.made(manifest);
      this.#source.made();
      this.#retention.renewed();
      if (this.#replacesLog) this.#retention.replaceLog();
      this.#replacesLog = false;
      effects.made(manifest);
    };
    const isWaitedFor = (appliedIndex: LogIndex): boolean =>
      this.#replacesLog || this.#onDemand.isWaitedFor || this.#source.isWaitedFor(appliedIndex);
    this.#maker = new SnapshotMaker({
      ...options,
      ...effects,
      noRoom: () => {
        noRoom();
        this.#onDemand.refuse(new QuorateError('NO_SPACE', 'no room on the disk for a snapshot'));
      },
      isWaitedFor,
      isBackupAwaited: () => this.#onDemand.isWaitedFor,
      made,
    });
  }

  turn(log: LogSoFar, applied: () => Applied): void {
    if (this.#options.isShort()) this.#retention.makeRoom();
    this.#fetcher.turn();
    this.#maker.turn(log, applied);
  }

  /**
   * Returns a snapshot that includes the log entry at index `through`, and waits for a new one if none does. Rejects
   * with CORRUPT while this node's state differs from a peer's and no majority has confirmed it. Also rejects with
   * OVERLOADED, NO_SPACE or SHUTTING_DOWN.
   */
  async take(through: LogIndex, caller: Caller): Promise<HeldSnapshot> {
    if (this.#options.isInDoubt()) {
      const message =
        'the state of this node differs from that of another one, and there is no majority for either';
      throw new QuorateError('CORRUPT', message);
    }
    return await this.#onDemand.take(through, caller);
  }

  get isBehind(): boolean {
    return this.#fetcher.isBehind;
  }

  lacks(leader: MemberId): void {
    if (!this.#isDistrusted) this.#fetcher.lacks(leader);
  }

  /** Replaces a damaged log with a snapshot of the current state. If no such snapshot exists yet, one is made first. */
  replaceLog(): void {
    const { store, machine } = this.#options;
    const isThere = (store.manifests[0]?.last.index ?? 0) >= machine.appliedIndex;
    if (isThere) this.#retention.replaceLog();
    else this.#replacesLog = true;
  }

  /** Stops making and sending snapshots, because this node's state is wrong. Existing snapshots stay on disk. */
  distrust(): void {
    this.halt();
    this.#halted = false;
    this.#isDistrusted = true;
    // The fetcher discards snapshots that end at or before the applied index. Give it an applied index of 0, because
    // this node's wrong state must be replaced even by a snapshot that is no newer.
    this.#fetcher = this.#newFetcher({ appliedIndex: 0 });
  }

  /**
   * Asks the peer `from` for a snapshot that includes log index `least`, to replace this node's wrong state. Call
   * `distrust` first.
   */
  refetch(from: MemberId, least: LogIndex): void {
    this.#fetcher.lacks(from, least);
  }

  peerDown(peer: MemberId): void {
    this.#fetcher.peerDown(peer);
  }

  /** Handles the peer's messages about snapshots, and ignores all others. */
  receive(peer: MemberId, messages: readonly PeerMessage[]): void {
    if (this.#halted) return;
    for (const message of messages) {
      if (this.#isDistrusted && message.type === 'snapshotWanted')
        this.#send(peer, { type: 'snapshot', manifest: null });
      else if (message.type === 'snapshotWanted') this.#source.wanted(peer, message.begun, message.least);
      else if (message.type === 'partWanted') this.#source.partWanted(peer, message.id, message.part);
      else if (message.type === 'snapshot') this.#fetcher.offered(peer, message.manifest);
      else if (message.type === 'part') this.#fetcher.part(peer, message.id, message.part, message.bytes);
    }
  }

  /** Stops making, sending and fetching snapshots. Messages from peers are ignored after this call. */
  halt(): void {
    this.#halted = true;
    this.#maker.halt();
    this.#source.halt();
    this.#fetcher.halt();
    this.#retention.halt();
    this.#onDemand.halt();
  }
}

/**
 * Fetches a snapshot from the leader if this node lacks entries that the leader has compacted:
 *
 *   snapshotWanted ─► snapshot (its manifest) ─► partWanted, part, … ─► all chunks on disk ─► installer.ts
 *
 * The chunks go only to the disk, and the node keeps its state and its vote meanwhile. After an interruption the fetch
 * continues where it stopped, with any node that has a snapshot of the same entry. All nodes make their snapshots at
 * the same entries and with the same bytes, and each chunk is checked. A failed fetch is repeated after increasing
 * pauses.
 */
import type { StateMachine } from '../../kv/index.ts';
import type { Explain } from '../../raft/contract/explain.ts';
import type { LogIndex, MemberId, Millis, Term } from '../../raft/contract/types.ts';
import {
  type IncomingSnapshot,
  isOfSameEntry,
  lastIndexIn,
  type SnapshotStore,
} from '../../storage/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { PeerMessage, SnapshotManifest } from '../../wire/messages/peer-protocol.ts';
import type { HostClock } from '../contract/host.ts';
import type { SnapshotInstaller } from './installer.ts';
import { PartsUnderWay } from './parts.ts';

/**
 * How long this node reports that it needs a snapshot (`isBehind`) after the last call of `lacks`. While it needs
 * entries that the leader has compacted, each heartbeat from the leader causes such a call.
 */
const TOLD_MS = 1_000;
/**
 * If nothing arrives for this long, the snapshot is requested again. This timeout is longer than the pauses of a
 * rate-limited sender.
 */
const ANEW_MS = 5_000;

export interface FetcherOptions {
  readonly store: SnapshotStore;
  /** The current state of this node. */
  readonly machine: Pick<StateMachine, 'appliedIndex'>;
  readonly clock: HostClock;
  readonly clusterId: string;
  readonly installer: Pick<SnapshotInstaller, 'mayFetch' | 'begun' | 'failed'>;
  /** Returns how many bytes of disk space a fetched snapshot may use now. */
  readonly roomBytes: () => number;
  /** Returns the term that is stored on this node's disk. */
  readonly durableTerm: () => Term;
  readonly noRoom: () => void;
  readonly send: (peer: MemberId, message: PeerMessage) => void;
  /** Called when a transfer begins. `there` is the number of bytes already on disk from an earlier attempt. */
  readonly fetching: (manifest: SnapshotManifest, there: number) => void;
  readonly fetched: (manifest: SnapshotManifest) => void;
  readonly failed: (error: unknown) => void;
  readonly explain?: Explain | undefined;
}

type Phase =
  | { readonly type: 'idle' }
  | { readonly type: 'asked'; readonly from: MemberId; readonly least: LogIndex }
  | Opening
  | Receiving
  | { readonly type: 'complete'; readonly manifest: SnapshotManifest }
  | { readonly type: 'halted' };

/** The phase of a fetch in which the chunks that an earlier attempt left on disk are checked. */
interface Opening {
  readonly type: 'opening';
  readonly from: MemberId;
  /** The sender's id for the snapshot. */
  readonly id: string;
  readonly manifest: SnapshotManifest;
}

interface Receiving {
  readonly type: 'receiving';
  readonly from: MemberId;
  readonly id: string;
  readonly manifest: SnapshotManifest;
  readonly incoming: IncomingSnapshot;
  readonly parts: PartsUnderWay;
  writing: boolean;
}

const IDLE: Phase = { type: 'idle' };

export class SnapshotFetcher {
  readonly #options: FetcherOptions;
  #phase: Phase = IDLE;
  #heardAt: Millis = 0;
  #toldAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(options: FetcherOptions) {
    this.#options = options;
  }

  /** Whether this node needs a snapshot to catch up. */
  get isBehind(): boolean {
    return this.#options.clock.now() - this.#toldAt < TOLD_MS;
  }

  /**
   * Asks `leader` for a snapshot, unless a fetch is making progress. Called repeatedly while this node lacks entries.
   * `least` is the index that the snapshot must contain; 0 accepts any snapshot.
   */
  lacks(leader: MemberId, least: LogIndex = 0): void {
    const { clock, installer, send, explain } = this.#options;
    const phase = this.#phase;
    const now = clock.now();
    this.#toldAt = now;
    if (phase.type === 'opening' || phase.type === 'complete' || phase.type === 'halted') return;
    // A fully received snapshot is installed only once this node has persisted the snapshot's term. Check again now.
    if (phase.type === 'receiving') this.#advance(phase);
    // Do not request the snapshot again while a chunk is being written: the delay is then caused by this node's disk.
    if (this.#phase !== phase || (phase.type === 'receiving' && phase.writing)) return;
    const isFresh = now - this.#heardAt < ANEW_MS;
    // Keep a transfer that is making progress even if its sender no longer leads: a snapshot contains only committed
    // entries.
    if (isFresh && (phase.type === 'receiving' || (phase.type === 'asked' && phase.from === leader))) return;
    if (!installer.mayFetch) return;
    this.#phase = { type: 'asked', from: leader, least };
    this.#heardAt = now;
    explain?.(
      { about: 'snapshots', peer: leader },
      'requesting a snapshot: the peer has compacted the log entries that this node needs',
    );
    send(leader, { type: 'snapshotWanted', begun: installer.begun, least });
  }

  /** Nothing is requested, written or installed after this call. */
  halt(): void {
    this.#phase = { type: 'halted' };
  }

  /**
   * Abandons the download and deletes partial snapshots that are no longer needed. A snapshot is not needed once this
   * node has applied all its entries, for example from the log of a new leader. Called between event-loop turns.
   */
  turn(): void {
    const phase = this.#phase;
    if (phase.type === 'receiving' && this.#has(phase.manifest.id)) this.#phase = IDLE;
    if (this.#phase.type !== 'idle' && this.#phase.type !== 'asked') return;
    const { store, failed } = this.#options;
    for (const id of store.unfinished) if (this.#has(id)) store.discard(id).catch(failed);
  }

  /** Whether this node already has everything in the snapshot. */
  #has(id: string): boolean {
    return this.#options.machine.appliedIndex >= lastIndexIn(id);
  }

  peerDown(peer: MemberId): void {
    const phase = this.#phase;
    if ('from' in phase && phase.from === peer) this.#phase = IDLE;
  }

  offered(peer: MemberId, manifest: SnapshotManifest | null): void {
    if (this.#phase.type !== 'asked' || this.#phase.from !== peer) return;
    const isWrong = manifest?.clusterId !== this.#options.clusterId;
    if (manifest === null || isWrong || manifest.last.index < this.#phase.least) {
      this.#phase = IDLE;
      this.#options.explain?.(
        { about: 'snapshots', peer },
        manifest === null
          ? 'the peer has no snapshot that it trusts'
          : `snapshot ${manifest.id} refused: ${isWrong ? 'it belongs to another cluster' : 'it is too old'}`,
      );
      return;
    }
    const { id } = manifest;
    const begun = this.#options.store.unfinished.find((each) => isOfSameEntry(each, id));
    const opening: Opening = { type: 'opening', from: peer, id, manifest: { ...manifest, id: begun ?? id } };
    this.#phase = opening;
    this.#open(opening).catch((error: unknown) => this.#broken(opening, error));
  }

  async #open(opening: Opening): Promise<void> {
    const { store, clock, fetching } = this.#options;
    const { from, id, manifest } = opening;
    const incoming = await store.receive(manifest);
    // Skip the chunks that an earlier attempt left on disk.
    while (this.#phase === opening && (await incoming.recall()) !== null);
    if (this.#phase !== opening) return;
    this.#claimRoom(this.#bytesLeft(incoming));
    fetching(manifest, manifest.bytes - this.#bytesLeft(incoming));
    const parts = new PartsUnderWay(manifest, store.chunkBytes, incoming.next);
    this.#phase = { type: 'receiving', from, id, manifest, incoming, parts, writing: false };
    this.#heardAt = clock.now();
    this.#advance(this.#phase);
  }

  #bytesLeft({ next, manifest }: IncomingSnapshot): number {
    return Math.max(0, manifest.bytes - next * this.#options.store.chunkBytes);
  }

  part(peer: MemberId, id: string, part: number, bytes: Uint8Array | null): void {
    const phase = this.#phase;
    if (phase.type !== 'receiving' || phase.from !== peer || phase.id !== id) return;
    if (bytes === null) {
      this.#phase = IDLE;
      return;
    }
    const now = this.#options.clock.now();
    if (!phase.parts.arrived(part, bytes, now)) return;
    this.#heardAt = now;
    this.#advance(phase);
  }

  /**
   * Continues the download: requests more data from the sender, and writes the next complete chunk to disk unless a
   * write is in progress. Finishes the snapshot once all chunks are written.
   */
  #advance(phase: Receiving): void {
    if (this.#has(phase.manifest.id)) return this.turn();
    try {
      this.#ask(phase);
      if (phase.writing) return;
      if (phase.incoming.next === phase.manifest.chunks.length) this.#finish(phase);
      else this.#write(phase, phase.parts.takeChunk());
    } catch (error) {
      this.#broken(phase, error);
    }
  }

  #ask({ from, id, parts, incoming }: Receiving): void {
    const { clock, send } = this.#options;
    for (const part of parts.ask(incoming.next, clock.now())) {
      send(from, { type: 'partWanted', id, part });
    }
  }

  #write(phase: Receiving, chunk: Uint8Array | undefined): void {
    if (chunk === undefined) return;
    this.#claimRoom(chunk.length);
    phase.writing = true;
    phase.incoming.write(chunk, (error) => {
      phase.writing = false;
      if (this.#phase !== phase) return;
      this.#heardAt = this.#options.clock.now();
      if (error === null) this.#advance(phase);
      else this.#broken(phase, error);
    });
  }

  /** Throws NO_SPACE unless the disk has room for `bytes` more bytes of the snapshot. */
  #claimRoom(bytes: number): void {
    if (bytes <= this.#options.roomBytes()) return;
    throw new QuorateError('NO_SPACE', `another ${bytes} bytes would use the disk's reserve`);
  }

  /**
   * Hands over the received snapshot. Does nothing until the term on this node's disk has reached the snapshot's term.
   * Otherwise the node could restart in an older term and accept a leader whose log lacks the snapshot's entries.
   */
  #finish({ manifest }: Receiving): void {
    const { clock, fetched } = this.#options;
    if (this.#options.durableTerm() < manifest.term) return;
    const complete: Phase = { type: 'complete', manifest };
    this.#phase = complete;
    // `fetched` halts the core, so it must not be called from within a turn of the core's event loop.
    clock.schedule(0, () => {
      if (this.#phase !== complete) return;
      if (this.#has(manifest.id)) this.#phase = IDLE;
      else fetched(manifest);
    });
  }

  /**
   * Handles a failed fetch. Damaged data and a full disk are retried after a backoff; any other error stops the node.
   */
  #broken(during: Opening | Receiving, error: unknown): void {
    if (this.#phase !== during) return;
    this.#phase = IDLE;
    const { installer, noRoom, failed } = this.#options;
    installer.failed(during.manifest, error).catch(failed);
    if (QuorateError.is(error) && error.code === 'NO_SPACE') noRoom();
  }
}

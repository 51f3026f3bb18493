/**
 * Fetches a snapshot from the leader if this node lacks entries that the leader has compacted:
 *
 *   snapshotRequest ─► snapshot (its manifest) ─► partRequest, part, … ─► all chunks on disk ─► installer.ts
 *
 * The chunks go only to the disk, and the node keeps its state and its vote meanwhile. After an interruption
 * the fetch continues where it stopped, with any node that has a snapshot of the same entry. All nodes make
 * their snapshots at the same entries and with the same bytes, and each chunk is checked. A failed fetch is
 * retried after increasing pauses.
 */
import type { Millis } from '../../../base/clock.ts';
import type { StateMachine } from '../../../kv/index.ts';
import type { DecisionLogger } from '../../../raft/contract/io.ts';
import type { LogIndex, MemberId, Term } from '../../../raft/contract/types.ts';
import {
  haveSameLastIndex,
  type IncomingSnapshot,
  type SnapshotStore,
  snapshotLastIndex,
} from '../../../storage/index.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { PeerMessage, SnapshotManifest } from '../../../wire/messages/peer-protocol.ts';
import type { HostClock } from '../../host/node-host.ts';
import type { SnapshotInstaller } from './installer.ts';
import { PartAssembler } from './transfer-parts.ts';

/**
 * How long this node reports that it needs a snapshot (`isCatchingUp`) after the last call of
 * `requestSnapshot`. While it needs entries that the leader has compacted, each heartbeat from the leader
 * causes such a call.
 */
export const BEHIND_EXPIRY_MS = 1_000;
/** If nothing arrives for this long, the snapshot is requested again. */
const REQUEST_TIMEOUT_MS = 5_000;

export interface FetcherOptions {
  readonly store: SnapshotStore;
  /** The current state of this node. */
  readonly machine: Pick<StateMachine, 'appliedIndex'>;
  readonly clock: HostClock;
  readonly clusterId: string;
  readonly installer: Pick<SnapshotInstaller, 'mayFetch' | 'resumableIds' | 'backOffOrRethrow'>;
  /** Returns how many bytes of disk space a fetched snapshot may use now. */
  readonly availableBytes: () => number;
  /** Returns the term that is stored on this node's disk. */
  readonly durableTerm: () => Term;
  readonly onNoSpace: () => void;
  readonly send: (peer: MemberId, message: PeerMessage) => void;
  /**
   * Called when a transfer begins. `existingBytes` is the number of bytes already on disk from an earlier
   * attempt.
   */
  readonly fetching: (manifest: SnapshotManifest, existingBytes: number) => void;
  readonly fetched: (manifest: SnapshotManifest) => void;
  readonly failed: (error: unknown) => void;
  readonly explain?: DecisionLogger | undefined;
}

type FetchPhase =
  | { readonly type: 'idle' }
  | { readonly type: 'requested'; readonly from: MemberId; readonly minIndex: LogIndex }
  | OpeningPhase
  | ReceivingPhase
  | { readonly type: 'complete'; readonly manifest: SnapshotManifest }
  | { readonly type: 'halted' };

/** The phase of a fetch in which the chunks that an earlier attempt left on disk are checked. */
interface OpeningPhase {
  readonly type: 'opening';
  readonly from: MemberId;
  /** The sender's id for the snapshot. */
  readonly id: string;
  readonly manifest: SnapshotManifest;
}

interface ReceivingPhase {
  readonly type: 'receiving';
  readonly from: MemberId;
  readonly id: string;
  readonly manifest: SnapshotManifest;
  readonly incoming: IncomingSnapshot;
  readonly parts: PartAssembler;
  writing: boolean;
}

const IDLE: FetchPhase = { type: 'idle' };

export class SnapshotFetcher {
  readonly #options: FetcherOptions;
  #phase: FetchPhase = IDLE;
  #lastProgressAt: Millis = 0;
  #lastBehindAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(options: FetcherOptions) {
    this.#options = options;
  }

  /** Whether this node needs a snapshot to catch up. */
  get isCatchingUp(): boolean {
    return this.#options.clock.now() - this.#lastBehindAt < BEHIND_EXPIRY_MS;
  }

  /**
   * Asks `leader` for a snapshot, unless a fetch is making progress. Called repeatedly while this node lacks
   * entries. `minIndex` is the index that the snapshot must contain; 0 accepts any snapshot.
   */
  requestSnapshot(leader: MemberId, minIndex: LogIndex = 0): void {
    const { clock, installer, send, explain } = this.#options;
    const phase = this.#phase;
    const now = clock.now();
    this.#lastBehindAt = now;
    if (phase.type === 'opening' || phase.type === 'complete' || phase.type === 'halted') return;
    // A fully received snapshot is installed only once this node has persisted the snapshot's term. Check
    // again now.
    if (phase.type === 'receiving') this.#continueDownload(phase);
    // Do not request the snapshot again while a chunk is being written: the delay is then caused by this
    // node's disk.
    if (this.#phase !== phase || (phase.type === 'receiving' && phase.writing)) return;
    const isFresh = now - this.#lastProgressAt < REQUEST_TIMEOUT_MS;
    // Keep a transfer that is making progress even if its sender no longer leads: a snapshot contains only
    // committed entries.
    if (isFresh && (phase.type === 'receiving' || (phase.type === 'requested' && phase.from === leader))) {
      return;
    }
    if (!installer.mayFetch) return;
    this.#phase = { type: 'requested', from: leader, minIndex };
    this.#lastProgressAt = now;
    explain?.(
      { about: 'snapshots', peer: leader },
      'requesting a snapshot: the peer has compacted the log entries that this node needs',
    );
    send(leader, { type: 'snapshotRequest', partialIds: installer.resumableIds, minIndex });
  }

  /** Nothing is requested, written or installed after this call. */
  halt(): void {
    this.#phase = { type: 'halted' };
  }

  /**
   * Abandons the download and deletes partial snapshots that are no longer needed. A snapshot is not needed
   * once this node has applied all its entries, for example from the log of a new leader.
   */
  discardObsolete(): void {
    const phase = this.#phase;
    if (phase.type === 'receiving' && this.#hasApplied(phase.manifest.id)) this.#phase = IDLE;
    if (this.#phase.type !== 'idle' && this.#phase.type !== 'requested') return;
    const { store, failed } = this.#options;
    for (const id of store.unfinished) if (this.#hasApplied(id)) store.discard(id).catch(failed);
  }

  /** Whether this node already has everything in the snapshot. */
  #hasApplied(id: string): boolean {
    return this.#options.machine.appliedIndex >= snapshotLastIndex(id);
  }

  peerDown(peer: MemberId): void {
    const phase = this.#phase;
    if ('from' in phase && phase.from === peer) this.#phase = IDLE;
  }

  onManifest(peer: MemberId, manifest: SnapshotManifest | null): void {
    if (this.#phase.type !== 'requested' || this.#phase.from !== peer) return;
    const isWrong = manifest?.clusterId !== this.#options.clusterId;
    if (manifest === null || isWrong || manifest.last.index < this.#phase.minIndex) {
      this.#phase = IDLE;
      this.#options.explain?.(
        { about: 'snapshots', peer },
        manifest === null
          ? 'the peer has no trusted snapshot'
          : `snapshot ${manifest.id} rejected: ${isWrong ? 'it belongs to another cluster' : 'it is too old'}`,
      );
      return;
    }
    const { id } = manifest;
    const begun = this.#options.store.unfinished.find((each) => haveSameLastIndex(each, id));
    const opening: OpeningPhase = {
      type: 'opening',
      from: peer,
      id,
      manifest: { ...manifest, id: begun ?? id },
    };
    this.#phase = opening;
    this.#openIncomingSnapshot(opening).catch((error: unknown) => this.#onFailed(opening, error));
  }

  async #openIncomingSnapshot(opening: OpeningPhase): Promise<void> {
    const { store, clock, fetching } = this.#options;
    const { from, id, manifest } = opening;
    const incoming = await store.receive(manifest);
    // Skip the chunks that an earlier attempt left on disk.
    while (this.#phase === opening && (await incoming.readStoredChunk()) !== null);
    if (this.#phase !== opening) return;
    this.#requireSpace(this.#bytesLeft(incoming));
    fetching(manifest, manifest.bytes - this.#bytesLeft(incoming));
    const parts = new PartAssembler(manifest, store.chunkBytes, incoming.next);
    this.#phase = { type: 'receiving', from, id, manifest, incoming, parts, writing: false };
    this.#lastProgressAt = clock.now();
    this.#continueDownload(this.#phase);
  }

  #bytesLeft({ next, manifest }: IncomingSnapshot): number {
    return Math.max(0, manifest.bytes - next * this.#options.store.chunkBytes);
  }

  onPart(peer: MemberId, id: string, part: number, bytes: Uint8Array | null): void {
    const phase = this.#phase;
    if (phase.type !== 'receiving' || phase.from !== peer || phase.id !== id) return;
    if (bytes === null) {
      this.#phase = IDLE;
      return;
    }
    const now = this.#options.clock.now();
    if (!phase.parts.receive(part, bytes, now)) return;
    this.#lastProgressAt = now;
    this.#continueDownload(phase);
  }

  /**
   * Continues the download: requests more data from the sender, and writes the next complete chunks to disk
   * unless a write is in progress. Finishes the snapshot once all chunks are written.
   */
  #continueDownload(phase: ReceivingPhase): void {
    if (this.#hasApplied(phase.manifest.id)) return this.discardObsolete();
    try {
      this.#requestParts(phase);
      if (phase.writing) return;
      if (phase.incoming.next === phase.manifest.chunks.length) this.#finishIfTermDurable(phase);
      else this.#writeChunks(phase);
    } catch (error) {
      this.#onFailed(phase, error);
    }
  }

  #requestParts({ from, id, parts, incoming }: ReceivingPhase): void {
    const { clock, send } = this.#options;
    for (const part of parts.nextRequests(incoming.next, clock.now())) {
      send(from, { type: 'partRequest', id, part });
    }
  }

  #writeChunks(phase: ReceivingPhase): void {
    const chunks = phase.parts.takeChunks();
    if (chunks === null) return;
    this.#requireSpace(chunks.length);
    phase.writing = true;
    phase.incoming.write(chunks, (error) => {
      phase.writing = false;
      if (this.#phase !== phase) return;
      this.#lastProgressAt = this.#options.clock.now();
      if (error === null) this.#continueDownload(phase);
      else this.#onFailed(phase, error);
    });
  }

  /** Throws NO_SPACE unless the disk has room for `bytes` more bytes of the snapshot. */
  #requireSpace(bytes: number): void {
    if (bytes <= this.#options.availableBytes()) return;
    throw new QuorateError('NO_SPACE', `writing ${bytes} more bytes would use reserved disk space`);
  }

  /**
   * Hands over the received snapshot. Does nothing until the term on this node's disk has reached the
   * snapshot's term. Otherwise the node could restart in an older term and accept a leader whose log lacks
   * the snapshot's entries.
   */
  #finishIfTermDurable({ manifest }: ReceivingPhase): void {
    const { clock, fetched } = this.#options;
    if (this.#options.durableTerm() < manifest.term) return;
    const complete: FetchPhase = { type: 'complete', manifest };
    this.#phase = complete;
    // `fetched` halts the runtime, so it must not be called from within a turn of the runtime's event loop.
    clock.schedule(0, () => {
      if (this.#phase !== complete) return;
      if (this.#hasApplied(manifest.id)) this.#phase = IDLE;
      else fetched(manifest);
    });
  }

  /**
   * Handles a failed fetch. Corrupt data and a full disk are retried after a backoff; any other error stops
   * the node.
   */
  #onFailed(during: OpeningPhase | ReceivingPhase, error: unknown): void {
    if (this.#phase !== during) return;
    this.#phase = IDLE;
    const { installer, onNoSpace, failed } = this.#options;
    installer.backOffOrRethrow(during.manifest, error).catch(failed);
    if (QuorateError.is(error) && error.code === 'NO_SPACE') onNoSpace();
  }
}

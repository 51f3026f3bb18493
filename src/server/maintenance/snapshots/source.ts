/**
 * Sends a snapshot to a peer that lacks entries that this node has compacted. The receiver requests each
 * part, so it controls the speed. Parts are sent in the order of their requests.
 */
import type { Millis } from '../../../base/clock.ts';
import type { DecisionLogger } from '../../../raft/contract/io.ts';
import type { LogIndex, MemberId } from '../../../raft/contract/types.ts';
import { haveSameLastIndex, type SnapshotStore } from '../../../storage/index.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { PeerMessage, SnapshotManifest } from '../../../wire/messages/peer-protocol.ts';
import type { HostClock } from '../../host/node-host.ts';
import { maxPinnedLogBytes } from './log-pins.ts';
import { chunkIndexOf, countParts, MAX_PARTS, slicePart } from './transfer-parts.ts';

/** The most requests for parts that are queued for one receiver. Further requests are ignored. */
const MAX_WAITING = 2 * MAX_PARTS;
/** How long this node keeps a snapshot after a connected peer last requested a part of it. */
const IN_USE_MS = 60_000;

export interface SourceOptions {
  readonly store: SnapshotStore;
  readonly clock: HostClock;
  /** Whether the state in the snapshot is known to be right. */
  readonly isTrusted: (manifest: SnapshotManifest) => boolean;
  /** Returns the bytes of log that were applied since this runtime started. */
  readonly appliedBytes: () => number;
  /** Returns the followers that are connected; none unless this node is the leader. */
  readonly connectedFollowers: () => readonly { readonly id: MemberId; readonly matchIndex: LogIndex }[];
  readonly send: (peer: MemberId, message: PeerMessage) => void;
  readonly warn: (message: string) => void;
  readonly failed: (error: unknown) => void;
  readonly explain?: DecisionLogger | undefined;
}

interface OutgoingTransfer {
  readonly peer: MemberId;
  readonly manifest: SnapshotManifest;
  readonly logBytesAtStart: number;
  requestedAt: Millis;
  /** The numbers of the parts that the peer has requested and that are not sent yet. */
  readonly waiting: number[];
  isSending: boolean;
  hasAll: boolean;
  /** The last chunk that was read. */
  chunk: { readonly chunkIndex: number; readonly bytes: Uint8Array } | null;
}

export class SnapshotSource {
  readonly #options: SourceOptions;
  readonly #transfers = new Map<string, OutgoingTransfer>();
  /** The peers that wait for a new snapshot, each with the index that the snapshot must contain. */
  readonly #waiting = new Map<MemberId, LogIndex>();
  #halted = false;

  constructor(options: SourceOptions) {
    this.#options = options;
  }

  /** Returns the snapshots that are being sent. */
  *inUse(): IterableIterator<string> {
    const now = this.#options.clock.now();
    for (const transfer of this.#transfers.values()) {
      const isActive = !transfer.hasAll && now - transfer.requestedAt <= IN_USE_MS;
      if (isActive && this.#isWithinPinLimit(transfer)) yield transfer.manifest.id;
    }
  }

  /** Returns the snapshots that were sent to connected followers whose logs have not reached `index` yet. */
  *pinnedByFollowers(index: LogIndex): IterableIterator<SnapshotManifest> {
    for (const { id, matchIndex } of this.#options.connectedFollowers()) {
      const transfer = this.#transfers.get(id);
      if (transfer !== undefined && matchIndex < index && this.#isWithinPinLimit(transfer)) {
        yield transfer.manifest;
      }
    }
  }

  #isWithinPinLimit({ manifest, logBytesAtStart }: OutgoingTransfer): boolean {
    const maxBytes = maxPinnedLogBytes(manifest.bytes);
    return this.#options.appliedBytes() - logBytesAtStart <= maxBytes;
  }

  /** Releases the peer's pin. It can still resume its download for as long as the snapshot exists. */
  peerDown(peer: MemberId): void {
    const transfer = this.#transfers.get(peer);
    if (transfer !== undefined) transfer.requestedAt = Number.NEGATIVE_INFINITY;
  }

  halt(): void {
    this.#halted = true;
  }

  /** Whether a peer waits for a new snapshot, and this node has applied enough of the log to make it. */
  isAwaited(appliedIndex: LogIndex): boolean {
    return [...this.#waiting.values()].some((minIndex) => minIndex <= appliedIndex);
  }

  get hasWaitingPeers(): boolean {
    return this.#waiting.size > 0;
  }

  /** Offers a newly completed snapshot to the peers that wait for one. */
  onSnapshotCreated(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const [peer, least] of waiting) this.onSnapshotRequest(peer, [], least);
  }

  /**
   * Responds to a peer's request for a snapshot that includes log index `least`. `begun` lists the snapshots
   * that the peer has partly received; one of those is preferred. If no snapshot is recent enough, responds
   * once the next one is made.
   */
  onSnapshotRequest(peer: MemberId, begun: readonly string[], minIndex: LogIndex): void {
    const { store, clock, send, isTrusted, appliedBytes, explain } = this.#options;
    const trusted = store.manifests.filter(isTrusted);
    const manifests = trusted.filter(({ last }) => last.index >= minIndex);
    const isBegun = ({ id }: SnapshotManifest): boolean => begun.some((each) => haveSameLastIndex(each, id));
    const manifest = manifests.find(isBegun) ?? manifests[0] ?? null;
    // If a new snapshot is needed, let the peer wait for it only if all existing snapshots are trusted. An
    // untrusted snapshot means that this node's state may be wrong, and a new snapshot would contain the same
    // error.
    const mayCome = trusted.length === store.manifests.length;
    if (manifest === null && mayCome) {
      explain?.(
        { about: 'snapshots', peer },
        `the peer is waiting for a snapshot that contains entry ${minIndex}`,
      );
      return void this.#waiting.set(peer, minIndex);
    }
    explain?.(
      { about: 'snapshots', peer },
      manifest === null
        ? "not sending a snapshot: this node's state may be corrupt"
        : `sending snapshot ${manifest.id} to the peer, ${manifest.bytes} bytes`,
    );
    if (manifest !== null) {
      const transfer = { peer, manifest, waiting: [], isSending: false, hasAll: false, chunk: null };
      // A resumed download keeps its byte count, or a peer that keeps reconnecting would never reach the limit.
      const previous = this.#transfers.get(peer);
      const logBytesAtStart =
        previous?.manifest.id === manifest.id ? previous.logBytesAtStart : appliedBytes();
      this.#transfers.set(peer, { ...transfer, logBytesAtStart, requestedAt: clock.now() });
    }
    send(peer, { type: 'snapshot', manifest });
  }

  onPartRequest(peer: MemberId, id: string, part: number): void {
    const transfer = this.#transfers.get(peer);
    // Reject the part if this node has no record of the transfer, as after a restart, or if the snapshot may
    // contain a wrong state. The receiver then starts again.
    if (transfer?.manifest.id !== id || !this.#options.isTrusted(transfer.manifest)) {
      return this.#options.send(peer, { type: 'part', id, part, bytes: null });
    }
    if (transfer.waiting.length === MAX_WAITING) return;
    transfer.requestedAt = this.#options.clock.now();
    transfer.waiting.push(part);
    if (!transfer.isSending) this.#sendNextPart(transfer);
  }

  #sendNextPart(transfer: OutgoingTransfer): void {
    const part = transfer.waiting.shift();
    transfer.isSending = part !== undefined && !this.#halted;
    if (part === undefined || this.#halted) return;
    const chunkIndex = chunkIndexOf(part);
    if (transfer.chunk?.chunkIndex === chunkIndex) {
      return this.#sendPart(transfer, part, transfer.chunk.bytes);
    }
    this.#readChunk(transfer, chunkIndex).then(
      (bytes) => this.#sendPart(transfer, part, bytes),
      (error: unknown) => this.#options.failed(error),
    );
  }

  /** Returns null if the chunk is missing or corrupt. The receiver then looks for another snapshot. */
  async #readChunk(transfer: OutgoingTransfer, chunkIndex: number): Promise<Uint8Array | null> {
    const { store, warn } = this.#options;
    const { manifest } = transfer;
    try {
      const bytes = await store.read(manifest.id, chunkIndex);
      transfer.chunk = bytes === null ? null : { chunkIndex, bytes };
      return bytes;
    } catch (error) {
      if (!QuorateError.is(error) || error.code !== 'CORRUPT') throw error;
      warn(`${error.message}; the snapshot will not be used`);
      store.markCorrupt(manifest);
      return null;
    }
  }

  #sendPart(transfer: OutgoingTransfer, part: number, chunk: Uint8Array | null): void {
    if (this.#halted || this.#transfers.get(transfer.peer) !== transfer) return;
    const { store, send } = this.#options;
    const bytes = chunk === null ? null : slicePart(chunk, part, store.chunkBytes);
    send(transfer.peer, { type: 'part', id: transfer.manifest.id, part, bytes });
    transfer.hasAll = part === countParts(transfer.manifest, store.chunkBytes) - 1;
    this.#sendNextPart(transfer);
  }
}

/**
 * Sends a snapshot to a peer that lacks entries that this node has compacted. The receiver requests each part, so it
 * controls the speed. The sender also limits the rate, so that clients are not delayed. Parts are sent in the order of
 * their requests.
 */
import type { Explain } from '../../raft/contract/explain.ts';
import type { LogIndex, MemberId, Millis } from '../../raft/contract/types.ts';
import { isOfSameEntry, type SnapshotStore } from '../../storage/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { PeerMessage, SnapshotManifest } from '../../wire/messages/peer-protocol.ts';
import type { BackgroundPace } from '../contract/background-pace.ts';
import type { HostClock } from '../contract/host.ts';
import { chunkOf, partOf, partsOf } from './parts.ts';
import { PARTS_MAX } from './transfer-window.ts';

/** The most requests for parts that are queued for one receiver. Further requests are ignored. */
const WAITING_MAX = 2 * PARTS_MAX;
/**
 * How long this node keeps a snapshot after a peer last requested a part of it. The time is long enough for the peer to
 * restart and resume the download.
 */
const IN_USE_MS = 60_000;
/**
 * After a peer has received the last part of a snapshot, this node keeps the snapshot and the log after it for this
 * long. The peer needs that time to install the snapshot and to resume replication.
 */
const INSTALLED_MS = 10_000;

export interface SourceOptions {
  readonly store: SnapshotStore;
  readonly clock: HostClock;
  readonly pace: BackgroundPace;
  /** Whether the state in the snapshot is known to be right. */
  readonly isTrusted: (manifest: SnapshotManifest) => boolean;
  readonly send: (peer: MemberId, message: PeerMessage) => void;
  readonly warn: (message: string) => void;
  readonly failed: (error: unknown) => void;
  readonly explain?: Explain | undefined;
}

interface Asker {
  readonly peer: MemberId;
  readonly manifest: SnapshotManifest;
  askedAt: Millis;
  /** The numbers of the parts that the peer has requested and that are not sent yet. */
  readonly waiting: number[];
  isServed: boolean;
  hasAll: boolean;
  /** The last chunk that was read. */
  chunk: { readonly place: number; readonly bytes: Uint8Array } | null;
}

export class SnapshotSource {
  readonly #options: SourceOptions;
  readonly #askers = new Map<string, Asker>();
  /** The peers that wait for a new snapshot, each with the index that the snapshot must contain. */
  readonly #waiting = new Map<MemberId, LogIndex>();
  #halted = false;

  constructor(options: SourceOptions) {
    this.#options = options;
  }

  /** Returns the snapshots that are being sent. */
  *inUse(): IterableIterator<string> {
    const now = this.#options.clock.now();
    for (const { manifest, askedAt, hasAll } of this.#askers.values()) {
      if (now - askedAt <= (hasAll ? INSTALLED_MS : IN_USE_MS)) yield manifest.id;
    }
  }

  halt(): void {
    this.#halted = true;
  }

  /** Whether a peer waits for a new snapshot, and this node has applied enough of the log to make it. */
  isWaitedFor(appliedIndex: LogIndex): boolean {
    return [...this.#waiting.values()].some((least) => least <= appliedIndex);
  }

  /** Offers a newly completed snapshot to the peers that wait for one. */
  made(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const [peer, least] of waiting) this.wanted(peer, [], least);
  }

  /**
   * Answers a peer's request for a snapshot that includes log index `least`. `begun` lists the snapshots that the peer
   * has partly received; one of those is preferred. If no snapshot is recent enough, answers once the next one is made.
   */
  wanted(peer: MemberId, begun: readonly string[], least: LogIndex): void {
    const { store, clock, send, isTrusted, explain } = this.#options;
    const trusted = store.manifests.filter(isTrusted);
    const manifests = trusted.filter(({ last }) => last.index >= least);
    const isBegun = ({ id }: SnapshotManifest): boolean => begun.some((each) => isOfSameEntry(each, id));
    const manifest = manifests.find(isBegun) ?? manifests[0] ?? null;
    // If a new snapshot is needed, let the peer wait for it only if all existing snapshots are trusted. An untrusted
    // snapshot means that this node's state may be wrong, and a new snapshot would contain the same error.
    const mayCome = trusted.length === store.manifests.length;
    if (manifest === null && mayCome) {
      explain?.({ about: 'snapshots', peer }, `the peer waits for a snapshot that contains entry ${least}`);
      return void this.#waiting.set(peer, least);
    }
    explain?.(
      { about: 'snapshots', peer },
      manifest === null
        ? 'no snapshot for the peer: the state of this node may be wrong'
        : `the peer gets snapshot ${manifest.id}, ${manifest.bytes} bytes`,
    );
    if (manifest !== null) {
      const asker = { peer, manifest, waiting: [], isServed: false, hasAll: false, chunk: null };
      this.#askers.set(peer, { ...asker, askedAt: clock.now() });
    }
    send(peer, { type: 'snapshot', manifest });
  }

  partWanted(peer: MemberId, id: string, part: number): void {
    const asker = this.#askers.get(peer);
    // Refuse the part if this node has no record of the transfer, as after a restart, or if the snapshot may contain a
    // wrong state. The receiver then starts again.
    if (asker?.manifest.id !== id || !this.#options.isTrusted(asker.manifest))
      return this.#options.send(peer, { type: 'part', id, part, bytes: null });
    if (asker.waiting.length === WAITING_MAX) return;
    asker.askedAt = this.#options.clock.now();
    asker.waiting.push(part);
    if (!asker.isServed) this.#serve(asker);
  }

  #serve(asker: Asker): void {
    const part = asker.waiting.shift();
    asker.isServed = part !== undefined && !this.#halted;
    if (part === undefined || this.#halted) return;
    const place = chunkOf(part);
    if (asker.chunk?.place === place) return this.#sendInTime(asker, part, asker.chunk.bytes);
    this.#read(asker, place).then(
      (bytes) => this.#sendInTime(asker, part, bytes),
      (error: unknown) => this.#options.failed(error),
    );
  }

  /** Returns null if the chunk is missing or damaged. The receiver then looks for another snapshot. */
  async #read(asker: Asker, place: number): Promise<Uint8Array | null> {
    const { store, warn } = this.#options;
    const { manifest } = asker;
    try {
      const bytes = await store.read(manifest.id, place);
      asker.chunk = bytes === null ? null : { place, bytes };
      return bytes;
    } catch (error) {
      if (!QuorateError.is(error) || error.code !== 'CORRUPT') throw error;
      warn(`${error.message}; it is no longer used`);
      store.forget(manifest);
      return null;
    }
  }

  #sendInTime(asker: Asker, part: number, chunk: Uint8Array | null): void {
    const { store, clock, pace, send } = this.#options;
    const bytes = chunk === null ? null : partOf(chunk, part, store.chunkBytes);
    const waitMs = pace.waitMs();
    pace.sent(bytes?.length ?? 0);
    const leave = (): void => {
      if (this.#halted || this.#askers.get(asker.peer) !== asker) return;
      send(asker.peer, { type: 'part', id: asker.manifest.id, part, bytes });
      asker.hasAll = part === partsOf(asker.manifest, store.chunkBytes) - 1;
      this.#serve(asker);
    };
    if (waitMs < 1) leave();
    else clock.schedule(waitMs, leave);
  }
}

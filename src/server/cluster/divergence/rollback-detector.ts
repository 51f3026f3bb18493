/**
 * Detects that a node runs on an older copy of its data directory. The copy is internally consistent, so only
 * peers can notice. Each node reports how many disk writes its log has completed (its write count), and the
 * peers remember that:
 *
 *   on connecting, and twice a second  ─ durableWrites 812 ─►   the peer remembers 812, and stores it periodically
 *   the node starts on an older copy   ─ durableWrites 790 ─►   the peer ignores the node's votes and acknowledgements
 *                                      ◄─ rememberedWrites 812  the node learns that its directory cannot be used
 *
 * The first report to each peer has the count from when the log was opened. The current count could hide the
 * loss, because new writes may already have raised it above the count that the peer remembers.
 *
 * Only a leader can detect the loss of writes made after the last report: it remembers what each follower has
 * acknowledged, and sends `logRegression`.
 */
import type { Cancel, Millis } from '../../../base/clock.ts';
import type { MemberId } from '../../../raft/contract/types.ts';
import { isOutOfDescriptors, type LogStore, type PeerWriteCounts } from '../../../storage/index.ts';
import {
  type LinkMessage,
  type PeerMessage,
  withoutReadIndexTerm,
} from '../../../wire/messages/peer-protocol.ts';
import type { HostClock } from '../../host/node-host.ts';

/**
 * How often this node tells its peers how many durable log writes it has made. The peers use that count to
 * detect a restart on an older copy of the data directory.
 */
const REPORT_INTERVAL_MS: Millis = 500;
/**
 * How often this node saves the numbers of log writes that its peers have reported, so that it still knows
 * them after a restart. Each save writes and syncs a small file.
 */
const SAVE_INTERVAL_MS: Millis = 10_000;

export interface RollbackDetectorOptions {
  readonly clock: HostClock;
  readonly linked: ReadonlyMap<MemberId, unknown>;
  readonly remembered: PeerWriteCounts;
  readonly save: (remembered: PeerWriteCounts) => Promise<void>;
  readonly send: (peer: MemberId, message: PeerMessage) => void;
  /**
   * Called when this node's data directory turns out to be an older copy. The peer `by` remembers that this
   * node had reported `remembered` log writes, but the log contained fewer when it was opened.
   */
  readonly onOlderCopy: (by: MemberId, remembered: number) => void;
  readonly failed: (error: unknown) => void;
}

export class RollbackDetector {
  readonly #options: RollbackDetectorOptions;
  readonly #remembered: Map<string, number>;
  /** The log whose write count is reported; null while no log is open. */
  #log: Pick<LogStore, 'writes'> | null = null;
  /**
   * The number of durable writes that the log had when it was opened. `#reportedTo` lists the peers that were
   * sent it.
   */
  #writesAtOpen = 0;
  readonly #reportedTo = new Set<MemberId>();
  /**
   * Peers that have reported fewer disk writes than before, and so have lost data. Their Raft messages are
   * dropped.
   */
  readonly #rolledBack = new Set<MemberId>();
  #isSaved = true;
  /**
   * True while the peers' write counts are being saved. Prevents a second save from overlapping a slow one.
   */
  #isSaving = false;
  #saving: Promise<void> = Promise.resolve();
  #cancel: Cancel = () => {};
  #saveAt: Millis = 0;

  constructor(options: RollbackDetectorOptions) {
    this.#options = options;
    this.#remembered = new Map(Object.entries(options.remembered));
  }

  start(): void {
    this.#cancel = this.#options.clock.schedule(REPORT_INTERVAL_MS, () => {
      this.start();
      for (const peer of this.#options.linked.keys()) this.#sendWriteCount(peer);
      const now = this.#options.clock.now();
      if (now < this.#saveAt) return;
      this.#saveAt = now + SAVE_INTERVAL_MS;
      this.#saveWriteCounts();
    });
  }

  /** Starts to report the write count of a newly opened log. Call it before the runtime sends any message. */
  onLogOpened(log: Pick<LogStore, 'writes'>): void {
    this.#log = log;
    this.#writesAtOpen = log.writes;
    this.#reportedTo.clear();
    for (const peer of this.#options.linked.keys()) this.#sendWriteCount(peer);
  }

  onLogClosed(): void {
    this.#log = null;
  }

  /** Stops the periodic reports. Resolves when a save that is in progress has finished. */
  async close(): Promise<void> {
    this.#cancel();
    await this.#saving;
  }

  /** Sends the peer this node's write count, ahead of any Raft message. */
  linkUp(peer: MemberId): void {
    this.#sendWriteCount(peer);
  }

  linkDown(peer: MemberId): void {
    this.#rolledBack.delete(peer);
  }

  /**
   * Reads the write counts in a frame, and returns its messages. An older copy may have forgotten a vote, so
   * its Raft messages are dropped, and so is the term with which it would confirm its own reads.
   */
  filter(peer: MemberId, frame: readonly LinkMessage[]): readonly LinkMessage[] {
    for (const message of frame) {
      if (message.type === 'durableWrites') this.#onWriteCount(peer, message.writes);
      else if (message.type === 'rememberedWrites') this.#onRememberedCount(peer, message.writes);
    }
    return this.#rolledBack.has(peer) ? frame.filter(isSafeAfterRollback).map(withoutReadIndexTerm) : frame;
  }

  #onWriteCount(peer: MemberId, writes: number): void {
    if (writes < (this.#remembered.get(peer) ?? 0)) {
      this.#rolledBack.add(peer);
      return this.#notifyOfRollback(peer);
    }
    if (this.#log === null && this.#rolledBack.has(peer)) return;
    this.#rolledBack.delete(peer);
    this.#rememberWriteCount(peer, writes);
  }

  #onRememberedCount(peer: MemberId, writes: number): void {
    if (this.#log !== null && writes > this.#writesAtOpen) this.#options.onOlderCopy(peer, writes);
  }

  #rememberWriteCount(peer: MemberId, writes: number): void {
    if (this.#remembered.get(peer) === writes) return;
    this.#remembered.set(peer, writes);
    this.#isSaved = false;
  }

  #sendWriteCount(peer: MemberId): void {
    if (this.#log === null) return;
    const writes = this.#reportedTo.has(peer) ? this.#log.writes : this.#writesAtOpen;
    this.#reportedTo.add(peer);
    this.#options.send(peer, { type: 'durableWrites', writes });
    this.#notifyOfRollback(peer);
  }

  /**
   * Tells a peer that has lost writes so, which makes it give up its data. That waits until this node's log
   * is open: the peer must first learn whether the two have the same history (fork-detector.ts).
   */
  #notifyOfRollback(peer: MemberId): void {
    if (this.#log === null || !this.#rolledBack.has(peer)) return;
    this.#options.send(peer, { type: 'rememberedWrites', writes: this.#remembered.get(peer) ?? 0 });
  }

  #saveWriteCounts(): void {
    if (this.#isSaved || this.#isSaving) return;
    this.#isSaved = true;
    this.#isSaving = true;
    const { save, failed } = this.#options;
    this.#saving = save(Object.fromEntries(this.#remembered))
      .catch((error: unknown) => {
        // The counts only detect faults of peers, so they can wait for the next save.
        if (isOutOfDescriptors(error)) this.#isSaved = false;
        else failed(error);
      })
      .finally(() => (this.#isSaving = false));
  }
}

/**
 * Returns true for a message that is safe to accept from a peer that has lost writes. Raft messages are not
 * safe, because they include votes and acknowledgements.
 */
function isSafeAfterRollback({ type }: PeerMessage): boolean {
  return type !== 'raft';
}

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
import type { PeerMessage } from '../../../wire/messages/peer-protocol.ts';
import type { LoopEvent } from '../../runtime/contract/loop-types.ts';
import type { HostClock } from '../../runtime/host/node-host.ts';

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
  readonly #linked = new Set<MemberId>();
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
      for (const peer of this.#linked) this.#sendWriteCount(peer);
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
  }

  onLogClosed(): void {
    this.#log = null;
  }

  /** Stops the periodic reports. Resolves when a save that is in progress has finished. */
  async close(): Promise<void> {
    this.#cancel();
    await this.#saving;
  }

  /**
   * Filters an event before it reaches the node's event loop: removes the Raft messages of a peer that runs
   * on an older copy of its data directory. When a peer connects, also sends it this node's write count,
   * ahead of any Raft message.
   */
  filterEvent(event: LoopEvent): LoopEvent {
    if (event.type === 'peerDown') {
      this.#linked.delete(event.peer);
      this.#rolledBack.delete(event.peer);
    } else if (event.type === 'peerUp') {
      this.#linked.add(event.peer);
      this.#sendWriteCount(event.peer);
    } else if (event.type === 'peerMessages') {
      for (const message of event.messages) this.#receive(event.peer, message);
      if (this.#rolledBack.has(event.peer)) {
        return { ...event, messages: event.messages.filter(isSafeAfterRollback) };
      }
    }
    return event;
  }

  #receive(peer: MemberId, message: PeerMessage): void {
    const remembered = this.#remembered.get(peer) ?? 0;
    if (message.type === 'durableWrites' && message.writes >= remembered) {
      if (this.#log === null && this.#rolledBack.has(peer)) return;
      this.#rolledBack.delete(peer);
      this.#rememberWriteCount(peer, message.writes);
    } else if (message.type === 'durableWrites') {
      this.#rolledBack.add(peer);
      this.#notifyOfRollback(peer);
    } else if (message.type === 'rememberedWrites') {
      const isOlder = this.#log !== null && message.writes > this.#writesAtOpen;
      if (isOlder) this.#options.onOlderCopy(peer, message.writes);
    }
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

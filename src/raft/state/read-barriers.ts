import type { Millis } from '../../base/clock.ts';
import type { LogIndex, ReadSeq, RequestRef } from '../contract/types.ts';

interface ReadBarrier {
  readonly seq: ReadSeq;
  readonly refs: RequestRef[];
  index: LogIndex;
  /**
   * When the leader first asked peers to confirm its leadership in this ReadIndex round; null if it has not
   * asked yet.
   */
  sentAt: Millis | null;
}

export interface ConfirmedRead {
  readonly ref: RequestRef;
  readonly index: LogIndex;
}

/**
 * Reads that wait until a quorum confirms the leader (ReadIndex, thesis §6.4).
 *
 * Reads that arrive between two `drain` calls share one read barrier: a sequence number that the leader sends
 * with its appends and that followers echo. The leader assigns the numbers, starting again in each term. If
 * clients chose them, a late response to an earlier round could confirm a retried read (as in etcd, issue
 * 20418).
 */
export class ReadBarriers {
  readonly #barriers: ReadBarrier[] = [];
  #latest: ReadSeq = 0;

  /** The sequence number of the newest read barrier (ReadIndex round). Every append carries this number. */
  get latest(): ReadSeq {
    return this.#latest;
  }

  get pending(): number {
    return this.#barriers.length;
  }

  /**
   * Returns when the leader first asked peers to confirm the oldest pending read. Returns `now` if it has not
   * asked yet, and Infinity if no read is pending.
   */
  pendingSince(now: Millis): Millis {
    const oldest = this.#barriers[0];
    return oldest === undefined ? Infinity : (oldest.sentAt ?? now);
  }

  /**
   * Whether the newest read barrier (ReadIndex round) has not been sent yet, so that new reads can still
   * share it.
   */
  get hasUnsent(): boolean {
    return this.#barriers.at(-1)?.sentAt === null;
  }

  /**
   * Adds a read. `index` is its read index: the current commit index, or the index of this term's no-op if
   * higher.
   */
  add(ref: RequestRef, index: LogIndex): void {
    const newest = this.#barriers[this.#barriers.length - 1];
    if (newest?.sentAt === null) {
      newest.refs.push(ref);
      newest.index = Math.max(newest.index, index);
      return;
    }
    this.#latest += 1;
    this.#barriers.push({ seq: this.#latest, refs: [ref], index, sentAt: null });
  }

  /**
   * Marks the newest read barrier (ReadIndex round) as sent. Later reads need a new barrier, because a read
   * may rely only on a confirmation that was requested after the read began.
   */
  markSent(now: Millis): void {
    const newest = this.#barriers.at(-1);
    if (newest !== undefined) newest.sentAt ??= now;
  }

  /** Removes and returns, in order, every read that a quorum has confirmed and whose index is committed. */
  takeConfirmed(confirmed: ReadSeq, commitIndex: LogIndex): readonly ConfirmedRead[] {
    const readable: ConfirmedRead[] = [];
    let count = 0;
    for (const barrier of this.#barriers) {
      if (barrier.seq > confirmed || barrier.index > commitIndex) break;
      for (const ref of barrier.refs) readable.push({ ref, index: barrier.index });
      count += 1;
    }
    if (count > 0) this.#barriers.splice(0, count);
    return readable;
  }

  /** Removes and returns all pending reads. Called when this node stops leading. */
  takeAll(): readonly RequestRef[] {
    return this.#barriers.splice(0).flatMap((barrier) => barrier.refs);
  }
}

import type { LogIndex, Millis, ReadSeq, Ref } from '../contract/types.ts';

interface Barrier {
  readonly seq: ReadSeq;
  readonly refs: Ref[];
  index: LogIndex;
  /** When the barrier was first sent; null before. */
  askedAt: Millis | null;
}

export interface ReadableRef {
  readonly ref: Ref;
  readonly index: LogIndex;
}

/**
 * Reads that wait until a quorum confirms the leader (ReadIndex, thesis §6.4).
 *
 * A barrier is a sequence number that this leader increases, once for all reads of a turn. It is never an id chosen by
 * a client: a late reply to an earlier round could then confirm a retried read (as in etcd, issue 20418). Barrier
 * numbers start again in each term.
 */
export class ReadBarriers {
  readonly #barriers: Barrier[] = [];
  #latest: ReadSeq = 0;

  /** The newest barrier. Every append carries it. */
  get latest(): ReadSeq {
    return this.#latest;
  }

  get pending(): number {
    return this.#barriers.length;
  }

  /**
   * Returns when the oldest pending barrier was first sent: `now` if it is not sent yet, Infinity if no read is
   * pending.
   */
  pendingSince(now: Millis): Millis {
    const oldest = this.#barriers[0];
    return oldest === undefined ? Infinity : (oldest.askedAt ?? now);
  }

  /** Whether the newest barrier has not been sent yet. Further reads then join it. */
  get hasFresh(): boolean {
    return this.#barriers.at(-1)?.askedAt === null;
  }

  /** Adds a read. `index` is the commit index when the read arrived, and at least the index of this term's no-op. */
  add(ref: Ref, index: LogIndex): void {
    const newest = this.#barriers[this.#barriers.length - 1];
    if (newest?.askedAt === null) {
      newest.refs.push(ref);
      newest.index = Math.max(newest.index, index);
      return;
    }
    this.#latest += 1;
    this.#barriers.push({ seq: this.#latest, refs: [ref], index, askedAt: null });
  }

  /**
   * Marks the newest barrier as sent. Later reads need a new barrier, because only a confirmation that was requested
   * after a read began proves that this node still led at that time.
   */
  seal(now: Millis): void {
    const newest = this.#barriers.at(-1);
    if (newest !== undefined) newest.askedAt ??= now;
  }

  /** Removes and returns, in order, every read that a quorum has confirmed and whose index is committed. */
  take(confirmed: ReadSeq, committed: LogIndex): readonly ReadableRef[] {
    const readable: ReadableRef[] = [];
    let count = 0;
    for (const barrier of this.#barriers) {
      if (barrier.seq > confirmed || barrier.index > committed) break;
      for (const ref of barrier.refs) readable.push({ ref, index: barrier.index });
      count += 1;
    }
    if (count > 0) this.#barriers.splice(0, count);
    return readable;
  }

  /** Removes and returns all reads, because the leadership has ended. */
  abandon(): readonly Ref[] {
    return this.#barriers.splice(0).flatMap((barrier) => barrier.refs);
  }
}

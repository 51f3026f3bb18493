import { invariant } from '../../base/assert.ts';
import type { Millis } from '../../base/clock.ts';
import type { HardState, LogIndex, WriteSeq } from '../contract/types.ts';

/** The term, vote and last log index that are synced to disk and would survive a crash now. */
export interface DurableHardStateAndIndex extends HardState {
  readonly index: LogIndex;
}

interface IssuedWrite {
  readonly seq: WriteSeq;
  readonly hardState: HardState;
  readonly issuedAt: Millis;
  /**
   * The log will be durable up to this index once storage acknowledges this write. A truncation lowers the
   * index.
   */
  lastIndex: LogIndex;
}

/**
 * Tracks the writes that were issued to storage, in order, and derives what is durable.
 *
 * Each unfinished write records the log index that will be durable once storage acknowledges the write. A
 * truncation lowers that index in all unfinished writes, and in `durable` too. So if entries are replaced
 * while their write is in flight, the acknowledgement of that write does not count for the replacements:
 *
 *   issue #1  append 5..6      in flight  #1 → 6
 *   truncate from 5            in flight  #1 → 4
 *   issue #2  append 5'        in flight  #1 → 4, #2 → 5
 *   ack #1                     durable 4, not 6: the entry at 5 is not on disk yet
 */
export class WriteQueue {
  #inFlight: IssuedWrite[] = [];
  #issued: WriteSeq = 0;
  #durable: DurableHardStateAndIndex;
  #lastHardState: HardState;

  constructor(hardState: HardState, lastIndex: LogIndex) {
    this.#durable = { term: hardState.term, votedFor: hardState.votedFor, index: lastIndex };
    this.#lastHardState = hardState;
  }

  get durable(): DurableHardStateAndIndex {
    return this.#durable;
  }

  /** The term and vote that were last handed to storage. Later writes omit them unless they have changed. */
  get lastHardState(): HardState {
    return this.#lastHardState;
  }

  get inFlight(): number {
    return this.#inFlight.length;
  }

  /** When the oldest unfinished write was issued; null if there is none. */
  get oldestIssuedAt(): Millis | null {
    return this.#inFlight[0]?.issuedAt ?? null;
  }

  /**
   * Returns the queue's state without times and sequence numbers, so that the simulator can compare states.
   */
  fingerprint(): unknown {
    const inFlight = this.#inFlight.map(({ hardState, lastIndex }) => [hardState, lastIndex]);
    return [this.#durable, this.#lastHardState, inFlight];
  }

  /**
   * Records a new write and returns its sequence number. `lastIndex` is the log's last index now. Storage
   * completes writes in order, so the log will be durable up to `lastIndex` after this write, even if the
   * write has no entries.
   */
  recordIssuedWrite(hardState: HardState, lastIndex: LogIndex, now: Millis): WriteSeq {
    const { term, votedFor } = this.#lastHardState;
    invariant(hardState.term >= term, 'the term must not decrease');
    invariant(
      hardState.term > term || votedFor === null || hardState.votedFor === votedFor,
      'the vote must not change within a term',
    );
    this.#issued += 1;
    this.#lastHardState = hardState;
    this.#inFlight.push({ seq: this.#issued, hardState, issuedAt: now, lastIndex });
    return this.#issued;
  }

  truncateFrom(index: LogIndex): void {
    for (const write of this.#inFlight) write.lastIndex = Math.min(write.lastIndex, index - 1);
    const { term, votedFor } = this.#durable;
    if (this.#durable.index >= index) this.#durable = { term, votedFor, index: index - 1 };
  }

  /** Records that every write with a sequence number up to and including `through` is durable. */
  acknowledge(through: WriteSeq): void {
    invariant(through <= this.#issued, 'storage must acknowledge only writes that were issued');
    const count = this.#inFlight.findIndex((write) => write.seq > through);
    const done = this.#inFlight.splice(0, count === -1 ? this.#inFlight.length : count);
    const newest = done[done.length - 1];
    if (newest === undefined) return;
    const { term, votedFor } = newest.hardState;
    this.#durable = { term, votedFor, index: newest.lastIndex };
  }
}

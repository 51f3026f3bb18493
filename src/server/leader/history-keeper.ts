/**
 * Limits the history, the past revisions that are kept for reads and watches. The leader proposes `compact` operations,
 * which raise the oldest readable revision. Each node then frees the older history in small pieces, so that no request
 * waits for it.
 *
 *   `compact` was applied        ─►  free a piece in each event-loop turn, until all compacted history is freed
 *   every ten seconds, if leader ─►  if history exceeds its limits, propose a `compact`, which is a normal write
 */
import type { ChangePlace } from '../../kv/records/changes.ts';
import { compactionDue } from '../../kv/history/compaction.ts';
import type { HistoryKept } from '../../kv/history/compaction.ts';
import type { Operation } from '../../kv/contract/operation.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { Millis } from '../../raft/contract/types.ts';
import type { LeaderView } from '../contract/leader-view.ts';

/**
 * The number of compacted key changes (history events) that an idle node frees in one turn. Freeing one takes
 * about 0.1 µs, so the total is about the cost of one request.
 */
export const EVENTS_PER_TURN = 1_000;
/**
 * One more event is freed for this many bytes of log that were applied since the last turn. A node that replays a log
 * adds keys much faster than the cluster did, and must free the keys that they replace at least as fast.
 */
const APPLIED_BYTES_PER_EVENT = 8;
/**
 * The interval between event-loop turns while compacted history is being freed. This frees a million events a second,
 * more than a cluster can create.
 */
const PIECE_EVERY_MS = 1;
/**
 * How often the leader checks whether to compact the history. Checking more often would gain little, because the state
 * machine records the time of revisions only at this interval (kv/history/revision-times.ts).
 */
const DECIDE_EVERY_MS = 10_000;
/**
 * How long history is kept while the cluster refuses writes for lack of space. The time is short, because deleted keys
 * take up space until their history is compacted.
 */
const KEPT_WHEN_FULL_MS = 30_000;

export interface HistoryTerms extends HistoryKept {
  /** Returns true while the cluster is short of space and refuses writes that increase the amount of data. */
  isFull(this: void): boolean;
}

interface HistoryKeeperParts {
  readonly machine: StateMachine;
  readonly view: LeaderView;
  readonly terms: HistoryTerms;
  readonly propose: (operation: Operation) => void;
  readonly now: Millis;
}

export class HistoryKeeper {
  readonly #machine: StateMachine;
  readonly #view: LeaderView;
  readonly #terms: HistoryTerms;
  readonly #propose: (operation: Operation) => void;
  #decideAt: Millis;
  #appliedBytes = 0;
  #pieceAt: Millis = Number.POSITIVE_INFINITY;

  constructor({ machine, view, terms, propose, now }: HistoryKeeperParts) {
    this.#machine = machine;
    this.#view = view;
    this.#terms = terms;
    this.#propose = propose;
    this.#decideAt = now + DECIDE_EVERY_MS;
  }

  get wakeAt(): Millis {
    return Math.min(this.#pieceAt, this.#view.isLeader ? this.#decideAt : Number.POSITIVE_INFINITY);
  }

  /**
   * Frees some compacted history, and proposes a `compact` if one is due. `told` is the position of the first change
   * not yet sent to watches; history from there on is kept. `appliedBytes` is the size of all entries that this loop has
   * applied. Called once per event-loop turn, before proposals go to the Raft core.
   */
  turn(now: Millis, told: ChangePlace, appliedBytes = 0): void {
    let freed = this.#machine.cleanUp(EVENTS_PER_TURN, told);
    let dueEvents = (appliedBytes - this.#appliedBytes) / APPLIED_BYTES_PER_EVENT;
    this.#appliedBytes = appliedBytes;
    for (; freed === EVENTS_PER_TURN && dueEvents >= EVENTS_PER_TURN; dueEvents -= EVENTS_PER_TURN)
      freed = this.#machine.cleanUp(EVENTS_PER_TURN, told);
    this.#pieceAt = freed < EVENTS_PER_TURN ? Number.POSITIVE_INFINITY : now + PIECE_EVERY_MS;
    if (!this.#view.isLeader || now < this.#decideAt) return;
    this.#decideAt = now + DECIDE_EVERY_MS;
    const { keptMs, keptRevisions, isFull } = this.#terms;
    const kept = { keptMs: isFull() ? Math.min(keptMs, KEPT_WHEN_FULL_MS) : keptMs, keptRevisions };
    const revision = compactionDue(this.#machine.history, kept);
    if (revision !== null) this.#propose({ type: 'compact', revision });
  }
}

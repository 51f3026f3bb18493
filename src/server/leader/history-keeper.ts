/**
 * Limits the history of changes. After a `compact` operation each node frees the deleted history in small pieces. The
 * leader proposes the next `compact`. Both are small tasks between other work, and no request waits for them.
 *
 *   `compact` was applied        ─►  free a piece in each turn, until nothing is left below the new floor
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
 * The most compacted history events that one turn frees. Each takes about 0.1 µs, so together about one request's time.
 */
export const EVENTS_PER_TURN = 1_000;
/**
 * The interval between turns while compacted history is being freed. This frees a million events a second, more than a
 * cluster can create.
 */
const PIECE_EVERY_MS = 1;
/** How often the leader checks whether to compact. The state machine records its revision at the same interval. */
const DECIDE_EVERY_MS = 10_000;
/**
 * How long history is kept while no majority has enough space. It is short, because deleted keys take up space until
 * their history is compacted.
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
   * Frees some compacted history, and proposes a `compact` if one is due. Changes from `told` on are kept, because
   * watches still need them. Called once a turn, before proposals go to the Raft core.
   */
  turn(now: Millis, told: ChangePlace): void {
    const freed = this.#machine.cleanUp(EVENTS_PER_TURN, told);
    this.#pieceAt = freed < EVENTS_PER_TURN ? Number.POSITIVE_INFINITY : now + PIECE_EVERY_MS;
    if (!this.#view.isLeader || now < this.#decideAt) return;
    this.#decideAt = now + DECIDE_EVERY_MS;
    const { keptMs, keptRevisions, isFull } = this.#terms;
    const kept = { keptMs: isFull() ? Math.min(keptMs, KEPT_WHEN_FULL_MS) : keptMs, keptRevisions };
    const revision = compactionDue(this.#machine.history, kept);
    if (revision !== null) this.#propose({ type: 'compact', revision });
  }
}

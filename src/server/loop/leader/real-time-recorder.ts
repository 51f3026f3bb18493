/**
 * Provides what a leader writes into its entries about real time, from feature level 0.4 on. The state machine
 * uses it to subtract outages from TTLs and job delays (kv/tables/deadline-clocks.ts).
 *
 * The monotonic clock and the time of day can each jump, so a pause counts only as far as both show it. A node
 * that has started since the last entry has only the time of day. For that case, the leader records a jump of the
 * time of day at once.
 */
import { invariant } from '../../../base/assert.ts';
import type { Millis } from '../../../base/clock.ts';
import type { RealTime, TimedRules, TimeOfDayBounds } from '../../../kv/contract/request.ts';
import { MIN_OUTAGE_MS } from '../../../kv/tables/deadline-clocks.ts';
import type { Entry } from '../../../raft/contract/entry.ts';
import type { Term } from '../../../raft/contract/types.ts';
import { peekClusterTime, peekRealTime } from '../../../wire/log/envelope.ts';
import { LEVEL_0_4, LEVEL_0_5 } from '../../../wire/versions.ts';
import { MIN_CLOCK_JUMP_MS } from '../../cluster/voter-clocks.ts';
import type { LeaderView } from '../../contract/leader-view.ts';

/** How much faster this node's monotonic clock may run than the leader's. */
const MAX_CLOCK_RATE = 1.01;

interface RealTimeRecorderParts {
  readonly featureLevel: () => number;
  readonly timeOfDay: (now: Millis) => TimeOfDayBounds | null;
  /** The setting `preserveTtls`, with which no entry reports a pause. */
  readonly preservesTtls: boolean;
  /** See `NodeHost.extraPauseMs`. */
  readonly extraPauseMs?: (() => Millis) | undefined;
}

interface StampedEntry {
  readonly term: Term;
  readonly stamp: Millis;
  /** This node's monotonic time when the entry got its timestamp. For another leader's entry, an upper bound. */
  readonly stampedAt: Millis;
  readonly timeOfDay: TimeOfDayBounds | null;
}

export class RealTimeRecorder {
  readonly #parts: RealTimeRecorderParts;
  /** The term in which this node leads; null while it does not lead. */
  #ownTerm: Term | null = null;
  /**
   * The last command that has entered the log since this node started. It may have been truncated since. The pause
   * that follows it is then still a lower bound, because it is part of the pause that follows an earlier entry.
   */
  #previous: StampedEntry | null = null;

  constructor(parts: RealTimeRecorderParts) {
    this.#parts = parts;
  }

  onLeadershipChanged({ isLeader, term }: Pick<LeaderView, 'isLeader' | 'term'>): void {
    this.#ownTerm = isLeader ? term : null;
  }

  /** Returns the rules and the real time of the next entry, with the cluster time `stamp`; undefined at level 0.3. */
  next(now: Millis, stamp: Millis): TimedRules | undefined {
    const level = this.#parts.featureLevel();
    if (level < LEVEL_0_4) return undefined;
    const timeOfDay = this.#parts.timeOfDay(now);
    let pausedMs = this.#parts.preservesTtls ? 0 : this.#pausedMs(now, stamp, timeOfDay);
    // Without bounds for the time of day, the extra pause would advance `runAt` too.
    if (pausedMs !== null && timeOfDay !== null) pausedMs += this.#parts.extraPauseMs?.() ?? 0;
    return { rules: level < LEVEL_0_5 ? '0.4' : '0.5', realTime: { pausedMs, timeOfDay } };
  }

  #pausedMs(now: Millis, stamp: Millis, bounds: TimeOfDayBounds | null): Millis | null {
    const previous = this.#previous;
    if (previous === null) return null;
    const { term, stampedAt, timeOfDay } = previous;
    const countedMs = stamp - previous.stamp;
    // Each timestamp is rounded down, which can add a millisecond to the pause.
    const measuredMs = Math.floor(now - stampedAt - countedMs) - 1;
    if (term === this.#ownTerm) {
      // One clock has measured the whole pause, so the time of day only has to allow it.
      const passedMs = bounds && timeOfDay ? bounds.latestMs - timeOfDay.earliestMs : Infinity;
      return Math.max(0, Math.min(measuredMs, passedMs - countedMs));
    }
    const provenMs = bounds && timeOfDay ? bounds.earliestMs - timeOfDay.latestMs : 0;
    const outageMs = Math.min(measuredMs, provenMs - countedMs);
    return outageMs < MIN_OUTAGE_MS ? 0 : outageMs;
  }

  /** Call it when an entry with the result of `next` has entered the log. */
  recordAppended(now: Millis, stamp: Millis, realTime: RealTime | undefined): void {
    invariant(this.#ownTerm !== null, 'only a leader appends entries');
    this.#previous = { term: this.#ownTerm, stamp, stampedAt: now, timeOfDay: realTime?.timeOfDay ?? null };
  }

  /** Call it with all entries that enter the log. It ignores those that this node has proposed. */
  recordReceived(entries: readonly Entry[], now: Millis): void {
    for (const entry of entries) {
      if (entry.kind !== 'command' || entry.term === this.#ownTerm) continue;
      const stamp = peekClusterTime(entry.data);
      const { pausedMs, timeOfDay = null } = peekRealTime(entry.data) ?? {};
      // An entry can wait in a socket for the whole outage. The one before it then tells how old it is.
      const previous = this.#previous;
      const expectedAt =
        previous?.term === entry.term
          ? previous.stampedAt + MAX_CLOCK_RATE * (stamp - previous.stamp + (pausedMs ?? 0))
          : now;
      this.#previous = { term: entry.term, stamp, stampedAt: Math.min(now, expectedAt), timeOfDay };
    }
  }

  /** Whether the log lacks this leader's first entry or an extra pause, or has another time of day than `realTime`. */
  isEntryDue(now: Millis, { timeOfDay }: RealTime): boolean {
    const previous = this.#previous;
    if (previous?.term !== this.#ownTerm) return true;
    if (timeOfDay === null) return false;
    if (previous.timeOfDay === null || (this.#parts.extraPauseMs?.() ?? 0) > 0) return true;
    const elapsedMs = now - previous.stampedAt;
    return (
      Math.abs(timeOfDay.earliestMs - previous.timeOfDay.earliestMs - elapsedMs) >= MIN_CLOCK_JUMP_MS ||
      Math.abs(timeOfDay.latestMs - previous.timeOfDay.latestMs - elapsedMs) >= MIN_CLOCK_JUMP_MS
    );
  }
}

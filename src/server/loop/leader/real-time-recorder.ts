/**
 * Provides what a leader writes into its entries about real time, from feature level 0.4 on. The state machine
 * uses it to subtract outages from TTLs and job delays (kv/tables/deadline-clocks.ts).
 */
import type { Millis } from '../../../base/clock.ts';
import type { RealTime, TimeOfDayBounds } from '../../../kv/contract/request.ts';
import { LEVEL_0_4 } from '../../../wire/versions.ts';

/** A shorter pause needs no entry of its own. */
const MIN_URGENT_PAUSE_MS = 100;

interface RealTimeRecorderParts {
  readonly featureLevel: () => number;
  readonly timeOfDay: (now: Millis) => TimeOfDayBounds | null;
  /** The setting `preserveTtls`, with which no entry reports a pause. */
  readonly preservesTtls: boolean;
}

export class RealTimeRecorder {
  readonly #parts: RealTimeRecorderParts;
  /** Describes this leader's last entry with real time. `lagMs` is the monotonic time minus the cluster time. */
  #previous: {
    readonly lagMs: Millis;
    readonly stamp: Millis;
    readonly timeOfDay: TimeOfDayBounds | null;
  } | null = null;

  constructor(parts: RealTimeRecorderParts) {
    this.#parts = parts;
  }

  leadershipBegan(): void {
    this.#previous = null;
  }

  /** Returns the real time for the next entry, whose cluster time is `stamp`; undefined below level 0.4. */
  next(now: Millis, stamp: Millis): RealTime | undefined {
    const { featureLevel, timeOfDay, preservesTtls } = this.#parts;
    if (featureLevel() < LEVEL_0_4) return undefined;
    const bounds = timeOfDay(now);
    return { pausedMs: preservesTtls ? 0 : this.#pausedMs(now, stamp, bounds), timeOfDay: bounds };
  }

  #pausedMs(now: Millis, stamp: Millis, bounds: TimeOfDayBounds | null): Millis | null {
    const previous = this.#previous;
    if (previous === null) return null;
    // Each timestamp is rounded down, which can add a millisecond to the lag.
    const measuredMs = Math.floor(now - stamp - previous.lagMs) - 1;
    // A jump of the monotonic clock looks like a pause, but the time of day does not confirm it.
    const passedMs =
      bounds && previous.timeOfDay ? bounds.latestMs - previous.timeOfDay.earliestMs : Infinity;
    return Math.max(0, Math.min(measuredMs, passedMs - (stamp - previous.stamp)));
  }

  /** Call it if the result of `next` has entered the log. */
  recordAppended(now: Millis, stamp: Millis, { timeOfDay }: RealTime): void {
    this.#previous = { lagMs: now - stamp, stamp, timeOfDay };
  }

  /** Whether the next entry may subtract an outage, or would give the log its missing time of day. */
  isEntryDue(now: Millis, stamp: Millis): boolean {
    const next = this.next(now, stamp);
    if (next === undefined) return false;
    if (this.#previous === null || (next.pausedMs ?? 0) >= MIN_URGENT_PAUSE_MS) return true;
    return this.#previous.timeOfDay === null && next.timeOfDay !== null;
  }
}

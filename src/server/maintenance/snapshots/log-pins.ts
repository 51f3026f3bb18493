/** The byte limit of a pinned log, and the pins of log archivers. */
import type { Millis } from '../../../base/clock.ts';
import type { LogIndex } from '../../../raft/contract/types.ts';

const PINNED_LOG_BYTES = 1024 * 1024 * 1024;
const PINNED_LOG_TO_STATE_RATIO = 8;
/** An archiver renews its pin every few seconds. The TTL leaves it time to restart. */
const ARCHIVER_PIN_TTL_MS = 60_000;

/** Returns how much log a follower or an archiver may pin. A larger snapshot takes longer to transfer. */
export function maxPinnedLogBytes(snapshotBytes: number): number {
  return Math.max(PINNED_LOG_BYTES, PINNED_LOG_TO_STATE_RATIO * snapshotBytes);
}

/** The log from one snapshot to the next. */
interface LogSpan {
  readonly after: LogIndex;
  readonly logBytesAtStart: number;
  pinnedUntil: Millis;
}

/** Pins are recorded per span of the log, so their memory does not depend on the number of archivers. */
export class ArchiverPins {
  /** Oldest first. The initial span includes the log that existed at startup. */
  #spans: LogSpan[] = [{ after: 0, logBytesAtStart: 0, pinnedUntil: -Infinity }];

  onSnapshotCreated(after: LogIndex, logBytesAtStart: number): void {
    this.#spans.push({ after, logBytesAtStart, pinnedUntil: -Infinity });
  }

  /** Pins the log after `index`, or as much of it as is left. */
  pin(index: LogIndex, now: Millis): void {
    const span = this.#spans.findLast(({ after }) => after <= index) ?? this.#spans[0];
    if (span !== undefined) span.pinnedUntil = now + ARCHIVER_PIN_TTL_MS;
  }

  /**
   * Releases the log up to `through` or the oldest pin, whichever comes first, and returns that index.
   * Ignores the pins of spans that begin before `minLogBytes`.
   */
  release(through: LogIndex, minLogBytes: number, now: Millis): LogIndex {
    const pinned = this.#spans.find((span) => span.pinnedUntil >= now && span.logBytesAtStart >= minLogBytes);
    const index = Math.min(through, pinned?.after ?? through);
    this.#spans = this.#spans.filter((_, at, spans) => (spans[at + 1]?.after ?? Infinity) > index);
    return index;
  }
}

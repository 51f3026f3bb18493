import { invariant } from '../../../base/assert.ts';
import type { Millis } from '../../../base/clock.ts';
import type { LogWrite } from '../../../raft/contract/io.ts';
import type { LogIndex } from '../../../raft/contract/types.ts';
import { peekClusterTime } from '../../../wire/log/envelope.ts';

/**
 * Cluster time is a millisecond counter that the leader writes into log entries as a timestamp. A new leader
 * continues from the highest timestamp in its log, or from the old leader's last heartbeat if that is higher
 * (raft/state/cluster-time.ts). It advances the time by its own monotonic clock. The time of day is not used.
 *
 *   timestamps of the old leader           … 3,000  4,000
 *   its last heartbeat                              5,120
 *   a new leader is elected at now = 77             5,120   (the anchor)
 *   it appends an entry at now = 90                 5,133
 *
 * Cluster time must never run faster than real time, or a lease would expire early. So the timestamps of
 * truncated entries are ignored (`highestTimestamp` describes the exception for the log loaded at startup): a
 * deposed leader may have written them after its successor had continued from an earlier timestamp. Time in
 * which the leader could not commit is not counted either (outage-tracker.ts).
 */
export class ClusterClock {
  /**
   * Describes the log as it was at startup: `stamp` is its highest entry timestamp (cluster time), and
   * `through` is its last index. Becomes null once the log is applied up to `through`.
   */
  #stored: { readonly stamp: Millis; readonly through: LogIndex } | null;
  /** The cluster time (`stamp`) of each entry that is not applied yet, in log order. */
  #tail: { readonly index: LogIndex; readonly stamp: Millis }[] = [];
  /** The cluster time of the state machine. */
  #applied: Millis = 0;
  /**
   * The clock counts from the cluster time `stamp` at the local time `at`. Null while this node does not
   * lead.
   */
  #anchor: { readonly stamp: Millis; readonly at: Millis } | null = null;
  /** The highest cluster time that this leader has reached. The clock never goes back below it. */
  #last: Millis = 0;
  /**
   * The cluster time at which this leader's clock started or last paused. It has followed real time since.
   */
  #continuousAfter: Millis = 0;

  /**
   * `highestInLog` is the highest cluster time in the log at startup, and `through` is that log's last index.
   */
  constructor(highestInLog: Millis, through: LogIndex) {
    this.#stored = { stamp: highestInLog, through };
  }

  /**
   * The highest cluster time in this node's log, including uncommitted entries. The value may be too high if
   * the log loaded at startup has since been truncated.
   */
  get highestTimestamp(): Millis {
    return this.#tail.at(-1)?.stamp ?? Math.max(this.#stored?.stamp ?? 0, this.#applied);
  }

  /** Records the truncation and the appended entries of one write to the log. */
  recordLogWrite({ truncateFrom, append }: Pick<LogWrite, 'truncateFrom' | 'append'>): void {
    if (truncateFrom !== null) this.truncated(truncateFrom);
    for (const entry of append) {
      if (entry.kind === 'command') this.appended(entry.index, peekClusterTime(entry.data));
    }
  }

  /**
   * Records that an entry with the cluster time `stamp` was appended at `index`, replacing any entries from
   * there on.
   */
  appended(index: LogIndex, stamp: Millis): void {
    this.truncated(index);
    this.#tail.push({ index, stamp });
  }

  /** Forgets the cluster times of the entries from index `from` on, which were truncated from the log. */
  truncated(from: LogIndex): void {
    while ((this.#tail.at(-1)?.index ?? 0) >= from) this.#tail.pop();
    // If the truncation removes entries that were already in the log at startup, lower the last index of
    // those entries.
    if (this.#stored !== null && this.#stored.through >= from) {
      this.#stored = { stamp: this.#stored.stamp, through: from - 1 };
    }
  }

  /**
   * Records that the log is applied up to `index`, where the state machine's cluster time is `clusterTimeMs`.
   */
  applied(index: LogIndex, clusterTimeMs: Millis): void {
    this.#applied = clusterTimeMs;
    if (this.#stored !== null && this.#stored.through <= index) this.#stored = null;
    const kept = this.#tail.findIndex((entry) => entry.index > index);
    this.#tail.splice(0, kept === -1 ? this.#tail.length : kept);
  }

  /**
   * Starts the clock. `inheritedMs` is the cluster time that this node or its voters last heard from the old
   * leader.
   */
  leadershipBegan(now: Millis, inheritedMs: Millis): void {
    this.#last = Math.max(this.highestTimestamp, inheritedMs);
    this.#anchor = { stamp: this.#last, at: now };
    this.#continuousAfter = this.#last;
  }

  get isLeading(): boolean {
    return this.#anchor !== null;
  }

  leadershipEnded(): void {
    this.#anchor = null;
  }

  /** Holds cluster time back by `ms`, a period in which this leader could not commit (outage-tracker.ts). */
  excludeOutage(ms: Millis): void {
    if (this.#anchor !== null) this.#anchor = { stamp: this.#anchor.stamp, at: this.#anchor.at + ms };
    this.#continuousAfter = this.#last;
  }

  /**
   * Returns the real time from the cluster time `stamp` until the last turn. Returns null if that is unknown,
   * because the clock has paused or the leader has changed since.
   */
  realTimeSince(stamp: Millis): Millis | null {
    return stamp > this.#continuousAfter ? this.#last - stamp : null;
  }

  /**
   * Returns the cluster time for an entry or a heartbeat, which is never lower than a timestamp in the log.
   * This node must be the leader.
   */
  stamp(now: Millis): Millis {
    invariant(this.#anchor !== null, 'cluster time was requested, but this node is not the leader');
    const elapsed = Math.max(0, Math.floor(now - this.#anchor.at));
    this.#last = Math.max(this.#last, this.#anchor.stamp + elapsed);
    return this.#last;
  }
}

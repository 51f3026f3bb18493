import type { Millis } from '../../base/clock.ts';
import type { RaftOptions } from '../contract/io.ts';

/**
 * How fast the measured disk delay decays, in milliseconds per elapsed millisecond: a delay of 1 s decays to
 * 0 in 10 s. The decay keeps a single slow sync from lengthening later elections.
 */
const DECAY_PER_MS = 0.1;

/**
 * How many election timeouts a leader may go without progress on its disk or its commit index before it gives
 * up leadership (a "gray failure"). With a value below 2, one slow sync would cause an election. With a much
 * higher value, a stalled leader would block the cluster for a long time.
 */
const STALL_ELECTION_TIMEOUTS = 3;
/**
 * A write is slow if it takes more than `SLOW_FACTOR` times the write latency of a quorum, and also more than
 * `SLOW_HEARTBEATS` heartbeat intervals.
 *
 * A fixed threshold would move leadership back and forth when all disks are slow.
 */
const SLOW_FACTOR = 3;
const SLOW_HEARTBEATS = 2;
/**
 * How much evidence (see `DiskLatencyEstimator`) makes a disk degraded, or healthy again. One write adds at
 * most a quarter of it, so that a single slow write after an idle period is not enough.
 */
const SUSTAINED_MS = 5_000;
/**
 * How many milliseconds of evidence are canceled by each millisecond in which the disk behaves as its current
 * state predicts. With these rates, a healthy disk becomes degraded if it is slow for more than 3/7 of the
 * time, and a degraded disk recovers if it is slow for less than 1/3 of the time.
 */
const CANCEL_WHILE_HEALTHY = 0.75;
const CANCEL_WHILE_DEGRADED = 2;
/** The time constant of the average write latency. */
const AVERAGE_WINDOW_MS = 2_000;
/** Caps the write latency, so that a leader steps down eventually even if every disk hangs. */
export const MAX_WRITE_LATENCY_MS = 5_000;
const PROBE_INTERVAL_MS = 1_000;

/**
 * Measures the latency of this node's log writes, for two purposes.
 *
 * **Leadership.** A node avoids leadership while its disk is degraded (health.ts). The disk becomes degraded
 * after one stalled write, or when its writes are persistently much slower than those of a quorum.
 *
 * To decide what is persistent, the estimator collects "evidence" that the current state is wrong. A slow
 * write on a healthy disk, or a fast write on a degraded one, adds the time since the previous write. Other
 * writes reduce the evidence. It is measured in time, not in writes, because one stalled write delays as many
 * requests as hundreds of fast writes serve. So frequent stalls add up, and occasional ones do not. Time in
 * which the process was paused or busy does not make a write slow, because a new leader would inherit that
 * load.
 *
 * **Election timeouts** are extended on slow disks. For this the estimator keeps a slowly decaying maximum of
 * the time from issuing a write until its completion is reported, including event-loop lag.
 *
 * An election needs one sync on the candidate and then one on the voters. If these syncs take too long, a
 * rival times out before the candidate has won, and the election may repeat forever. So the timeout range
 * [min, max) becomes [min + 2 P, max + 4 P), where P is the measured time minus one heartbeat interval:
 *
 *   sync time               P                  timeout with default settings
 *   up to one heartbeat     0                  300 to 600 ms
 *   450 ms                  400 ms             1,100 to 2,200 ms
 *   very long               capped at max      1,500 to 3,000 ms
 *   5 s, in a second term   4,950 ms           10,200 to 20,400 ms
 *
 * Without the cap, a disk that was stuck once would keep its node out of elections long after it has
 * recovered. But the capped timeout may be too short for very slow disks. So once a whole term has passed
 * without a leader, the cap rises to 5 s. The first write under a new leader lowers it again.
 *
 * The longer timeouts apply only while no leader is known, so they do not delay the detection of a failed
 * leader.
 */
export class DiskLatencyEstimator {
  readonly #toleratedMs: Millis;
  readonly #maxPeakMs: Millis;
  #peakMs: Millis = 0;
  #observedAt: Millis = 0;
  /**
   * How long a write or commit may take before it counts as stalled, provided that a quorum has fast disks.
   */
  readonly stallTimeoutMs: Millis;
  #averageMs: Millis = 0;
  #lastWriteAt: Millis = -Infinity;
  /** How long the process was paused during the oldest pending write. */
  #pausedMs: Millis = 0;
  #isDegraded = false;
  /** The evidence, in milliseconds, that `#isDegraded` is wrong and should be flipped. */
  #evidenceMs: Millis = 0;
  #wasLastWriteSlow = false;
  /** The write latency of a quorum, as last computed by a leader; Infinity until then. */
  quorumLatencyMs: Millis = Infinity;

  constructor({ heartbeatMs, maxElectionTimeoutMs }: RaftOptions) {
    this.stallTimeoutMs = STALL_ELECTION_TIMEOUTS * maxElectionTimeoutMs;
    this.#toleratedMs = heartbeatMs;
    this.#maxPeakMs = heartbeatMs + maxElectionTimeoutMs;
  }

  get isDegraded(): boolean {
    return this.#isDegraded;
  }

  /**
   * Whether the disk is degraded and shows no sign of recovery: there is little evidence of fast writes, and
   * the average latency is still slow compared with the current latency of a quorum.
   */
  get remainsDegraded(): boolean {
    return this.#isDegraded && this.#evidenceMs < SUSTAINED_MS / 4 && this.#isSlow(this.#averageMs);
  }

  /** Returns the time-weighted average latency, or the age of the pending write if that is higher. */
  writeLatencyMs(pendingSince: Millis | null, now: Millis): Millis {
    const pendingMs = now - (pendingSince ?? now);
    return Math.floor(Math.min(Math.max(this.#averageMs, pendingMs), MAX_WRITE_LATENCY_MS));
  }

  /** Whether a write of this duration is much slower than on a quorum. */
  #isSlow(latencyMs: Millis): boolean {
    return latencyMs > Math.max(SLOW_FACTOR * this.quorumLatencyMs, SLOW_HEARTBEATS * this.#toleratedMs);
  }

  /** Whether an idle node should write anyway, to find out if its disk is still slow. */
  needsProbe(now: Millis): boolean {
    return (this.#isDegraded || this.#wasLastWriteSlow) && now - this.#lastWriteAt >= PROBE_INTERVAL_MS;
  }

  /** Records a pause of the process, so that it does not count toward the duration of the pending write. */
  excludePause(pausedMs: Millis): void {
    this.#pausedMs += pausedMs;
  }

  /**
   * Records a write that has just completed. Updates the average latency and whether the disk is degraded.
   */
  recordWrite(issuedAt: Millis, now: Millis): void {
    const elapsedMs = now - this.#lastWriteAt;
    const weight = Math.min(0.5, elapsedMs / AVERAGE_WINDOW_MS);
    this.#averageMs += weight * (Math.min(now - issuedAt, MAX_WRITE_LATENCY_MS) - this.#averageMs);
    this.#lastWriteAt = now;
    const diskMs = now - issuedAt - this.#pausedMs;
    this.#pausedMs = 0;
    const isSlow = this.#isSlow(diskMs);
    this.#wasLastWriteSlow = isSlow;
    if (isSlow === this.#isDegraded) {
      const rate = isSlow ? CANCEL_WHILE_DEGRADED : CANCEL_WHILE_HEALTHY;
      this.#evidenceMs = Math.max(0, this.#evidenceMs - rate * elapsedMs);
      return;
    }
    this.#evidenceMs += Math.min(elapsedMs, SUSTAINED_MS / 4);
    const hasStalled = isSlow && diskMs >= this.stallTimeoutMs;
    if (hasStalled || this.#evidenceMs >= SUSTAINED_MS) {
      this.#isDegraded = isSlow;
      this.#evidenceMs = 0;
    }
  }

  /**
   * Returns by how many whole milliseconds the measured disk delay exceeds one heartbeat interval; 0 for a
   * fast disk.
   */
  excessLatencyMs(now: Millis): Millis {
    return Math.max(0, Math.floor(this.#decayedPeakMs(now) - this.#toleratedMs));
  }

  /**
   * Records a write's duration for the election timeouts. `round` is `retry` if a whole term has passed
   * without a leader, which raises the cap on the recorded duration.
   */
  recordPeak(tookMs: Millis, round: 'first' | 'retry', now: Millis): void {
    const capMs = Math.max(this.#maxPeakMs, round === 'retry' ? MAX_WRITE_LATENCY_MS : 0);
    this.#peakMs = Math.min(Math.max(tookMs, this.#decayedPeakMs(now)), capMs);
    this.#observedAt = now;
  }

  #decayedPeakMs(now: Millis): Millis {
    return this.#peakMs - DECAY_PER_MS * (now - this.#observedAt);
  }
}

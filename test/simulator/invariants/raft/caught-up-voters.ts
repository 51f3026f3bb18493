/**
 * Invariant: a learner becomes a voter only after it has caught up (dissertation §4.2.1). It must have stored
 * every entry that the leader knew to be committed two seconds earlier. The leader itself allows a lag of
 * only about half a second. This check is more lenient, because the leader's clock may be slow.
 *
 * The rule protects availability, not data. A majority that includes a lagging new voter cannot commit
 * anything until that voter has received the rest of the log.
 *
 *   n1 leads, its commit index has been 9 for two seconds, and it promotes the learner n4
 *   n4 has stored 9 entries      allowed
 *   n4 has stored 4 entries      <- broken
 */
import type { LogIndex, LogWrite, MemberId, RaftStatus } from '../../../../src/raft/index.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';
import { PerNode } from '../model/per-node.ts';
import type { ShadowLogs } from '../model/shadow-logs.ts';

const LAG_MS = 2_000;
const SAMPLE_MS = 100;
/**
 * If two event-loop iterations of a node are further apart than this, the excess time counts as a process
 * pause. The check excludes pauses when it measures how far a learner lags, because a paused leader cannot
 * check its learners.
 */
const GAP_MS = 100;

interface CommitIndexSample {
  /**
   * When the sample was taken, measured in the leader's running time (`awakeMs`), which excludes process
   * pauses.
   */
  readonly atMs: number;
  readonly committed: LogIndex;
}

class NodeProgress {
  status: RaftStatus | null = null;
  turnedAtMs = 0;
  awakeMs = 0;
  /** Samples of the leader's commit index, oldest first. Only one sample older than `LAG_MS` is kept. */
  readonly samples: CommitIndexSample[] = [];
  /**
   * The highest index that was ever on this node's disk. It stays the same if the disk later loses data,
   * because the leader cannot know of that loss.
   */
  stored: LogIndex = 0;
}

export class CaughtUpVoters implements Invariant {
  readonly name = 'a new voter has caught up';
  readonly eventTypes = ['started', 'durable', 'turned', 'persist'] as const;
  readonly #shadows: ShadowLogs;
  readonly #progress = new PerNode(() => new NodeProgress());

  constructor(shadows: ShadowLogs) {
    this.#shadows = shadows;
  }

  observe(observation: Observation, nowMs: number): void {
    const { node } = observation;
    const known = this.#progress.of(node);
    if (observation.type === 'turned') this.#sampleCommitIndex(known, observation.status, nowMs);
    else if (observation.type === 'persist') this.#checkPromotions(node, observation.write, nowMs);
    else known.stored = Math.max(known.stored, this.#shadows.of(node).disk.log.lastIndex);
  }

  #sampleCommitIndex(known: NodeProgress, status: RaftStatus, nowMs: number): void {
    const { samples } = known;
    known.awakeMs += Math.min(nowMs - known.turnedAtMs, GAP_MS);
    known.turnedAtMs = nowMs;
    known.status = status;
    if (status.role !== 'leader') {
      samples.length = 0;
    } else if ((samples.at(-1)?.atMs ?? -Infinity) + SAMPLE_MS <= known.awakeMs) {
      samples.push({ atMs: known.awakeMs, committed: status.commitIndex });
    }
    while ((samples[1]?.atMs ?? Infinity) <= known.awakeMs - LAG_MS) samples.shift();
  }

  #checkPromotions(leader: MemberId, { append }: LogWrite, nowMs: number): void {
    const { status, samples, awakeMs } = this.#progress.of(leader);
    const [before] = samples;
    if (status === null || before === undefined || before.atMs > awakeMs - LAG_MS) return;
    for (const entry of append) {
      if (entry.kind !== 'membership' || entry.term !== status.term) continue;
      const { voters } = entry.membership;
      const early = status.membership.learners.find(
        (id) => voters.includes(id) && this.#progress.of(id).stored < before.committed,
      );
      if (early === undefined) continue;
      throw new InvariantViolation(
        this.name,
        leader,
        nowMs,
        `it makes ${early} a voter, which has stored ${this.#progress.of(early).stored} entries; ` +
          `${before.committed} were committed two seconds before`,
      );
    }
  }
}

/** Logs how far a follower has come while it catches up from the leader's log. */
import type { Millis } from '../../base/clock.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import type { Raft } from '../../raft/raft.ts';
import type { Logger } from '../host/logger.ts';
import { PROGRESS_INTERVAL_MS } from './start-progress.ts';

export class CatchUpProgress {
  readonly #raft: Pick<Raft, 'status'>;
  readonly #log: Pick<Logger, 'info'>;
  /** The leader's commit index at the last check. A follower that has not applied it by the next is behind. */
  #targetIndex: LogIndex = 0;
  #nextCheckAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(raft: Pick<Raft, 'status'>, log: Pick<Logger, 'info'>) {
    this.#raft = raft;
    this.#log = log;
  }

  logIfBehind(now: Millis): void {
    if (now < this.#nextCheckAt) return;
    this.#nextCheckAt = now + PROGRESS_INTERVAL_MS;
    const { role, leader, lastApplied, leaderCommit } = this.#raft.status();
    if (role === 'leader' || leader === null || leaderCommit === null) return;
    if (lastApplied < this.#targetIndex) {
      this.#log.info({}, `catching up: entry ${lastApplied} of ${leaderCommit}`);
    }
    this.#targetIndex = leaderCommit;
  }
}

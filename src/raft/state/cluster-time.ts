/**
 * Carries cluster time from one leader to the next without a write to disk. The caller counts the time while this node
 * leads (server/leader/cluster-clock.ts). Every append carries the leader's newest reading, followers keep it in
 * memory, and voters pass theirs to the candidate. No decision of Raft depends on it.
 *
 * A lease must not end early. So for every entry in its log, a leader's clock must keep this bound:
 *
 *   clock − timestamp of the entry  ≤  real time since the entry got its timestamp
 *
 * A new leader therefore uses a reading only if it is from the term of its own last entry. Its log is then a prefix of
 * the log of that term's leader (Log Matching, Raft §5.3). Entries from before the reading keep the bound by induction,
 * and entries from after it have a timestamp that is at least the reading. A reading of any other term may come from a
 * clock that never saw the newest entries:
 *
 *   real time   term 1, cut off   term 2
 *   0           5,000
 *   400         5,400             elected, continues from 5,000, and grants a lease
 *   600         5,600             fails at 5,200. Continuing from 5,600 would end the lease 400 ms early
 */
import type { Millis, Term } from '../contract/types.ts';
import type { RaftState } from './raft-state.ts';

/** Returns the highest known reading from the term of the last entry; 0, where cluster time begins, if there is none. */
export function knownClusterTimeMs({ clusterTime, log }: RaftState): Millis {
  return clusterTime?.term === log.lastTerm ? clusterTime.ms : 0;
}

/** Keeps a reading of the leader of `term`, if this node could continue from it and knows no higher one. */
export function recordClusterTime(core: RaftState, term: Term, ms: Millis): void {
  const known = core.clusterTime;
  if (ms > (known?.term === term ? known.ms : 0) && term === core.log.lastTerm)
    core.clusterTime = { term, ms };
}

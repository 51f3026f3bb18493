/**
 * Carries cluster time from one leader to the next without a write to disk. The caller counts the time while this node
 * leads (server/loop/leader/cluster-clock.ts). Every append carries the leader's newest reading, followers keep it in
 * memory, and voters pass theirs to the candidate. No decision of Raft depends on it.
 *
 * A lease must not end early. So for every entry in its log, a leader's clock must keep this bound:
 *
 *   clock − timestamp of the entry  ≤  real time since the entry got its timestamp
 *
 * A new leader therefore uses a reading only if its log has an entry of the reading's term, and only no-ops of later
 * terms, which have no timestamp. All its entries with a timestamp are then in the log of that term's leader (Log
 * Matching, Raft §5.3). Entries from before the reading keep the bound by induction, and entries from after it have a
 * timestamp that is at least the reading. Any other reading may come from a clock that never saw the newest entries:
 *
 *   real time   term 1, partitioned   term 2
 *   0           5,000
 *   400         5,400             elected, continues from 5,000, and grants a lease
 *   600         5,600             fails at 5,200. Continuing from 5,600 would end the lease 400 ms early
 */
import type { Millis } from '../../base/clock.ts';
import type { Term } from '../contract/types.ts';
import type { RaftLog } from '../log/log.ts';
import type { RaftState } from './raft-state.ts';

type ClusterTimeState = Pick<RaftState, 'clusterTime' | 'log'>;

/** Returns the known reading if this node could continue from it; otherwise 0, where cluster time begins. */
export function knownClusterTimeMs({ clusterTime, log }: ClusterTimeState): Millis {
  return clusterTime !== null && canContinueFrom(log, clusterTime.term) ? clusterTime.ms : 0;
}

/**
 * Keeps a reading of the leader of `term`, if this node could continue from it and knows no higher one. Of two equal
 * readings it keeps that of the later term, which stays usable when that term's leader writes.
 */
export function recordClusterTime(core: ClusterTimeState, term: Term, ms: Millis): void {
  if (ms === 0 || !canContinueFrom(core.log, term)) return;
  const knownMs = knownClusterTimeMs(core);
  if (ms > knownMs || (ms === knownMs && term > (core.clusterTime?.term ?? 0)))
    core.clusterTime = { term, ms };
}

/** Whether the log has an entry of `term`, and of each later term at most the first entry, which is its no-op. */
function canContinueFrom(log: RaftLog, term: Term): boolean {
  let index = log.lastIndex;
  let entryTerm = log.lastTerm;
  while (entryTerm > term) {
    index -= 1;
    const previousTerm = log.termAt(index);
    if (previousTerm === null || previousTerm === entryTerm) return false;
    entryTerm = previousTerm;
  }
  return entryTerm === term;
}

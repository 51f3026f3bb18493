/**
 * Passes cluster time from one leader to the next without a write to disk. Cluster time is the clock by which
 * leases expire, and the leader stamps each command entry with it. No decision of Raft depends on it.
 *
 * The caller advances the clock while this node leads (server/loop/leader/cluster-clock.ts). A "reading" is a
 * value of that clock, together with the leader's term. Every append carries the leader's newest reading,
 * followers keep it in memory, and voters send theirs to the candidate.
 *
 * A lease must not expire early. So a leader's clock must satisfy this bound for every entry in its log:
 *
 *   clock − timestamp of the entry  ≤  real time since the entry got its timestamp
 *
 * A reading can break the bound if it comes from a leader that never saw the newest entries:
 *
 *   real time   leader of term 1, partitioned   leader of term 2
 *   0           5,000
 *   400         5,400                           is elected, continues from 5,000, and grants a lease
 *   600         5,600                           fails at 5,200
 *
 * If the next leader continued from 5,600, the lease would expire 400 ms early. So a new leader uses a
 * reading only if its log has an entry of the reading's term, and nothing from later terms except no-ops,
 * which have no timestamp. Every timestamped entry in its log is then also in the log of the leader that took
 * the reading (Log Matching, Raft §5.3). For entries stamped before the reading, that leader kept the bound,
 * by induction. Entries stamped afterward have a timestamp of at least the reading.
 */
import type { Millis } from '../../base/clock.ts';
import type { Term } from '../contract/types.ts';
import type { RaftLog } from '../log/log.ts';
import type { RaftState } from './raft-state.ts';

type ClusterTimeState = Pick<RaftState, 'clusterTime' | 'log'>;

/**
 * Returns the stored reading if this node could continue from it as the leader. Otherwise returns 0, the
 * initial cluster time.
 */
export function knownClusterTimeMs({ clusterTime, log }: ClusterTimeState): Millis {
  return clusterTime !== null && canContinueFrom(log, clusterTime.term) ? clusterTime.ms : 0;
}

/**
 * Stores a reading from the leader of `term`, if this node could continue from it and knows no higher one. Of
 * two equal readings it keeps the one from the later term, because the other becomes unusable as soon as the
 * log has a command of that term.
 */
export function recordClusterTime(core: ClusterTimeState, term: Term, ms: Millis): void {
  if (ms === 0 || !canContinueFrom(core.log, term)) return;
  const knownMs = knownClusterTimeMs(core);
  if (ms > knownMs || (ms === knownMs && term > (core.clusterTime?.term ?? 0))) {
    core.clusterTime = { term, ms };
  }
}

/**
 * Whether the log has an entry of `term`, and no entries of later terms except their no-ops. A term's first
 * entry is its no-op, so it is enough to check that each later term has only one entry.
 */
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

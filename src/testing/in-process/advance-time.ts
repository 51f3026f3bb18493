/**
 * Advances TTLs and job delays. The leader reports the time as a pause in its next entry, and the state machine
 * counts it like any outage (kv/tables/deadline-clocks.ts).
 */
import type { Millis } from '../../base/clock.ts';
import type { NodeRuntime } from '../../server/node/node-runtime.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { LocalMember } from './member.ts';

export const MAX_ADVANCE_MS: Millis = 10 * 366 * 86_400_000;

const GOAL = 'advanced the time';

export async function advanceTime(
  cluster: Cluster<LocalMember>,
  members: readonly LocalMember[],
  ms: Millis,
): Promise<void> {
  // The goal is a total in the replicated state, so a failover can neither lose nor repeat the step.
  let goalMs = 0;
  await cluster.waitForLeader(GOAL, ({ runtime }) => {
    goalMs = (runtime?.machine.clocks.outageMs ?? 0) + Math.ceil(ms);
    return runtime !== null;
  });
  for (const member of members) member.extraPauseMs = pauseUpTo(goalMs, member);
  try {
    let doneIndex = Infinity;
    await cluster.waitForLeader(GOAL, ({ runtime }, majority) => {
      if (doneIndex === Infinity && runtime !== null && hasReached(goalMs, runtime)) {
        doneIndex = runtime.machine.appliedIndex;
      }
      return majority.every((member) => (member.runtime?.machine.appliedIndex ?? 0) >= doneIndex);
    });
  } finally {
    for (const member of members) member.extraPauseMs = () => 0;
  }
}

/** Without keys that expire, there is nothing to advance, and the leader appends no entry. */
function hasReached(goalMs: Millis, { machine }: NodeRuntime): boolean {
  if (machine.isUnfinished) return false;
  if (machine.expiringKeyCount === 0) return true;
  return machine.clocks.outageMs >= goalMs && machine.earliestKeyDeadlineMs > machine.clusterTimeMs;
}

/** Returns a hook that offers the missing time, except while an entry that may contain it is not applied yet. */
function pauseUpTo(goalMs: Millis, member: LocalMember): () => Millis {
  /** The position of the entry that follows the latest offer. */
  let offered = { term: 0, index: 0 };
  return () => {
    if (member.runtime === null) return 0;
    const { raft, loop, machine } = member.runtime;
    const { term, index } = loop.applier.applied;
    const hasInheritedEntries = term !== loop.view.term;
    const isInFlight = offered.term === term && index < offered.index && offered.index <= raft.lastIndex;
    if (hasInheritedEntries || isInFlight) return 0;
    offered = { term, index: raft.lastIndex + 1 };
    return Math.max(0, goalMs - machine.clocks.outageMs);
  };
}

/** The checks at the end of a run. They examine the clients' answers, the committed log, and every node's state. */
import type { Entry } from '../../../raft/contract/entry.ts';
import { decodeEnvelope } from '../../../wire/log/envelope.ts';
import { LawBroken } from '../../laws/model/law.ts';
import { checkLeaseTimes } from '../../laws/service/lease-times.ts';
import type { LeaseTimes, TimedEntry } from '../../laws/service/lease-times.ts';
import { checkReplicas, refusedForRoom } from '../../laws/service/replicas.ts';
import type { Replica } from '../../laws/service/replicas.ts';
import { checkWatches } from '../../laws/service/watches.ts';
import type { WatchStory } from '../../laws/service/watches.ts';
import { judge } from '../../linearizability/index.ts';
import type { History } from '../../linearizability/index.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { behindMs } from '../plan/clock-grace.ts';
import type { Plan } from '../plan/plan.ts';

/** An entry of the log with the time at which it was first applied. */
export interface Committed {
  readonly entry: Entry;
  readonly atMs: number;
}

export interface Story {
  readonly history: History;
  /** All committed entries, from index 1 on. */
  readonly committed: readonly Committed[];
  readonly nodes: readonly SimulatedNode[];
  /** The periods without faults and without after-effects of earlier faults. */
  readonly calm: readonly Calm[];
  readonly watchers: readonly WatchStory[];
  /** False if the cluster has not recovered from its faults, so that watchers may still lack changes. */
  readonly hasRecovered: boolean;
}

/** A watcher must have received every change that was committed at least this long before the end of the run. */
const TOLD_WITHIN_MS = 3_000;

export interface Calm {
  readonly fromMs: number;
  readonly untilMs: number;
}

/**
 * Runs the final checks: linearizability, replicas, watches, lease expiry. Returns lease statistics. @throws LawBroken
 */
export function judgeRun(
  plan: Plan,
  { history, committed, nodes, calm, watchers, hasRecovered }: Story,
  nowMs: number,
): LeaseTimes {
  const log = committed.flatMap(({ entry, atMs }): TimedEntry[] => {
    if (entry.kind !== 'command') return [];
    const { index, term } = entry;
    return [{ index, term, atMs, ...decodeEnvelope(entry.data) }];
  });
  const { sessionLimits } = plan;
  const { verdict, report } = judge(history, log, {
    sessionsMax: sessionLimits.sessionsMax,
    hadNoRoom: refusedForRoom(log, sessionLimits),
  });
  if (verdict !== 'legal') throw new LawBroken(`linearizability (${verdict})`, null, nowMs, report);
  const replicas = nodes.flatMap(({ id, running }): Replica[] => {
    const machine = running?.core?.machine;
    return machine === undefined ? [] : [{ node: id, machine }];
  });
  checkReplicas(log, replicas, nowMs, { sessionLimits });
  checkWatches(log, watchers, { nowMs, dueMs: hasRecovered ? nowMs - TOLD_WITHIN_MS : 0, sessionLimits });
  return checkLeaseTimes(
    log,
    (fromMs, toMs) => calm.reduce((sum, each) => sum + overlapMs(each, fromMs, toMs), 0),
    (fromMs, toMs) => behindMs(plan, fromMs, toMs),
  );
}

function overlapMs(calm: Calm, fromMs: number, toMs: number): number {
  return Math.max(0, Math.min(toMs, calm.untilMs) - Math.max(fromMs, calm.fromMs));
}

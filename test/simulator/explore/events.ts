import type { MemberId } from '../../../src/raft/index.ts';
import { describeMessage } from '../../../src/raft/index.ts';
import { isVoter } from '../../../src/raft/members/quorum.ts';
import { EVENT_BUDGETS, type EventBudget } from './bounds.ts';
import type { ExploredClusterEvent, ExploredNodeEvent, GlobalState, NodeState } from './states.ts';
import type { Topology } from './topology.ts';
import type { TransitionTable } from './transition-table.ts';

/**
 * A node's transition table is keyed by a number for each event. A message delivery uses the message's id,
 * which is never negative. So the events that are not deliveries use the negative keys below.
 */
const PERSIST = -1;
const CAMPAIGN = -2;
const HEARTBEAT = -3;
const PROPOSE = -10;
const CRASH = -100;
const RECONFIGURE = -200;
const READ = -300;
const TRANSFER = -400;
const REJECTED = -1_000;

/**
 * Returns all events that can happen next. Message loss needs no event: a lost message is simply never
 * delivered.
 */
export function enabledEvents(
  state: GlobalState,
  table: TransitionTable,
  topology: Topology,
): ExploredClusterEvent[] {
  const events: ExploredClusterEvent[] = [];
  state.nodes.forEach((_, at) => addLocalEvents(events, state, at, topology));
  for (const number of state.inFlight) {
    const message = table.message(number);
    const at = state.nodes.findIndex(({ id }) => id === message.to);
    const what = { type: 'message', message } as const;
    events.push({ at, what, key: number, costs: null, takes: number });
    if (remainingBudget(state, 'repeats') > 0) {
      events.push({ at, what, key: number, costs: 'repeats', takes: null });
    }
  }
  return events;
}

function addLocalEvents(
  events: ExploredClusterEvent[],
  state: GlobalState,
  at: number,
  topology: Topology,
): void {
  const node = state.nodes[at];
  if (node === undefined) return;
  const add = (key: number, what: ExploredNodeEvent, costs: EventBudget | null): void => {
    if (costs === null || remainingBudget(state, costs) > 0) {
      events.push({ at, key, what, costs, takes: null });
    }
  };
  if (node.openWrites > 0) add(PERSIST, { type: 'persist' }, null);
  for (let kept = 0; kept <= node.openWrites; kept += 1) {
    add(CRASH - kept, { type: 'crash', kept }, 'crashes');
  }
  if (node.leads) {
    const value = remainingBudget(state, 'proposals');
    add(PROPOSE - value, { type: 'propose', value }, 'proposals');
    add(HEARTBEAT, { type: 'heartbeat' }, 'heartbeats');
    const minIndex = state.memory.committed.length;
    add(READ - minIndex, { type: 'read', minIndex }, 'reads');
    for (const [position, voters] of topology.targets.entries()) {
      add(RECONFIGURE - position, { type: 'reconfigure', voters }, 'reconfigurations');
    }
    for (const [position, to] of topology.ids.entries()) {
      if (to !== node.id) add(TRANSFER - position, { type: 'transfer', to }, 'transfers');
    }
    return;
  }
  if (!topology.candidates.includes(node.id)) return;
  add(CAMPAIGN, { type: 'campaign' }, 'campaigns');
  state.nodes.forEach((rejecter, position) => {
    if (!wouldRejectStaleLog(rejecter, node) || !topology.connects(node.id, rejecter.id)) return;
    const { id: by, last: ahead } = rejecter;
    add(
      REJECTED - (ahead.index * 100 + ahead.term) * 10 - position,
      { type: 'rejected', by, ahead },
      'catchUps',
    );
  });
}

function remainingBudget(state: GlobalState, budget: EventBudget): number {
  return state.left[EVENT_BUDGETS.indexOf(budget)] ?? 0;
}

function wouldRejectStaleLog(rejecter: NodeState, node: NodeState): boolean {
  if (rejecter.leads || rejecter.id === node.id || rejecter.term !== node.term) return false;
  if (!isVoter(node.membership, rejecter.id)) return false;
  const theirs = rejecter.last;
  const ours = node.last;
  return theirs.term === ours.term ? theirs.index > ours.index : theirs.term > ours.term;
}

export function describeEvent(id: MemberId, { what, takes }: ExploredClusterEvent): string {
  switch (what.type) {
    case 'message':
      return `${describeMessage(what.message)}${takes === null ? ' (a copy stays in the network)' : ''}`;
    case 'crash':
      return `${id} crashes with ${what.kept} of its open writes on disk, and starts again`;
    case 'rejected':
      return `${id} fails two pre-votes and learns from ${what.by} that its log is behind`;
    case 'propose':
      return `${id} receives a proposal for entry ${what.value}`;
    case 'read':
      return `${id} starts a read, which must see index ${what.minIndex}`;
    case 'reconfigure':
      return `${id} is asked to change the voters to ${what.voters.join(', ')}`;
    case 'transfer':
      return `${id} is asked to transfer leadership to ${what.to}`;
    case 'persist':
      return `${id} completes its oldest open write to disk`;
    case 'campaign':
      return `${id} campaigns`;
    case 'heartbeat':
      return `${id} sends the next heartbeat`;
  }
}

/** Faults that strike when a certain event occurs, usually a disk write. Each returns a function that cancels it. */
import { membersOf } from '../../../raft/members/quorum.ts';
import type { MemberWish } from '../../../server/cluster/changes.ts';
import type { DurableStep } from '../../disk/index.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import type { Harm } from '../plan/faults.ts';
import type { FaultTargets } from './fault-targets.ts';

type Of<K extends Harm['kind']> = Extract<Harm, { kind: K }>;
type Unwatch = () => void;

/** Calls `act` when the node's disk has reported `steps` more stages of durable operations (see `DurableStep`). */
export function atStep(node: SimulatedNode, steps: number, act: () => void): Unwatch {
  let left = steps;
  return watch(node, () => {
    left -= 1;
    if (left === 0) act();
  });
}

/** Crashes the node `steps` disk stages after each log truncation begins, then calls `died`, which must restart it. */
export function crashInTruncation(
  node: SimulatedNode,
  { death, steps }: Of<'crash in truncation'>,
  died: () => void,
): Unwatch {
  let left: number | null = null;
  return watch(node, ({ isCut, moment }) => {
    if (isCut && moment === 'begins') left = steps;
    else if (left !== null) left -= 1;
    if (left !== 0) return;
    left = null;
    node.crash(death);
    died();
  });
}

/** Repeatedly crashes or stops a snapshot's sender or receiver, whenever the receiver has written `chunks` chunks. */
export function breakTransfers(
  { end, how, chunks, downMs }: Of<'broken transfer'>,
  { kernel, nodes, revive }: Pick<FaultTargets, 'kernel' | 'nodes' | 'revive'>,
): readonly Unwatch[] {
  const reviveLater = (node: SimulatedNode): void => {
    kernel.schedule(downMs, () => {
      if (node.isStopping) reviveLater(node);
      else revive(node);
    });
  };
  return nodes.map((receiver) => {
    let left = chunks;
    return watch(receiver, ({ isOfSnapshot, moment }) => {
      if (!isOfSnapshot || moment !== 'lands' || !receiver.isBehind) return;
      left -= 1;
      if (left > 0) return;
      left = chunks;
      const node = end === 'receiver' ? receiver : nodes.find((each) => each.isLeader && each !== receiver);
      if (node === undefined) return;
      if (how === 'stop') node.stop();
      else node.crash(how);
      reviveLater(node);
    });
  });
}

export function damageAtMoment(
  node: SimulatedNode,
  moment: Of<'damage'>['moment'],
  destroy: () => void,
): Unwatch {
  return watch(node, (step) => {
    if (step.operation !== 'overwrite') return;
    // Overwrites are taken as writes of the watermark file. Just before such a write, the newest acknowledged entries
    // are not covered by the watermark yet.
    const isUnrecorded = step.moment === 'begins' && node.disk.endsInUnrecordedEntries;
    const isPromise = step.moment === 'lands' && node.disk.endsInPromise;
    if (moment === 'after a promise' ? isPromise : isUnrecorded) destroy();
  });
}

const ASK_EVERY_MS = 100;
/** Voters are removed only down to this number, because a single node has no peer to recover lost data from. */
const VOTERS_LEAST = 2;

/**
 * Removes the node from the cluster if it is a member, and adds it otherwise. The request is sent to the current leader
 * again and again until the returned function is called.
 */
export function changeMembers(
  node: SimulatedNode,
  { kernel, nodes }: Pick<FaultTargets, 'kernel' | 'nodes'>,
): Unwatch {
  let isOver = false;
  let wish: MemberWish | null = null;
  const ask = (): void => {
    if (isOver) return;
    kernel.schedule(ASK_EVERY_MS, ask);
    const leader = nodes.find((each) => each.isLeader && !each.isAsleep);
    const membership = leader?.running?.core?.raft.status().membership;
    if (leader === undefined || membership === undefined) return;
    wish ??= { type: membersOf(membership).includes(node.member) ? 'remove' : 'add', id: node.id };
    if (wish.type === 'add' || membership.voters.length > VOTERS_LEAST) leader.changeMembers(wish);
  };
  ask();
  return () => {
    isOver = true;
  };
}

function watch(node: SimulatedNode, heed: (step: DurableStep) => void): Unwatch {
  node.watchers.add(heed);
  return () => node.watchers.delete(heed);
}

/**
 * Faults that are triggered by an event, usually a disk write, rather than at a fixed time. Each function here sets up
 * one fault and returns one or more functions that cancel it.
 */
import { membersOf } from '../../../raft/members/quorum.ts';
import type { MemberWish } from '../../../server/cluster/changes.ts';
import type { DurableStep } from '../../disk/index.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import type { Harm } from '../plan/faults.ts';
import type { FaultTargets } from './fault-targets.ts';

type Of<K extends Harm['kind']> = Extract<Harm, { kind: K }>;
type Unwatch = () => void;

/**
 * Calls `act` after `steps` more disk steps of the node. A disk step is one stage of a durable disk operation, such as
 * the start or the completion of a write (see `DurableStep`).
 */
export function atStep(node: SimulatedNode, steps: number, act: () => void): Unwatch {
  let left = steps;
  return watch(node, () => {
    left -= 1;
    if (left === 0) act();
  });
}

/**
 * Crashes the node during each log truncation, `steps` disk steps after the truncation begins. A disk step is one stage
 * of a disk operation (see `DurableStep`). Then calls `died`, which must restart the node.
 */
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

/**
 * Interrupts snapshot transfers: each time a receiver has written `chunks` more chunks, crashes or stops the sender or
 * the receiver, and restarts it after `downMs`.
 */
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
    // Assume that every 'overwrite' updates the watermark file, which counts the log's durable write batches. At the
    // step 'begins', the file does not count the newest batch yet. At the step 'lands', the update is on disk and the
    // file counts that batch.
    const isUnrecorded = step.moment === 'begins' && node.disk.endsInUnrecordedEntries;
    const isPromise = step.moment === 'lands' && node.disk.endsInPromise;
    if (moment === 'after a promise' ? isPromise : isUnrecorded) destroy();
  });
}

const ASK_EVERY_MS = 100;
/**
 * The simulator never shrinks the cluster below this many voters, because a single node has no peer from which it could
 * recover lost data.
 */
const VOTERS_LEAST = 2;

/**
 * Removes the node from the cluster if it is a member, and adds it otherwise; `only` restricts that to adding. The
 * request is sent to the current leader again and again until the returned function is called.
 */
export function changeMembers(
  node: SimulatedNode,
  { kernel, nodes, damaged }: Pick<FaultTargets, 'kernel' | 'nodes' | 'damaged'>,
  only?: 'add',
): Unwatch {
  let isOver = false;
  let wish: MemberWish | null = only === undefined ? null : { type: only, id: node.id };
  const ask = (): void => {
    if (isOver) return;
    kernel.schedule(ASK_EVERY_MS, ask);
    const leader = nodes.find((each) => each.isLeader && !each.isAsleep);
    const membership = leader?.running?.core?.raft.status().membership;
    if (leader === undefined || membership === undefined) return;
    wish ??= { type: membersOf(membership).includes(node.member) ? 'remove' : 'add', id: node.id };
    const isRemovable = membership.voters.length > VOTERS_LEAST && damaged.mayRemove(node);
    if (wish.type === 'add' || isRemovable) leader.changeMembers(wish);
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

/**
 * Faults that are triggered by an event, usually a disk write, rather than at a fixed time. Each function
 * here sets up one fault and returns one or more functions that cancel it.
 */

import type { Membership, Placement } from '../../../../src/raft/contract/membership.ts';
import { membersOf } from '../../../../src/raft/members/quorum.ts';
import { isChangeApplied } from '../../../../src/server/cluster/members/member-change-plans.ts';
import type { MemberChange } from '../../../../src/wire/messages/member-change.ts';
import { formatEndpoint } from '../../../../src/wire/names/endpoints.ts';
import { awaitsPromotion, findUnclaimedRegistration } from '../../../../src/wire/names/registrations.ts';
import type { DiskWriteStage } from '../../disk/index.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { type FaultSpec, SPARE_NODE_COUNT } from '../plan/faults.ts';
import type { FaultTargets } from './fault-targets.ts';

type FaultSpecOfKind<K extends FaultSpec['kind']> = Extract<FaultSpec, { kind: K }>;
type RemoveTrigger = () => void;

/**
 * Calls `act` after `steps` more disk steps of the node. A disk step is one stage of a durable disk
 * operation, such as the start or the completion of a write (see `DiskWriteStage`).
 */
export function afterDiskSteps(node: SimulatedNode, steps: number, act: () => void): RemoveTrigger {
  let left = steps;
  return onDiskStep(node, () => {
    left -= 1;
    if (left === 0) act();
  });
}

/**
 * Crashes the node during each log truncation, `steps` disk steps after the truncation begins. A disk step is
 * one stage of a disk operation (see `DiskWriteStage`). Then calls `died`, which must restart the node.
 */
export function crashInTruncation(
  node: SimulatedNode,
  { crashKind, steps }: FaultSpecOfKind<'crash in truncation'>,
  died: () => void,
): RemoveTrigger {
  let left: number | null = null;
  return onDiskStep(node, ({ isTruncation, moment }) => {
    if (isTruncation && moment === 'begins') left = steps;
    else if (left !== null) left -= 1;
    if (left !== 0) return;
    left = null;
    node.crash(crashKind);
    died();
  });
}

/**
 * Interrupts snapshot transfers: each time a receiver has written `chunks` more chunks, crashes or stops the
 * sender or the receiver, and restarts it after `downMs`.
 */
export function interruptSnapshotTransfers(
  { end, how, chunks, downMs }: FaultSpecOfKind<'broken transfer'>,
  { kernel, nodes, restart }: Pick<FaultTargets, 'kernel' | 'nodes' | 'restart'>,
): readonly RemoveTrigger[] {
  const restartLater = (node: SimulatedNode): void => {
    kernel.schedule(downMs, () => {
      if (node.isStopping) restartLater(node);
      else restart(node);
    });
  };
  return nodes.map((receiver) => {
    let left = chunks;
    return onDiskStep(receiver, ({ isSnapshotFile, moment }) => {
      if (!isSnapshotFile || moment !== 'completes' || !receiver.needsSnapshot) return;
      left -= 1;
      if (left > 0) return;
      left = chunks;
      const node = end === 'receiver' ? receiver : nodes.find((each) => each.isLeader && each !== receiver);
      if (node === undefined) return;
      if (how === 'stop') node.stop();
      else node.crash(how);
      restartLater(node);
    });
  });
}

export function onCorruptionTrigger(
  node: SimulatedNode,
  moment: FaultSpecOfKind<'corruption'>['moment'],
  destroy: () => void,
): RemoveTrigger {
  return onDiskStep(node, (step) => {
    if (step.operation !== 'overwrite') return;
    // Assume that every 'overwrite' updates the watermark file, which counts the log's durable write batches.
    // At the step 'begins', the file does not count the newest batch yet. At the step 'completes', the update
    // is on disk and the file counts that batch.
    const isUnrecorded = step.moment === 'begins' && node.disk.endsInUnrecordedEntries;
    const isPromise = step.moment === 'completes' && node.disk.endsInHardState;
    if (moment === 'after a vote' ? isPromise : isUnrecorded) destroy();
  });
}

const RETRY_MS = 100;
/**
 * The simulator never shrinks the cluster below this many voters, because a single node has no peer from
 * which it could recover lost data.
 */
const MIN_VOTERS = 2;

/**
 * Removes the node from the cluster if it is a member, and adds it otherwise; `only` restricts that to adding
 * a voter. A node that was added as a replica is then promoted. The request is sent to one node after
 * another, until the returned function is called.
 */
export function retryMemberChange(
  node: SimulatedNode,
  { kernel, nodes, corrupt }: Pick<FaultTargets, 'kernel' | 'nodes' | 'corrupt'>,
  only?: 'add',
): RemoveTrigger {
  let isOver = false;
  let change: MemberChange | null = null;
  // The start time serves as the random number, so the plan of a seed needs no further draw.
  const draw = Math.floor(kernel.now());
  let attempts = draw;
  const request = (): void => {
    if (isOver) return;
    kernel.schedule(RETRY_MS, request);
    const leader = nodes.find((each) => each.isLeader && !each.isPaused);
    const membership = leader?.running?.runtime?.raft.status().membership;
    if (leader === undefined || membership === undefined) return;
    change ??= chooseMemberChange(node, membership, { draw, onlyAdds: only === 'add' });
    attempts += 1;
    const asked = attempts % 2 === 0 ? leader : (nodes[Math.floor(attempts / 2) % nodes.length] ?? leader);
    const isRemovable = membership.voters.length > MIN_VOTERS && corrupt.mayRemove(node);
    if (change.type !== 'remove' && awaitsPromotion(membership, node.member)) {
      asked.changeMembers({ type: 'promote', id: node.id });
    } else if (!isChangeApplied(change, membership) && (change.type !== 'remove' || isRemovable)) {
      asked.changeMembers(change);
    }
  };
  request();
  return () => {
    isOver = true;
  };
}

/**
 * Kills a member, adds two other nodes, and removes its former peers one by one. Calls `done` when those have
 * given up their data, so that none of them can report the new members. Returns null, and does nothing, if the
 * cluster cannot spare the member or has no nodes to add.
 */
export function replacePeersOf(
  absent: SimulatedNode,
  targets: Pick<FaultTargets, 'kernel' | 'nodes' | 'corrupt' | 'members'>,
  done: () => void,
): RemoveTrigger | null {
  const { kernel, nodes, members } = targets;
  const former = members().filter((node) => node !== absent);
  const added = nodes.filter((node) => !members().includes(node)).slice(0, SPARE_NODE_COUNT);
  const isPossible = former.length >= MIN_VOTERS && added.length === SPARE_NODE_COUNT;
  if (!isPossible || !members().includes(absent)) return null;
  absent.crash('kill');
  let current: SimulatedNode | undefined;
  let stopChange: RemoveTrigger | undefined;
  let cancelPoll: RemoveTrigger | undefined;
  const poll = (): void => {
    const toAdd = added.find(({ running }) => running?.status().hasVote !== true);
    const next = toAdd ?? former.find((node) => members().includes(node));
    if (next !== current) {
      current = next;
      stopChange?.();
      stopChange = next && retryMemberChange(next, targets, toAdd === undefined ? undefined : 'add');
    }
    const isDone = next === undefined && !former.some(({ disk }) => disk.knowsItsCluster);
    cancelPoll = kernel.schedule(RETRY_MS, isDone ? done : poll);
  };
  poll();
  return () => {
    stopChange?.();
    cancelPoll?.();
  };
}

/**
 * A node is added by its name or by its address, and is removed by the number of its registration if it has
 * one.
 */
function chooseMemberChange(
  { id, member, settings }: SimulatedNode,
  membership: Membership,
  { draw, onlyAdds }: { readonly draw: number; readonly onlyAdds: boolean },
): MemberChange {
  const address = formatEndpoint(settings.peerListen);
  const registration =
    membership.registrations?.find(({ name }) => name === id) ??
    findUnclaimedRegistration(membership, address);
  if (!onlyAdds && (membersOf(membership).includes(member) || registration?.name === null)) {
    return { type: 'remove', id: registration?.number ?? id };
  }
  const isReplica = !onlyAdds && draw % 2 === 0;
  if (draw % 3 === 0) return { type: 'add', id, isReplica: isReplica && membership.placement === undefined };
  return { type: 'register', id: (draw + 1).toString(16), peerUrls: [`http://${address}`], isReplica };
}

/**
 * Asks the current leader for the placement again and again, until it has it or the returned function is
 * called.
 */
export function keepRequestingPlacement(
  spec: Extract<FaultSpec, { kind: 'other placement' }>,
  { kernel, nodes, members }: Pick<FaultTargets, 'kernel' | 'nodes' | 'members'>,
): RemoveTrigger {
  let isOver = false;
  const request = (): void => {
    if (isOver) return;
    kernel.schedule(RETRY_MS, request);
    const leader = nodes.find((each) => each.isLeader && !each.isPaused);
    const membership = leader?.running?.runtime?.raft.membership;
    const change = { type: 'place', placement: placementOf(spec, nodes, members()) } as const;
    isOver = membership !== undefined && isChangeApplied(change, membership);
    if (!isOver) leader?.changeMembers(change);
  };
  request();
  return () => {
    isOver = true;
  };
}

function placementOf(
  spec: Extract<FaultSpec, { kind: 'other placement' }>,
  nodes: readonly SimulatedNode[],
  members: readonly SimulatedNode[],
): Placement | null {
  const zones = [...new Set(nodes.flatMap(({ settings }) => settings.zone ?? []))];
  const voters = zones.flatMap((zone, at) => {
    const count = Math.min(
      spec.voters[at] ?? 0,
      members.filter(({ settings }) => settings.zone === zone).length,
    );
    return count === 0 ? [] : [{ zone, count }];
  });
  if (voters.length === 0) return null;
  const leaderZones = new Set(spec.leaderZones.flatMap((at) => voters[at % voters.length]?.zone ?? []));
  return { voters, leaderZones: [...leaderZones], replaceAfterMs: spec.replaceAfterMs };
}

function onDiskStep(node: SimulatedNode, listener: (step: DiskWriteStage) => void): RemoveTrigger {
  node.diskStepListeners.add(listener);
  return () => node.diskStepListeners.delete(listener);
}

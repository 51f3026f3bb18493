/**
 * Checks what must happen after a cluster has got two histories. Once all faults have ended:
 *
 * - A leader and a node of another history do not both go on if one is a member of the other's cluster. One
 *   stops.
 * - A stopped node and the leader that lists it both raise the alarm.
 * - After the operator has emptied the stopped nodes, and has done what retired ones advise, a majority of
 *   one history elects a leader, and all its members catch up.
 */

import type { MemberId, RaftStatus } from '../../../../src/raft/index.ts';
import { membersOf, votersOf } from '../../../../src/raft/members/quorum.ts';
import { nodeNameOf } from '../../../../src/wire/names/member-id.ts';
import { type HistoryPoint, haveDiverged } from '../../invariants/histories/history-tree.ts';
import { InvariantViolation } from '../../invariants/model/invariant.ts';
import type { Kernel } from '../../kernel/kernel.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { settledMembersOf } from './committed-archive.ts';

// Guarantees: FORK-3
const STOPS = 'one of two histories stops';
// Guarantees: FORK-3
const ALARM = 'a fork raises the alarm';
const CONVERGES = 'a majority of one history recovers';
const POLL_MS = 500;

/** A node whose Raft core is running. */
interface ServingNode {
  readonly node: SimulatedNode;
  readonly status: RaftStatus;
  readonly lastCommitted: HistoryPoint;
}

interface ForkProblem {
  readonly invariant: string;
  readonly node: SimulatedNode;
  readonly detail: string;
}

export class ForkAudit {
  readonly #nodes: readonly SimulatedNode[];
  readonly #lastCommittedOf: (name: string) => HistoryPoint | null;
  readonly #withinMs: number;
  /** When each present flaw was first seen. A flaw breaks its invariant if it lasts for `#withinMs`. */
  #sinceMs = new Map<string, number>();
  /** The last entry of each leader at the previous check. Its followers must have applied it by now. */
  #due = new Map<SimulatedNode, HistoryPoint>();
  #isRepairing = false;

  constructor(
    nodes: readonly SimulatedNode[],
    lastCommittedOf: (name: string) => HistoryPoint | null,
    withinMs: number,
  ) {
    this.#nodes = nodes;
    this.#lastCommittedOf = lastCommittedOf;
    this.#withinMs = withinMs;
  }

  /** Reports that faults or the operator act on the nodes, which restarts all deadlines. */
  resetDeadlines(): void {
    this.#sinceMs.clear();
  }

  /**
   * Ends a run. Waits until the nodes have done what they must do by themselves. Then calls `empty` for each
   * stopped node, and waits until the cluster has recovered as far as it can. `check` must keep being called
   * meanwhile.
   */
  async wipeForkedNodesAndWait(kernel: Kernel, empty: (node: SimulatedNode) => void): Promise<void> {
    for (let emptied = 0; ;) {
      await kernel.run(kernel.now() + POLL_MS);
      if (this.#isRepairing) this.#removeRestoredInitialMembers();
      const isSettled = this.#sinceMs.size === 0;
      const stopped = this.#nodes.filter(({ isForked }) => isForked);
      if (this.#isRepairing ? stopped.length > 0 : isSettled) {
        this.#isRepairing = true;
        this.resetDeadlines();
        for (const node of stopped) empty(node);
        emptied += stopped.length;
        if (emptied > 2 * this.#nodes.length) {
          throw new InvariantViolation(
            CONVERGES,
            null,
            kernel.now(),
            'nodes stop again each time that they are emptied',
          );
        }
      } else if (isSettled) {
        return;
      }
    }
  }

  /**
   * A retired node waits until the node that the recovery has chosen responds or is removed. If a restore has
   * replaced that node's directory with one of another cluster, it never responds.
   */
  #removeRestoredInitialMembers(): void {
    for (const { disk } of this.#nodes) {
      const { retired, genesis } = disk.identity ?? {};
      const awaited = retired?.kind === 'survivor' ? retired.initialMember?.id : undefined;
      const chosen = this.#nodes.find(({ id }) => awaited !== undefined && id === nodeNameOf(awaited));
      const clusterId = chosen?.disk.identity?.genesis?.clusterId ?? genesis?.clusterId;
      if (chosen === undefined || chosen.member === awaited || clusterId === genesis?.clusterId) continue;
      this.#nodes
        .find((node) => node.isLeader && node.disk.identity?.genesis?.clusterId === genesis?.clusterId)
        ?.changeMembers({ type: 'remove', id: chosen.id });
    }
  }

  /** Call it at least every 500 ms while there are no faults. @throws InvariantViolation */
  check(nowMs: number): void {
    const serving = this.#nodes.flatMap((node): ServingNode[] => {
      const status = node.running?.runtime?.raft.status();
      const past = this.#lastCommittedOf(node.id);
      return status === undefined || past === null ? [] : [{ node, status, lastCommitted: past }];
    });
    const leaders = serving.filter(({ status }) => status.role === 'leader');
    const problems = [
      ...leaders.flatMap((leader) => [
        ...findForkedMembers(leader, serving),
        ...this.#findMissingAlarms(leader),
      ]),
      ...(this.#isRepairing ? leaders.flatMap((leader) => this.#findLaggingMembers(leader)) : []),
      ...(this.#isRepairing ? serving.flatMap((each) => findLeaderlessMajority(each, serving)) : []),
    ];
    this.#due = new Map(leaders.map(({ node, lastCommitted }) => [node, lastCommitted]));
    const sinceMs = new Map<string, number>();
    for (const { invariant, node, detail } of problems) {
      const key = `${invariant} ${node.id}`;
      const firstMs = this.#sinceMs.get(key) ?? nowMs;
      sinceMs.set(key, firstMs);
      if (nowMs - firstMs >= this.#withinMs) {
        throw new InvariantViolation(
          invariant,
          node.member,
          nowMs,
          `for ${this.#withinMs} ms without faults, ${detail}`,
        );
      }
    }
    this.#sinceMs = sinceMs;
  }

  #findMissingAlarms(leader: ServingNode): readonly ForkProblem[] {
    const stopped = this.#membersOf(leader).filter((node) => node.isForked && isInSameCluster(node, leader));
    return stopped.flatMap((node): ForkProblem[] => {
      const isKnown = leader.node.running?.status().forks.some(({ peer }) => peer === node.id) === true;
      const isReported = (node.running?.status().forks.length ?? 0) > 0;
      const silent = isReported ? leader.node : node;
      return isKnown && isReported
        ? []
        : [{ invariant: ALARM, node, detail: `it has stopped, and ${silent.id} lists no fork` }];
    });
  }

  /**
   * Finds the members that have no vote or do not keep up. A directory of another cluster is left to the
   * operator.
   */
  #findLaggingMembers(leader: ServingNode): readonly ForkProblem[] {
    const due = this.#due.get(leader.node) ?? leader.lastCommitted;
    return this.#membersOf(leader).flatMap((node): ForkProblem[] => {
      const applied = node.running?.runtime?.raft.status().lastApplied ?? 0;
      const isSettled = settledMembersOf(leader.status.membership).includes(node.member);
      if (!isInSameCluster(node, leader) || (isSettled && applied >= due.index)) return [];
      const { phase = 'down', waitingFor = '' } = node.running?.status() ?? {};
      const detail = `it does not follow ${leader.node.id} as a voter or replica: it is ${phase} ${waitingFor}`;
      return [{ invariant: CONVERGES, node, detail }];
    });
  }

  #membersOf({ status }: ServingNode): readonly SimulatedNode[] {
    const names = membersOf(status.membership).map(nodeNameOf);
    return this.#nodes.filter(({ id }) => names.includes(id));
  }
}

/** Whether the node belongs to the leader's cluster, or to none. */
function isInSameCluster(node: SimulatedNode, { lastCommitted }: ServingNode): boolean {
  const { genesis, replaces } = node.disk.identity ?? {};
  return (genesis?.clusterId ?? replaces?.clusterId ?? lastCommitted.cluster) === lastCommitted.cluster;
}

function findForkedMembers(leader: ServingNode, serving: readonly ServingNode[]): readonly ForkProblem[] {
  const names = membersOf(leader.status.membership).map(nodeNameOf);
  return serving
    .filter(
      ({ node, lastCommitted }) =>
        names.includes(node.id) && haveDiverged(lastCommitted, leader.lastCommitted),
    )
    .map(({ node }) => ({
      invariant: STOPS,
      node,
      detail: `it runs beside ${leader.node.id}, which leads another history`,
    }));
}

/**
 * Reports a node whose history has a running majority in every membership that its nodes know, but no leader.
 */
function findLeaderlessMajority(
  { node, lastCommitted }: ServingNode,
  serving: readonly ServingNode[],
): readonly ForkProblem[] {
  const side = serving.filter(
    (other) =>
      other.lastCommitted.cluster === lastCommitted.cluster &&
      !haveDiverged(other.lastCommitted, lastCommitted),
  );
  if (
    side.some(
      (one) =>
        one.status.role === 'leader' ||
        side.some((other) => haveDiverged(one.lastCommitted, other.lastCommitted)),
    )
  ) {
    return [];
  }
  // Logs that have forked in their uncommitted entries are two histories as well.
  const alarms = side.flatMap((each) => each.node.running?.status().forks ?? []);
  if (alarms.some(({ peer }) => side.some((each) => each.node.id === peer))) return [];
  const ids = side.map(({ status }) => status.id);
  const isMajority = (voters: readonly MemberId[]): boolean =>
    voters.length === 0 || 2 * voters.filter((id) => ids.includes(id)).length > voters.length;
  const memberships = side.map(({ status }) => status.membership);
  if (!memberships.every(({ voters, outgoing }) => isMajority(voters) && isMajority(outgoing))) return [];
  const voters = [...new Set(memberships.flatMap(votersOf))].join(', ');
  return [
    {
      invariant: CONVERGES,
      node,
      detail: `a majority of ${voters} runs with one history, but has no leader`,
    },
  ];
}

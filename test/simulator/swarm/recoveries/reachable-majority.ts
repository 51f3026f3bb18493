/**
 * Watches, from the start of one command on, which machines can reach a working majority: a leader and enough
 * of its voters, all without a fault and connected to each other. It looks at the simulated machines, not at
 * their reports.
 */
import type { MemberId } from '../../../../src/raft/index.ts';
import type { Network } from '../../network/network.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';

export interface ReachableMajorityDeps {
  readonly nodes: readonly SimulatedNode[];
  readonly network: Network;
  isImpaired(this: void, node: SimulatedNode): boolean;
}

export interface ReachableLeader {
  readonly host: string;
  readonly leader: SimulatedNode;
  readonly member: MemberId;
  readonly term: number;
  /** The leader and those of its followers that `host` has been able to reach throughout. */
  readonly reached: readonly SimulatedNode[];
}

export class ReachableMajority {
  readonly #world: ReachableMajorityDeps;
  #reaches: readonly ReachableLeader[];

  constructor(world: ReachableMajorityDeps, operator: string) {
    const { nodes } = world;
    this.#world = world;
    this.#reaches = [operator, ...nodes.map(({ id }) => id)].flatMap((host) =>
      nodes.map((leader) => ({ host, leader, member: leader.member, term: leader.term, reached: nodes })),
    );
    this.update();
  }

  /** Call it regularly, and whenever a fault begins. */
  update(): void {
    this.#reaches = this.#reaches.flatMap((reach) => {
      const { host, leader, member, term } = reach;
      const membership = leader.running?.runtime?.raft.membership;
      const isHostWell = this.#world.nodes.every((node) => node.id !== host || this.#isWell(node));
      if (membership === undefined || !leader.isLeader || leader.term !== term || !isHostWell) return [];
      const reached = reach.reached.filter(
        (node) =>
          this.#isWell(node) &&
          node.running?.runtime?.loop.view.leader === member &&
          node.running.runtime.loop.view.hasReachableLeader &&
          this.#areConnected(node.id, leader.id) &&
          this.#areConnected(node.id, host),
      );
      const isMajority = [membership.voters, membership.outgoing].every(
        (voters) =>
          voters.length === 0 ||
          2 * reached.filter((node) => voters.includes(node.member)).length > voters.length,
      );
      return isMajority && reached.includes(leader) ? { ...reach, reached } : [];
    });
  }

  /** Returns the majorities that one of these machines has been able to reach throughout. */
  reachedBy(hosts: readonly string[]): readonly ReachableLeader[] {
    return this.#reaches.filter(({ host }) => hosts.includes(host));
  }

  #isWell(node: SimulatedNode): boolean {
    return node.listening !== null && !node.isPaused && !node.isStopping && !this.#world.isImpaired(node);
  }

  #areConnected(one: string, other: string): boolean {
    const { conditions } = this.#world.network;
    return !conditions.isBlocked(one, other) && !conditions.isBlocked(other, one);
  }
}

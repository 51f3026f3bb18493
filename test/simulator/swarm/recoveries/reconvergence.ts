/**
 * Reunites the nodes after recoveries, once the faults have ended. Old nodes must stop and a split brain must
 * be reported automatically. The operator then does what the nodes advise, until they are one cluster again.
 */
import { membersOf } from '../../../../src/raft/members/quorum.ts';
import { nodeNameOf } from '../../../../src/wire/names/member-id.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { OPERATOR_HOSTS } from '../plan/link-faults.ts';
import type { ChaosOperator } from './chaos-operator.ts';
import type { ClusterHistories, ClusterHistory } from './cluster-histories.ts';
import type { CommandOutcome, RecoverCommandDeps } from './recover-command.ts';

// Guarantees: RECOVERY-10
const OLD_NODES_STOP = 'an old node stops soon after it can reach the recovered cluster';
const SPLIT_BRAIN_REPORTED = 'two recovered clusters of one cluster both raise the alarm';
export const RECONVERGENCE_INVARIANT = 'a recovery ends, and all nodes and clients follow it';

const POLL_MS = 500;
const STOP_WITHIN_MS = 10_000;
const ALARM_WITHIN_MS = 30_000;
const LEADERLESS_MS = 10_000;
const SETTLE_WITHIN_MS = 120_000;

export interface ReconvergenceDeps extends RecoverCommandDeps {
  readonly histories: ClusterHistories;
  readonly operator: ChaosOperator;
  /** Deletes all data of the node, and starts it again. */
  wipe(this: void, node: SimulatedNode): void;
  /** Whether every cluster still has one history. Nothing is required otherwise. */
  isChecked(this: void): boolean;
}

export class Reconvergence {
  /** The nodes that the operator wants as members: those from before the first recovery. */
  members: readonly SimulatedNode[] = [];
  readonly #world: ReconvergenceDeps;
  #last: CommandOutcome | null = null;

  constructor(world: ReconvergenceDeps) {
    this.#world = world;
  }

  /** Runs `member add` at each leader, for one node that its cluster lacks. */
  addMissingNodes(): void {
    for (const leader of this.#world.nodes.filter(({ isLeader }) => isLeader)) {
      const names = [...namesKnownTo(leader), ...(leader.running?.runtime?.raft.membership.invited ?? [])];
      const missing = this.members.find(({ id }) => !names.includes(id));
      if (missing !== undefined) leader.changeMembers({ type: 'add', id: missing.id, isReplica: false });
    }
  }

  /** Returns the leader of the one cluster that is left; null if the faults have left no data to recover. */
  async run(): Promise<SimulatedNode | null> {
    const { kernel } = this.#world;
    await this.until(OLD_NODES_STOP, STOP_WITHIN_MS, () => this.#findOldNode());
    await this.until(SPLIT_BRAIN_REPORTED, ALARM_WITHIN_MS, () => this.#findUnreportedSplitBrain());
    this.#chooseCluster();
    let ledAtMs = kernel.now();
    await this.until(RECONVERGENCE_INVARIANT, SETTLE_WITHIN_MS, () => {
      const leader = this.#leader();
      if (!this.#world.operator.isIdle) return 'the command does not end';
      if (leader !== null) ledAtMs = kernel.now();
      else if (this.#last?.assessment?.chosen === null) return null;
      if (kernel.now() - ledAtMs > LEADERLESS_MS) this.#recover();
      this.addMissingNodes();
      if (leader !== null) this.#giveNewNodesAPeer(leader);
      return leader === null
        ? `there is no leader (${this.#last?.error?.message})`
        : this.#findStraggler(leader);
    });
    return this.#leader();
  }

  /** Runs the simulation until `findProblem` returns null. @throws InvariantViolation */
  async until(invariant: string, withinMs: number, findProblem: () => string | null): Promise<void> {
    const { kernel, invariants, nodes, isChecked } = this.#world;
    for (const sinceMs = kernel.now(); isChecked(); await kernel.run(kernel.now() + POLL_MS)) {
      const problem = findProblem();
      if (problem === null) return;
      if (kernel.now() - sinceMs < withinMs) continue;
      const phases = nodes.map(({ id, running }) => {
        const { clusterId, phase = 'down', waitingFor = '' } = running?.status() ?? {};
        return `\n  ${id} of ${clusterId} is ${phase} ${waitingFor}`;
      });
      invariants.fail(invariant, `after ${withinMs} ms, ${problem}${phases.join('')}`);
    }
  }

  #nodesOf(history: ClusterHistory): readonly SimulatedNode[] {
    const { nodes, histories } = this.#world;
    return nodes.filter(({ member }) => histories.of(member) === history);
  }

  #findOldNode(): string | null {
    const { histories } = this.#world;
    for (const recoveredCluster of histories.all) {
      const names = this.#nodesOf(recoveredCluster).map(({ id }) => id);
      const old = histories.all
        .filter(({ id }) => recoveredCluster.recoveryOrigin?.originalClusters.includes(id) === true)
        .flatMap((each) => this.#nodesOf(each))
        .find((node) => namesKnownTo(node).some((name) => names.includes(name)));
      if (old !== undefined) return `${old.id} has not given way to ${recoveredCluster.id}`;
    }
    return null;
  }

  #findUnreportedSplitBrain(): string | null {
    const serving = this.#world.histories.current
      .map((history) => this.#nodesOf(history))
      .filter((nodes) => nodes.some(({ isLeader }) => isLeader));
    const silent = serving.length < 2 ? undefined : serving.find((nodes) => !nodes.some(reportsSplitBrain));
    return silent === undefined
      ? null
      : `the cluster of ${silent.map(({ id }) => id).join(', ')} reports nothing`;
  }

  /**
   * Keeps the newest cluster that has data. Empties the nodes of the others, and the old nodes that never ask
   * it.
   */
  #chooseCluster(): void {
    const { nodes, histories, wipe, isChecked } = this.#world;
    const kept = histories.all.findLast((history) => this.#nodesOf(history).length > 0);
    if (kept === undefined || !isChecked()) return;
    const lineage = [kept.id, ...(kept.recoveryOrigin?.originalClusters ?? [])];
    for (const node of nodes) {
      const { genesis, replaces } = node.disk.identity ?? {};
      const isElsewhere =
        (genesis?.clusterId ?? kept.id) !== kept.id || !lineage.includes(replaces?.clusterId ?? kept.id);
      if (isElsewhere) wipe(node);
    }
  }

  /**
   * Does what `member add` says for an empty node whose `--peers` lists no member: restarts it with one. The
   * cluster knows only the name of an invited node, so it cannot greet that node. `--peers` always lists the
   * node itself, so a member that has lost its data is left alone, and must rejoin by itself.
   */
  #giveNewNodesAPeer(leader: SimulatedNode): void {
    const names = namesKnownTo(leader);
    for (const node of this.members) {
      const { peers } = node.settings;
      const { genesis = null, replaces = null } = node.disk.identity ?? {};
      if (genesis !== null || replaces !== null || peers.some(({ id }) => names.includes(id))) continue;
      node.crash('kill');
      node.settings = {
        ...node.settings,
        peers: [...peers, { id: leader.id, address: leader.settings.peerListen }],
      };
      node.start();
    }
  }

  #recover(): void {
    const { operator, nodes, kernel } = this.#world;
    const { missing = [], missingInitialMembers = [] } = this.#last?.assessment ?? {};
    const without = [...missing, ...missingInitialMembers];
    operator
      .run({
        host: OPERATOR_HOSTS.everywhere,
        endpoints: nodes,
        acceptsLoss: true,
        without,
        killAfterSteps: Infinity,
      })
      .then((outcome) => void (this.#last = outcome), kernel.fail);
  }

  #findStraggler(leader: SimulatedNode): string | null {
    const straggler = this.members.find(({ running }) => {
      const status = running?.status();
      return status?.leader !== leader.id || !(status.hasVote || status.isReplica);
    });
    return straggler === undefined ? null : `${straggler.id} does not follow ${leader.id}`;
  }

  #leader(): SimulatedNode | null {
    return this.#world.nodes.find(({ isLeader }) => isLeader) ?? null;
  }
}

function namesKnownTo({ disk, running }: SimulatedNode): readonly string[] {
  const membership = running?.runtime?.raft.membership ?? disk.identity?.membership?.membership;
  if (membership !== undefined) return membersOf(membership).map(nodeNameOf);
  return disk.identity?.genesis?.voters.map(({ id }) => id) ?? [];
}

function reportsSplitBrain({ running }: SimulatedNode): boolean {
  return (running?.status().forks.length ?? 0) > 0;
}

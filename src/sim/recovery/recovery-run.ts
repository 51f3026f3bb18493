/**
 * One run with recoveries. Once or twice in a row:
 *
 *   trouble    leaders are cut off and nodes crash, so that the logs differ. A change of members may be under way
 *   disaster   so many nodes are killed or cut off that the others have no majority. They may return too early
 *   recovery   the operator repeats the command until it ends. The command is killed, and survivors crash in its steps
 *   way back   the old nodes return and must stop. The operator adds them again
 */
import { STATE_LIMITS } from '../../kv/cost/limits.ts';
import type { Placement } from '../../raft/contract/membership.ts';
import type { IdentityRecord } from '../../storage/index.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import { nodeNameOf } from '../../wire/names/member-id.ts';
import type { Observation } from '../invariants/model/invariant.ts';
import type { RandomStream } from '../kernel/random.ts';
import { type CrashKind, SimulatedNode } from '../node/simulated-node.ts';
import {
  ClientMachine,
  type SimulatedClientSettings,
  simulatedDriver,
} from '../workload/recording/simulated-client.ts';
import { type ScenarioPlan, ScenarioRun } from '../node/scenario.ts';
import { ClientRuntime, leaseGrantRequest } from '../workload/recording/client-runtime.ts';
import { inheritedStateOf, RestoredClusterClient } from '../workload/restored-cluster-client.ts';
import { OLD_NODES_STOP, RECOVERS, RecoveryLaws } from './recovery-laws.ts';
import { OPERATOR, RecoveryOperator } from './recovery-operator.ts';
import { RecoveryWriter } from './recovery-writer.ts';

/** Each letter of `zones` is the zone of one node. Zones count only if there is a placement, given as its voters. */
const LAYOUTS: readonly { readonly zones: string; readonly voters?: Readonly<Record<string, number>> }[] = [
  { zones: 'ab' },
  { zones: 'aab' },
  { zones: 'aabb' },
  { zones: 'aabb' },
  { zones: 'aaabb' },
  { zones: 'aaabb' },
  { zones: 'aaabbb', voters: { a: 3 } },
  { zones: 'aabbb', voters: { a: 2, b: 2 } },
];
/** One client on each side of the disaster, and one that reaches both. The first has no session. */
const CLIENTS = ['lost-side', 'surviving-side', 'both-sides'] as const;
const CRASH_KINDS: readonly CrashKind[] = ['kill', 'power cut'];
/** The time of day at which every run begins. */
const BEGIN_MS = Date.UTC(2026, 6, 1);
const POLL_MS = 250;
const STOP_WITHIN_MS = 10_000;
const SETTLE_WITHIN_MS = 90_000;

export class RecoveryRun extends ScenarioRun {
  readonly nodes: readonly SimulatedNode[];
  readonly laws = new RecoveryLaws(() => this.kernel.now());
  readonly #draws: RandomStream;
  readonly #placement: Placement | null;
  readonly #operator: RecoveryOperator;
  readonly #writers: readonly RecoveryWriter[];
  readonly #successorClients: RestoredClusterClient[] = [];
  /** The identity file of each member when it last opened its log. Decoding it for every entry would be slow. */
  readonly #identities = new Map<string, IdentityRecord | null>();
  /** Counts the times that all faults were ended. A fault that was scheduled before then does nothing. */
  #healings = 0;

  constructor(plan: ScenarioPlan) {
    super(plan);
    const { tuning, settingsOf } = plan;
    this.#draws = this.random.stream('recovery');
    const { zones, voters } = this.#draws.pick(LAYOUTS);
    const counts = Object.entries(voters ?? {}).map(([zone, count]) => ({ zone, count }));
    this.#placement =
      voters === undefined ? null : { voters: counts, leaderZones: [], replaceAfterMs: 30_000 };
    const own = { ...tuning, stateLimits: STATE_LIMITS };
    this.nodes = settingsOf(zones.length).map(
      (each, at) =>
        new SimulatedNode({ ...each, zone: voters === undefined ? null : zones.charAt(at) }, own, this),
    );
    this.#operator = new RecoveryOperator(this, this.random.stream('recovery operator'));
    this.#writers = CLIENTS.map((name) => {
      const driver = this.#connect(name, { sessions: name !== CLIENTS[0] && this.#draws.chance(60) });
      const [draws, timeOfDayMs] = [this.random.stream(`writer ${name}`), () => this.timeOfDayMs()];
      const maxThinkMs = this.#draws.pick([150, 500, 1_000]);
      return new RecoveryWriter({
        name,
        driver,
        kernel: this.kernel,
        draws,
        laws: this.laws,
        maxThinkMs,
        timeOfDayMs,
      });
    });
  }

  protected override counts() {
    return {
      operations: this.#writers.reduce((sum, { sentCount }) => sum + sentCount, 0),
      committed: this.laws.committedCount,
      situations: {
        'successors founded': this.laws.clusterIds.length - 1,
        'recoveries without a loss': this.laws.losslessCount,
      },
    };
  }

  protected override async play(): Promise<void> {
    for (const node of this.nodes) node.start();
    this.nodes[0]?.init({ minUptimeMs: 0 });
    for (const writer of this.#writers) writer.run().catch(this.kernel.fail);
    await this.#settle();
    for (let rounds = this.#draws.pick([1, 1, 2]); rounds > 0; rounds -= 1) {
      const survivors = this.#drawSurvivors();
      await this.#makeTrouble(survivors);
      await this.#loseAllBut(survivors);
      await this.#recover(survivors);
      this.#heal();
      await this.#checkOldNodesStop(survivors);
      await this.#settle();
    }
    await this.#finish();
  }

  #drawSurvivors(): readonly SimulatedNode[] {
    if (this.#placement !== null) return this.nodes.filter(({ settings }) => settings.zone === 'b');
    const half = Math.floor(this.nodes.length / 2);
    const first = this.#draws.below(this.nodes.length);
    return [...this.nodes, ...this.nodes].slice(first, first + (this.#draws.chance(85) ? half : 1));
  }

  async #makeTrouble(survivors: readonly SimulatedNode[]): Promise<void> {
    const draws = this.#draws;
    for (let left = draws.between(0, 3); left > 0; left -= 1) {
      const node = draws.pick(draws.chance(70) ? survivors : this.nodes);
      const kind = draws.pick(['crash', 'cut', 'deposed leader'] as const);
      if (kind === 'deposed leader') await this.#leaveUncommittedEntriesOn(node);
      else if (kind === 'crash') this.#crashForAWhile(node);
      else this.#partition([node.id], this.#idsExcept([node]));
      await this.sleep(draws.between(100, 2_500));
    }
    const leader = this.#leader();
    if (!draws.chance(30) || leader === undefined) return;
    if (this.#placement === null) leader.changeMembers({ type: 'remove', id: draws.pick(this.nodes).id });
    else
      leader.changeMembers({
        type: 'place',
        placement: { ...this.#placement, voters: [{ zone: 'b', count: 3 }] },
      });
    await this.sleep(draws.below(draws.pick([5, 30, 1_200])));
  }

  /** Makes the node the leader and cuts it off with many writes, so that its log is long but of an old term. */
  async #leaveUncommittedEntriesOn(node: SimulatedNode): Promise<void> {
    this.#partition([], []);
    const leader = this.#leader();
    leader?.listening?.self.run(() =>
      leader.running?.core?.post({ type: 'transfer', to: node.id, respond: () => {} }),
    );
    await this.sleep(500);
    this.#partition([node.id], this.#idsExcept([node]));
    const only = { seeds: [formatEndpoint(node.settings.clientListen)], discover: false, sessions: false };
    const driver = this.#connect(`burst-${this.kernel.now()}`, only);
    const runtime = new ClientRuntime(driver, this.kernel);
    for (let left = 40; left > 0 && node.isLeader; left -= 1) {
      runtime.sendUnrecorded(leaseGrantRequest(1_000)).catch(this.kernel.fail);
      await this.sleep(5);
    }
    driver.close().catch(this.kernel.fail);
  }

  async #loseAllBut(survivors: readonly SimulatedNode[]): Promise<void> {
    const draws = this.#draws;
    const lost = this.nodes.filter((node) => !survivors.includes(node));
    this.note(() => `disaster: only ${survivors.map(({ id }) => id).join(', ')} are left`);
    this.#healings += 1;
    this.#partition(
      [...lost.map(({ id }) => id), CLIENTS[0]],
      [...survivors.map(({ id }) => id), CLIENTS[1], OPERATOR],
    );
    if (draws.chance(40)) for (const node of lost) node.crash(draws.pick(CRASH_KINDS));
    for (const node of survivors) {
      if (draws.chance(25)) node.crash(draws.pick(CRASH_KINDS));
      node.start();
    }
    if (draws.chance(20)) this.#later(draws.below(5_000), () => this.#heal());
    await this.sleep(draws.below(3_000));
  }

  async #recover(survivors: readonly SimulatedNode[]): Promise<void> {
    const draws = this.#draws;
    const deadline = this.kernel.now() + SETTLE_WITHIN_MS;
    let acceptsLoss = draws.chance(30);
    for (let troubled = draws.between(0, 4); ; troubled -= 1) {
      if (troubled > 0 && draws.chance(70)) this.#crashInAStep(draws.pick(survivors));
      const killAfterRequests = troubled > 0 ? draws.between(1, 12 * survivors.length) : Infinity;
      const attempt = { survivors, acceptsLoss, killAfterRequests };
      const twins = troubled > 0 && draws.chance(25) ? [attempt, attempt] : [attempt];
      const outcomes = await Promise.all(twins.map((each) => this.#operator.attempt(each)));
      if (outcomes.includes('recovered') || outcomes.includes('not needed')) return;
      acceptsLoss ||= outcomes.includes('needs --accept-loss');
      // A removal may have left no survivor with data, or the voters may have moved to them.
      if (troubled < -2) return this.note(() => 'the operator waits for the old nodes');
      if (this.kernel.now() > deadline) this.laws.fail(RECOVERS, 'the command does not end');
      await this.sleep(draws.below(1_000));
    }
  }

  async #checkOldNodesStop(survivors: readonly SimulatedNode[]): Promise<void> {
    const replaced = this.laws.clusterIds.slice(0, -1);
    const isOld = ({ disk }: SimulatedNode): boolean =>
      replaced.includes(disk.identity?.genesis?.clusterId ?? '');
    await this.#until(OLD_NODES_STOP, STOP_WITHIN_MS, () => {
      const old = this.nodes.filter(isOld);
      // An old cluster that has removed all survivors never dials them. The operator has to switch it off.
      const members = old.find(({ isLeader }) => isLeader)?.running?.status().members;
      if (members?.every(({ id }) => !survivors.some((each) => each.id === id)) === true)
        for (const node of old) this.#empty(node);
      return old.length === 0;
    });
  }

  /** Does what the nodes' messages tell the operator, until all nodes are members of one cluster and all clients write. */
  async #settle(): Promise<void> {
    let ledAt = this.kernel.now();
    await this.#until(RECOVERS, SETTLE_WITHIN_MS, async () => {
      const leader = this.#leader();
      if (leader !== undefined) ledAt = this.kernel.now();
      if (this.kernel.now() - ledAt > STOP_WITHIN_MS)
        await this.#operator.attempt({
          survivors: this.nodes,
          acceptsLoss: true,
          killAfterRequests: Infinity,
        });
      return leader !== undefined && this.#repair(leader);
    });
    const before = this.#writers.map(({ acknowledgedCount }) => acknowledgedCount);
    await this.#until(RECOVERS, 2 * STOP_WITHIN_MS, () =>
      this.#writers.every(({ acknowledgedCount }, at) => acknowledgedCount > (before[at] ?? 0)),
    );
  }

  /** Takes the next step towards the original members and placement. Returns true if none is left. */
  #repair(leader: SimulatedNode): boolean {
    const { clusterId, members, invited, placement } = leader.running?.status() ?? {};
    for (const node of this.nodes) {
      const { retired = null, genesis } = node.disk.identity ?? {};
      if (retired?.kind === 'survivor' && genesis?.clusterId === clusterId) this.#empty(node);
    }
    const names = [...(members ?? []).map(({ id }) => id), ...(invited ?? [])];
    const outside = this.nodes.find(({ id }) => !names.includes(id));
    if (outside !== undefined) leader.changeMembers({ type: 'add', id: outside.id, isReplica: false });
    const isWhole = this.nodes.every(({ running }) => {
      const status = running?.status();
      return (
        status !== undefined &&
        status.clusterId === clusterId &&
        (status.hasVote || status.isReplica) &&
        status.leader === leader.id
      );
    });
    if (!isWhole || this.#placement === null) return isWhole;
    if (JSON.stringify(placement?.voters) !== JSON.stringify(this.#placement.voters))
      leader.changeMembers({ type: 'place', placement: this.#placement });
    return this.#placement.voters.every(
      ({ zone, count }) =>
        members?.filter((each) => each.zone === zone && each.role === 'voter').length === count,
    );
  }

  async #finish(): Promise<void> {
    for (const client of [...this.#writers, ...this.#successorClients]) client.stop();
    await this.#until(RECOVERS, STOP_WITHIN_MS, () => {
      const states = this.nodes.map(({ running }) => running?.core?.machine.digest());
      return states.every((digest) => digest !== undefined && digest === states[0]);
    });
    const machine = this.#leader()?.running?.core?.machine;
    if (machine !== undefined) this.laws.checkFinalState(machine);
  }

  async #until(law: string, withinMs: number, holds: () => boolean | Promise<boolean>): Promise<void> {
    const deadline = this.kernel.now() + withinMs;
    while (!(await holds())) {
      if (this.kernel.now() > deadline) {
        const phases = this.nodes.map(
          ({ id, running }) => `${id} ${running?.status().phase} ${running?.status().waitingFor}`,
        );
        this.laws.fail(law, `not within ${withinMs} ms: ${phases.join('; ')}`);
      }
      await this.sleep(POLL_MS);
    }
  }

  /** Returns the leader of the newest cluster. */
  #leader(): SimulatedNode | undefined {
    const newest = this.laws.clusterIds.at(-1);
    return this.nodes
      .filter(({ isLeader, disk }) => isLeader && disk.identity?.genesis?.clusterId === newest)
      .toSorted((a, b) => b.term - a.term)[0];
  }

  #idsExcept(nodes: readonly SimulatedNode[]): readonly string[] {
    return this.nodes.flatMap((node) => (nodes.includes(node) ? [] : node.id));
  }

  #partition(one: readonly string[], other: readonly string[]): void {
    if (one.length > 0) this.note(() => `the network separates ${one.join(', ')} from ${other.join(', ')}`);
    const links = one.flatMap((from) => other.map((to) => ({ from, to })));
    this.network.conditions.setBlocked(
      links.flatMap(({ from, to }) => [
        { from, to },
        { from: to, to: from },
      ]),
    );
  }

  #crashForAWhile(node: SimulatedNode): void {
    node.crash(this.#draws.pick(CRASH_KINDS));
    this.#later(this.#draws.between(50, 3_000), () => node.start());
  }

  #crashInAStep(node: SimulatedNode): void {
    let steps = this.#draws.between(1, this.#draws.pick([10, 30, 80]));
    const count = (): void => {
      steps -= 1;
      if (steps > 0) return;
      node.diskStepListeners.delete(count);
      this.#crashForAWhile(node);
    };
    node.diskStepListeners.add(count);
  }

  #empty(node: SimulatedNode): void {
    node.crash('kill');
    node.emptyDirectory();
    this.laws.onEmptied(node.id);
    node.start();
  }

  #heal(): void {
    this.note(() => 'all faults have ended');
    this.#healings += 1;
    this.#partition([], []);
    for (const node of this.nodes) {
      node.diskStepListeners.clear();
      node.start();
    }
  }

  #later(delayMs: number, task: () => void): void {
    const healings = this.#healings;
    this.kernel.schedule(delayMs, () => {
      if (healings === this.#healings) task();
    });
  }

  #connect(host: string, settings: Partial<SimulatedClientSettings>): ReturnType<typeof simulatedDriver> {
    const seeds = this.nodes.map((node) => formatEndpoint(node.settings.clientListen));
    const reach = { seeds, discover: true, sessions: true, sessionTtlMs: 60_000, ...settings };
    return simulatedDriver(
      new ClientMachine(host, this.kernel),
      this,
      this.random.stream(`client ${host}`),
      reach,
    );
  }

  /** Starts a client that tries the old tokens on a successor, and watches its old leases. */
  #probeSuccessor(founder: SimulatedNode): void {
    const [cluster, machine] = [this.laws.clusterIds.at(-1), founder.running?.core?.machine];
    if (cluster === undefined || machine === undefined) return;
    for (const earlier of this.#successorClients) earlier.stop();
    const client = new RestoredClusterClient({
      driver: this.#connect(`probe-${this.#successorClients.length}`, { cluster }),
      inheritance: { cluster, ...inheritedStateOf(machine) },
      invariant: this.laws.restores,
      recording: { kernel: this.kernel, fail: this.kernel.fail },
      aheadMs: () => 1,
    });
    this.#successorClients.push(client);
    this.kernel.expectMicrotasks();
    client.start();
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.kernel.schedule(ms, () => {
        this.kernel.expectMicrotasks();
        resolve();
      });
    });
  }

  timeOfDayMs(): number {
    return BEGIN_MS + Math.floor(this.kernel.now());
  }

  protected override check(seen: Observation): void {
    if (!['opened', 'started', 'restored', 'applied'].includes(seen.type)) return;
    const node = this.nodes.find(({ id }) => id === nodeNameOf(seen.node));
    if (seen.type !== 'applied') this.#identities.set(seen.node, node?.disk.identity ?? null);
    const identity = this.#identities.get(seen.node) ?? null;
    if (node !== undefined && identity !== null && this.laws.observe(seen, node, identity))
      this.#probeSuccessor(node);
  }
}

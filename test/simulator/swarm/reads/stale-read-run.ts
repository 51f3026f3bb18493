/**
 * One run that sets a trap for reads through a follower (docs/internals/raft.md#reads-through-a-follower).
 * Each trap leaves nodes with an old value and a reason to believe that it is current. Their clients must get
 * the newest acknowledged value, or an error.
 */
import { createDb, type Db } from '../../../../src/client/db.ts';
import { LINK_TUNING } from '../../../../src/transport/peers/link-tuning.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import { formatEndpoint } from '../../../../src/wire/names/endpoints.ts';
import { InvariantViolation, type Observation } from '../../invariants/model/invariant.ts';
import { HEALTHY_LINKS } from '../../network/network-conditions.ts';
import type { ScenarioPlan } from '../../node/scenario.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { OperatorScenario } from '../../workload/operator-scenario.ts';
import { ClientHost, simulatedDriver } from '../../workload/recording/simulated-client.ts';

export const NO_STALE_READ = 'a read returns no stale value';

/** Consecutive seeds set these traps in turn. */
export const TRAPS = [
  'open request',
  'delayed request',
  'learner',
  'five voters',
  'joint membership',
  'older copy',
] as const;

const NODE_COUNT = 5;
const TIMING = { heartbeatMs: 50, minElectionTimeoutMs: 300, maxElectionTimeoutMs: 600 };
const KEY = 'counter';
const READ_TIMEOUT_MS = 2_000;
const WRITE_TIMEOUT_MS = 30_000;
const MAX_STALENESS_MS = 100;
/** At this clock rate, no timeout of a node expires during the run. */
const SLOW_CLOCK_RATE = 0.001;

/** `follower` and `third` are voters throughout. The two `spares` are the voters that a placement demotes. */
interface Roles {
  readonly leader: SimulatedNode;
  readonly follower: SimulatedNode;
  readonly third: SimulatedNode;
  readonly spares: readonly SimulatedNode[];
}

export class StaleReadRun extends OperatorScenario {
  readonly #trap: (typeof TRAPS)[number];
  /** When each write was acknowledged. Write number n stores the value n, and is at position n - 1. */
  readonly #acknowledgedAtMs: number[] = [];
  #clientCount = 0;
  #readCount = 0;
  #onJointMembership: (() => void) | null = null;

  constructor(plan: ScenarioPlan) {
    const settingsOf: ScenarioPlan['settingsOf'] = () =>
      plan.settingsOf(NODE_COUNT).map((settings) => ({ ...settings, ...TIMING, zone: settings.id }));
    super({ ...plan, settingsOf, linkQuality: HEALTHY_LINKS }, 'stale reads');
    this.#trap = TRAPS[plan.seed % TRAPS.length] ?? TRAPS[0];
  }

  protected override counts() {
    const committed = this.#acknowledgedAtMs.length;
    const situations = Object.fromEntries(this.situations);
    return { operations: committed + this.#readCount, committed, situations };
  }

  protected override check(seen: Observation): void {
    if (seen.type === 'turned' && seen.status.membership.outgoing.length > 0) this.#onJointMembership?.();
  }

  protected override async play(): Promise<void> {
    await this.bootstrap();
    await this.#write(this.#connect(this.nodes));
    const leader = this.draws.pick(this.nodes.filter(({ isLeader }) => isLeader));
    const follower = this.draws.pick(this.#allBut(leader));
    const third = this.draws.pick(this.#allBut(leader, follower));
    await this.#setTrap({ leader, follower, third, spares: this.#allBut(leader, follower, third) });
    this.count(`traps for reads: ${this.#trap}`);
  }

  async #setTrap(roles: Roles): Promise<void> {
    switch (this.#trap) {
      case 'open request':
        await this.#keepThreeVoters(roles);
        return await this.#readBehindOpenRequest(roles);
      case 'delayed request':
        await this.#keepThreeVoters(roles);
        return await this.#delayRequestUntilDeposed(roles);
      case 'learner':
        await this.#keepThreeVoters(roles);
        return await this.#readFromMinority(roles.leader, this.draws.pick(roles.spares));
      case 'five voters':
        return await this.#readFromMinority(roles.leader, roles.follower);
      case 'joint membership':
        return await this.#readDuringJointMembership(roles);
      case 'older copy':
        await this.#keepThreeVoters(roles);
        return await this.#readFromOlderCopy(roles);
    }
  }

  /** A write commits, and a second read begins, while the response to the first read is in transit. */
  async #readBehindOpenRequest({ leader, follower }: Roles): Promise<void> {
    const writer = this.#connect([leader]);
    const reader = this.#connect([follower]);
    await this.#write(writer);
    await this.#read(reader, follower);
    this.network.conditions.stallLinkUntil(leader.id, follower.id, this.kernel.now() + 200);
    const first = this.#read(reader, follower);
    await this.operator.pause(10);
    await this.#write(writer);
    await Promise.all([first, this.#read(reader, follower)]);
  }

  /**
   * The follower's request waits in the socket of a paused leader, while the others replace that leader. Their
   * clocks are fast, because a leader steps down after a pause of a whole election timeout.
   */
  async #delayRequestUntilDeposed({ leader, follower, third }: Roles): Promise<void> {
    const reader = this.#connect([follower]);
    await this.#read(reader, follower);
    const pauseMs = TIMING.maxElectionTimeoutMs - TIMING.heartbeatMs;
    leader.pause(pauseMs);
    const resumed = this.operator.pause(pauseMs);
    for (const node of [follower, third]) node.setClockRate(5);
    const delayed = this.#read(reader, follower);
    await this.operator.pause(10);
    this.#partition([leader]);
    await this.until(
      () => follower.isLeader || third.isLeader,
      () => this.operator.pause(10),
    );
    await Promise.all([this.#write(reader), delayed, resumed]);
    await this.#read(this.#connect([leader]), leader, MAX_STALENESS_MS);
  }

  /** The leader and one other node, which are no quorum, do not notice that the others elect a new leader. */
  async #readFromMinority(...minority: readonly SimulatedNode[]): Promise<void> {
    this.#isolateUnnoticed(minority);
    await this.#write(this.#connect(this.#allBut(...minority)));
    await Promise.all(minority.map((node) => this.#read(this.#connect([node]), node)));
  }

  /** The leader and the follower are a majority of the three new voters, but not of the five old ones. */
  async #readDuringJointMembership(roles: Roles): Promise<void> {
    const { leader, follower } = roles;
    this.#onJointMembership = () => {
      this.#onJointMembership = null;
      this.#isolateUnnoticed([leader, follower]);
    };
    await this.#placeThreeVoters(roles, () => this.#onJointMembership === null);
    await this.#readFromMinority(leader, follower);
  }

  /**
   * The follower votes for a new leader, and forgets that by restarting on an older copy of its directory. The
   * old leader knows of the lost disk writes, but not of the new term. Its notice would stop the follower
   * before any response arrives, so the network loses the notice, and only the rollback gate is left.
   */
  async #readFromOlderCopy({ leader, follower, third }: Roles): Promise<void> {
    const { conditions } = this.network;
    const copy = follower.disk.snapshot();
    this.#isolateUnnoticed([leader]);
    await this.#write(this.#connect([follower, third]));
    conditions.isPeerMessageLost = (to, { type }) => to === leader.id && type === 'raft';
    this.#partition([leader, follower]);
    await this.#letRedial(leader);
    follower.crash('kill');
    await this.operator.pause(100);
    follower.disk.restore(copy);
    conditions.isPeerMessageLost = (_to, { type }) => type === 'rememberedWrites';
    follower.start();
    await this.#letRedial(leader);
    await this.#read(this.#connect([follower]), follower);
  }

  /** Advances a slow clock past the backoff of a closed connection, and waits for the handshake. */
  async #letRedial(node: SimulatedNode): Promise<void> {
    await this.operator.pause(100);
    node.jumpClock(LINK_TUNING.maxBackoffMs);
    await this.operator.pause(100);
  }

  async #keepThreeVoters(roles: Roles): Promise<void> {
    await this.#placeThreeVoters(roles, () => this.nodes.every(knowsThreeVoters));
    // A log write stores the commit index, so that a copy of a directory knows the membership to be committed.
    await this.#write(this.#connect([roles.leader]));
    await this.operator.pause(500);
  }

  async #placeThreeVoters({ leader, follower, third }: Roles, isDone: () => boolean): Promise<void> {
    const zones = [leader.id, follower.id, third.id].toSorted();
    const voters = zones.map((zone) => ({ zone, count: 1 }));
    await this.until(isDone, () => {
      leader.changeMembers({ type: 'place', placement: { voters, leaderZones: [], replaceAfterMs: 60_000 } });
      return this.operator.pause(1_000);
    });
  }

  #isolateUnnoticed(minority: readonly SimulatedNode[]): void {
    for (const node of minority) node.setClockRate(SLOW_CLOCK_RATE);
    this.#partition(minority);
  }

  /** Separates `minority` from the other nodes. Clients still reach every node. */
  #partition(minority: readonly SimulatedNode[]): void {
    this.note(() => `the network separates ${minority.map(({ id }) => id).join(', ')} from the other nodes`);
    this.network.conditions.setBlocked(
      this.#allBut(...minority).flatMap((other) =>
        minority.flatMap(({ id }) => [
          { from: id, to: other.id },
          { from: other.id, to: id },
        ]),
      ),
    );
  }

  #allBut(...excluded: readonly SimulatedNode[]): readonly SimulatedNode[] {
    return this.nodes.filter((node) => !excluded.includes(node));
  }

  /** Returns a new client that uses only `nodes`. It has seen no revision, so it accepts any state. */
  #connect(nodes: readonly SimulatedNode[]): Db {
    this.#clientCount += 1;
    const host = `c${this.#clientCount}`;
    const seeds = nodes.map(({ settings }) => formatEndpoint(settings.clientListen));
    const reach = { seeds, discover: false, sessions: true, sessionTtlMs: 60_000 };
    const driver = simulatedDriver(new ClientHost(host, this.kernel), this, this.random.stream(host), reach);
    return createDb(driver, READ_TIMEOUT_MS, host);
  }

  async #write(db: Db): Promise<void> {
    await db.put(KEY, `${this.#acknowledgedAtMs.length + 1}`, { timeoutMs: WRITE_TIMEOUT_MS });
    this.#acknowledgedAtMs.push(this.kernel.now());
  }

  /** Reads through `node`: linearizably, unless `maxStalenessMs` is given. */
  async #read(db: Db, node: SimulatedNode, maxStalenessMs?: number): Promise<void> {
    this.#readCount += 1;
    const sinceMs = this.kernel.now() - (maxStalenessMs ?? 0);
    const required = this.#acknowledgedAtMs.filter((atMs) => atMs <= sinceMs).length;
    const options = maxStalenessMs === undefined ? {} : { level: 'bounded' as const, maxStalenessMs };
    try {
      const value = Number((await db.get(KEY, options))?.text() ?? 0);
      if (value >= required) return;
      const detail = `it returns write ${value} after write ${required} was acknowledged (${this.#trap})`;
      throw new InvariantViolation(NO_STALE_READ, node.member, this.kernel.now(), detail);
    } catch (error) {
      if (!QuorateError.is(error)) throw error;
      this.count('trapped reads that failed');
    }
  }
}

function knowsThreeVoters({ running }: SimulatedNode): boolean {
  const membership = running?.runtime?.raft.membership;
  return membership?.voters.length === 3 && membership.outgoing.length === 0;
}

/**
 * One run with deadlines through outages, at the newest feature level. Each round sets deadlines of every kind, takes
 * the cluster down, and waits until all of them are reached. In half of the rounds, a minority of the voters has
 * wrong clocks, which jump before, during and after the outage. In a last round, the clocks of a majority step,
 * half of the time on slow disks.
 */

import { createDb, type Db } from '../../../../src/client/db.ts';
import { writePayload } from '../../../../src/client/engine/rules/request-payload.ts';
import { storedJobId, workerIdOf } from '../../../../src/ops/queue-records.ts';
import { WAKE_TIMEOUT_MS } from '../../../../src/ops/queues.ts';
import { formatEndpoint } from '../../../../src/wire/names/endpoints.ts';
import { FEATURE_LEVELS } from '../../../../src/wire/versions.ts';
import { InvariantViolation, type Observation } from '../../invariants/model/invariant.ts';
import { MIN_OUTAGE_MS } from '../../model/clocks.ts';
import { SIMULATION_EPOCH_MS, WRONG_CLOCK_ERRORS_MS } from '../../model/time-of-day.ts';
import type { ScenarioPlan } from '../../node/scenario.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { OperatorScenario } from '../../workload/operator-scenario.ts';
import { grantedLeaseId, leaseGrantRequest } from '../../workload/recording/client-runtime.ts';
import { simulatedDriver } from '../../workload/recording/simulated-client.ts';
import { bytes, getQuery } from '../../workload/requests/keys.ts';
import { ModelAudit } from '../checks/model-audit.ts';
import { MixedVersions } from '../faults/mixed-versions.ts';
import { impairDisk } from '../progress/minority-faults.ts';
import { CLOCK_SKEWS_MS } from '../queue/ticks.ts';
import { WorkerHost } from '../queue/worker-host.ts';
import { type Deadline, Deadlines } from './deadlines.ts';

// Guarantees: QUEUE-8
const PUSH_ORDER = 'jobs with one runAt start in push order';

const OUTAGES = ['full stop', 'quorum loss', 'partition', 'freeze', 'failover', 'clock jump'] as const;
type Outage = (typeof OUTAGES)[number];

const STEPS = [
  'forward before a failover',
  'forward during a partition',
  'forward before a full stop',
  'back and forth between boots',
] as const;
const STEPS_MS = [1_800_000, 86_400_000] as const;
/** Outlasts the steps, because an expiry would write them to the log. */
const STEPPED_DURATION_MS = 25_000;
const SLOW_SYNCS_MS = [300, 1_200] as const;

const ROUNDS = 4;
const OUTAGES_MS = [500, 1_800, 3_200, 3_200, 5_000, 9_000] as const;
/** An outage that exceeds `MIN_OUTAGE_MS` by less than this may not be provable, because of skew and latency. */
const MARGIN_MS = 200;
/** Nodes read each other's clocks after this many election timeouts. */
const CLOCK_POLL_TIMEOUTS = 5;
/** These end before, during and after most outages. */
const DURATIONS_MS = [700, 2_500, 7_000, 14_000] as const;
const JOBS_PER_RUN_AT = 8;
const CALL_TIMEOUT_MS = 10_000;
const POLL_MS = 50;

export class OutageRun extends OperatorScenario {
  readonly #deadlines = new Deadlines(() => this.kernel.now());
  readonly #model = new ModelAudit(this.nodes);
  readonly #versions = new MixedVersions(this.nodes, () => this.nodes);
  /** Its own time of day may be wrong by seconds, which must not affect `runAt`. */
  readonly #db = this.#connect('c1');
  /** For each `runAt`, the position of the last job that has started. */
  readonly #lastStarted = new Map<string | undefined, number>();
  #checkedIndex = 0;
  /** How far faulty monotonic clocks may have taken the log ahead of the time of day. */
  #gainedMs = 0;
  #deadlineCount = 0;

  constructor(plan: ScenarioPlan) {
    super(plan, 'outages');
  }

  protected override counts() {
    const situations = Object.fromEntries(this.situations);
    return { operations: this.#deadlineCount, committed: this.#model.log.length, situations };
  }

  protected override check(seen: Observation): void {
    this.#model.observe(seen, this.kernel.now());
    this.#versions.observe(seen, this.kernel.now());
    if (seen.type !== 'turned' || this.#checkedIndex === this.#model.log.length) return;
    const machine = this.nodes.find(({ member }) => member === seen.node)?.running?.runtime?.machine;
    if (machine?.appliedIndex !== this.#model.log.length || machine.isUnfinished) return;
    this.#checkedIndex = machine.appliedIndex;
    this.#deadlines.checkNotEarly(machine);
  }

  protected override async play(): Promise<void> {
    await this.bootstrap();
    await this.until(() => this.#versions.level >= FEATURE_LEVELS.max);
    // Until an entry has told the time of day, a job with `runAt` is delayed by the clock of its producer.
    await this.#db.put('first', '');
    this.#startWorker();
    // A node uses the last reading of a peer that is down, so all rounds must have the same minority.
    const minority = this.nodes.toSorted((a, b) => Number(b.isLeader) - Number(a.isLeader));
    minority.length = (minority.length - 1) >> 1;
    for (let round = 1; round <= ROUNDS; round += 1) {
      await this.#playRound(`r${round}`, this.draws.chance(50) ? minority : []);
    }
    await this.#stepClocks();
    this.#model.check();
  }

  async #playRound(name: string, wrong: readonly SimulatedNode[]): Promise<void> {
    const jumpClocks = (): void => {
      for (const node of wrong) node.setTimeOfDayError(this.draws.pick([0, ...WRONG_CLOCK_ERRORS_MS]));
    };
    jumpClocks();
    await this.#setDeadlines(name);
    // Without further writes, the last entry before the outage is seconds old.
    await this.operator.pause(this.draws.pick([0, 0, 2_000]));
    await this.#wakeDeadWorker(name);
    const outage = this.draws.pick(OUTAGES);
    const forMs = this.draws.pick(OUTAGES_MS);
    this.note(() => `outage: ${outage} for ${forMs} ms`);
    const noticedAfterMs = this.#begin(outage, forMs, wrong);
    this.#deadlines.onOutage(forMs, noticedAfterMs);
    await this.operator.pause(forMs / 2);
    jumpClocks();
    await this.operator.pause(forMs / 2);
    this.network.conditions.setBlocked([]);
    for (const node of this.nodes) node.start();
    const servedAtMs = await this.#awaitService();
    if (this.draws.chance(50)) jumpClocks();

    const areClocksTrusted = wrong.length === 0 && this.#gainedMs + MARGIN_MS < MIN_OUTAGE_MS;
    const mustCount = areClocksTrusted && forMs - noticedAfterMs >= MIN_OUTAGE_MS + MARGIN_MS;
    await this.until(
      () => this.#deadlines.pendingCount === 0,
      async () => {
        if (mustCount) this.#deadlines.checkNotLate(servedAtMs);
        await this.operator.pause(POLL_MS);
      },
    );
    if (mustCount) this.count(`deadlines kept through a ${outage}`);
    if (wrong.length > 0) {
      this.count('outages with wrong clocks');
      for (const node of wrong) node.setTimeOfDayError(0);
      await this.operator.pause((CLOCK_POLL_TIMEOUTS + 1) * this.#electionMs);
    }
    await this.settle();
  }

  /** Steps the clocks of a majority, which must make nothing due. Only `runAt` would follow them. */
  async #stepClocks(): Promise<void> {
    const { nodes, draws } = this;
    const step = draws.pick(STEPS);
    const stepMs = draws.pick(STEPS_MS);
    const spared = draws.chance(50) ? draws.pick(nodes) : undefined;
    const setErrors = (errorMs: number): void => {
      for (const node of nodes) if (node !== spared) node.setTimeOfDayError(errorMs);
    };
    const reboot = async (errorMs: number): Promise<void> => {
      this.#begin('full stop', 0, []);
      setErrors(errorMs);
      await this.operator.pause(draws.pick(OUTAGES_MS));
      // A correct clock in the first majority would widen the bounds, and so hide the step.
      for (const node of nodes) if (node !== spared) node.start();
      await this.#awaitService();
      spared?.start();
    };
    await this.#setTtlAndDelay('stepped', STEPPED_DURATION_MS);
    const syncMs = draws.chance(50) ? draws.pick(SLOW_SYNCS_MS) : 0;
    const slowDown = () =>
      syncMs === 0 ? [] : nodes.map((node) => impairDisk(node, { syncMs: { minMs: syncMs, maxMs: syncMs } }));
    let repairs: readonly (() => void)[];
    switch (step) {
      case 'forward before a failover': {
        repairs = slowDown();
        const leader = nodes.find(({ isLeader }) => isLeader);
        setErrors(stepMs);
        await this.operator.pause(draws.pick([0, 0, 1_000]));
        if (draws.chance(50)) leader?.crash('kill');
        else leader?.transferLeadership(draws.pick(nodes.filter((node) => node !== leader)).id);
        break;
      }
      case 'forward during a partition': {
        repairs = slowDown();
        this.#begin('partition', 0, []);
        await this.operator.pause(2 * this.#electionMs);
        setErrors(stepMs);
        // Even if one of these nodes is elected, its majority has a node that has run all the time.
        const restarted = draws.chance(70) ? nodes.slice(0, (nodes.length - 1) >> 1) : [];
        for (const node of restarted) node.crash('kill');
        await this.operator.pause(draws.pick(OUTAGES_MS));
        for (const node of restarted) node.start();
        this.network.conditions.setBlocked([]);
        break;
      }
      case 'forward before a full stop':
        repairs = slowDown();
        setErrors(stepMs);
        await this.operator.pause((CLOCK_POLL_TIMEOUTS + 1) * this.#electionMs + 2 * syncMs);
        await reboot(stepMs);
        break;
      case 'back and forth between boots':
        await reboot(-stepMs);
        await this.#setTtlAndDelay('behind', STEPPED_DURATION_MS);
        repairs = slowDown();
        if (draws.chance(50)) await reboot(-stepMs / 2);
        await reboot(0);
    }
    await this.until(() => this.#deadlines.pendingCount === 0);
    for (const repair of repairs) repair();
    this.count(`clocks stepped ${step}`);
    if (syncMs > 0) this.count('clocks stepped on slow disks');
  }

  get #electionMs(): number {
    return Math.max(...this.nodes.map(({ settings }) => settings.maxElectionTimeoutMs));
  }

  /** Begins the outage, and returns how much of it can still count as cluster time. */
  #begin(outage: Outage, forMs: number, wrong: readonly SimulatedNode[]): number {
    const { nodes } = this;
    const leaders = nodes.filter(({ isLeader }) => isLeader);
    const crash = (node: SimulatedNode): void => node.crash(this.draws.pick(['kill', 'power cut'] as const));
    switch (outage) {
      case 'full stop':
        for (const node of nodes) crash(node);
        return 0;
      case 'quorum loss':
        for (const node of nodes.filter((each) => !leaders.includes(each))) crash(node);
        return this.#electionMs;
      case 'partition':
        this.network.conditions.setBlocked(
          nodes.flatMap(({ id: from }) => nodes.map(({ id: to }) => ({ from, to }))),
        );
        return this.#electionMs;
      case 'freeze':
        for (const node of nodes) node.pause(forMs);
        return this.#electionMs;
      case 'failover':
        for (const node of leaders) crash(node);
        return forMs;
      case 'clock jump':
        // To the leader, a jump of its monotonic clock looks like a freeze, although no time has passed.
        for (const node of leaders) {
          const aheadMs = this.draws.pick([5_000, 3_600_000]);
          node.jumpClock(aheadMs);
          // Only a correct time of day can show the leader the difference (LEASE-6).
          const gainMs = wrong.includes(node) ? aheadMs : this.#electionMs;
          this.#deadlines.allowGain(gainMs);
          this.#gainedMs += gainMs;
        }
        return forMs;
    }
  }

  /** Returns when a linearizable read succeeds. A write would give the leader an entry for the outage. */
  async #awaitService(): Promise<number> {
    const read = { kind: 'read', level: 'linearizable', minRevision: 0, query: getQuery('first') } as const;
    let isServed = false;
    await this.until(
      () => isServed,
      async () => {
        isServed = (await this.operator.sendUnrecorded(read, 10 * POLL_MS)) !== null;
      },
    );
    return this.kernel.now();
  }

  async #setTtlAndDelay(name: string, forMs: number): Promise<void> {
    const key = `${name}/${forMs}`;
    await this.#track('ttl', forMs, () => this.#db.put(key, '', { ttlMs: forMs }).then(() => key));
    await this.#track('delay', forMs, async () => {
      const { id } = await this.#db.queue('parked').push('', { delayMs: forMs });
      return delayedKeyOf('parked', id);
    });
  }

  async #setDeadlines(name: string): Promise<void> {
    for (const forMs of DURATIONS_MS) await this.#setTtlAndDelay(name, forMs);
    await this.#pushForOneTime(name, this.draws.pick([150, ...DURATIONS_MS]));
    const forMs = this.draws.pick(DURATIONS_MS.slice(1, 3));
    await this.#track('dedupId', forMs, async () => {
      await this.#db.queue('parked').push('', { dedupId: name, dedupMs: forMs });
      return `~queue/parked#dedup/${name}`;
    });
    await this.#track('lease', forMs, async () => {
      const key = `${name}/leased`;
      const put = {
        type: 'put',
        key: bytes(key),
        value: bytes(''),
        conditions: [],
        returnPrevious: false,
      } as const;
      await this.operator.sendUnrecorded(writePayload({ ...put, lease: await this.#grantLease(forMs) }));
      return key;
    });
  }

  /** With the shortest time, some of the pushes come after it. */
  async #pushForOneTime(name: string, inMs: number): Promise<void> {
    const dueMs = Math.ceil(this.kernel.now()) + inMs;
    for (let position = 0; position < JOBS_PER_RUN_AT; position += 1) {
      await this.#track('runAt', Math.ceil(dueMs - this.kernel.now()), async () => {
        const options = { type: name, runAt: SIMULATION_EPOCH_MS + dueMs };
        const { id } = await this.#db.queue('ordered').push(String(position), options);
        return delayedKeyOf('ordered', id);
      });
      await this.operator.pause(this.draws.pick([0, 30]));
    }
  }

  /** Registers a worker that never asks again, and pushes a job that wakes it. */
  async #wakeDeadWorker(name: string): Promise<void> {
    const prefix = `~queue/${name}#`;
    const lease = await this.#grantLease(600_000);
    const wishes = { worker: bytes(''), ends: [], maxJobs: 1, mayRunAlone: true, prefersRegular: false };
    await this.operator.sendUnrecorded(
      writePayload({ type: 'queueTake', key: bytes(prefix), lease, number: 1, ...wishes }),
    );
    await this.#track('wake-up', WAKE_TIMEOUT_MS, async () => {
      await this.#db.queue(name).push('');
      return `${prefix}woken/${workerIdOf(lease)}`;
    });
  }

  async #grantLease(ttlMs: number): Promise<bigint> {
    const lease = grantedLeaseId(await this.operator.sendUnrecorded(leaseGrantRequest(ttlMs)));
    if (lease === null) throw new Error('a cluster without faults has granted no lease');
    return lease;
  }

  /** `write` sets the deadline, and returns its key. */
  async #track(kind: Deadline['kind'], forMs: number, write: () => Promise<string>): Promise<void> {
    const sentAtMs = this.kernel.now();
    this.#deadlines.add({ kind, key: await write(), sentAtMs, forMs });
    this.#deadlineCount += 1;
  }

  #startWorker(): void {
    const queue = this.#connect('w1').queue('ordered');
    const working = queue.work(
      ({ type, attempt, entry }) => {
        // A job whose claim an outage has ended starts again later.
        if (attempt > 1) return;
        const position = Number(entry.text());
        const last = this.#lastStarted.get(type) ?? -1;
        this.#lastStarted.set(type, position);
        this.count('jobs started at their runAt');
        if (position > last) return;
        const detail = `job ${position} of ${type} started after job ${last}`;
        this.kernel.fail(new InvariantViolation(PUSH_ORDER, null, this.kernel.now(), detail));
      },
      { concurrency: 1, ttlMs: 60_000, onError: () => {} },
    );
    working.catch(this.kernel.fail);
  }

  #connect(host: string): Db {
    const draws = this.random.stream(host);
    const machine = new WorkerHost(host, this.kernel, draws.pick(CLOCK_SKEWS_MS));
    const seeds = this.nodes.map(({ settings }) => formatEndpoint(settings.clientListen));
    const reach = { seeds, discover: true, sessions: true, sessionTtlMs: 60_000 };
    return createDb(simulatedDriver(machine, this, draws, reach), CALL_TIMEOUT_MS, host);
  }
}

function delayedKeyOf(queue: string, id: string): string {
  const [revision, ordinal = 0] = id.split('-').map(Number);
  return `~queue/${queue}#delayed/${storedJobId(revision ?? 0, ordinal)}`;
}

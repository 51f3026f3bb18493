/**
 * One run with the SDK's queue. Some jobs are delayed, some throw, and some kill their worker. Meanwhile
 * workers die, stop and stall, nodes crash, sleep, are cut off and lose their directory, and the cluster is
 * restored from a backup. The same workers run a schedule. After the faults, a worker stops during a burst of
 * writes. Half of the runs begin with an upgrade from version 0.3.
 */

import { createDb, type Db } from '../../../../src/client/db.ts';
import type { Job } from '../../../../src/client/queues/job.ts';
import type { EngineDriver } from '../../../../src/client/requests/driver.ts';
import { STATE_LIMITS } from '../../../../src/kv/cost/limits.ts';
import type { QuorateError } from '../../../../src/wire/errors.ts';
import { formatEndpoint } from '../../../../src/wire/names/endpoints.ts';
import type { Observation } from '../../invariants/model/invariant.ts';
import type { ScenarioPlan } from '../../node/scenario.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { OperatorScenario } from '../../workload/operator-scenario.ts';
import { simulatedDriver } from '../../workload/recording/simulated-client.ts';
import { ModelAudit } from '../checks/model-audit.ts';
import { BackupRestorer } from '../faults/backup-restorer.ts';
import { MixedVersions } from '../faults/mixed-versions.ts';
import { NO_HEAVY_LOAD } from '../plan/heavy-load.ts';
import { BURST_LATENCY_MS, checkStopDuringBurst, MAX_IN_FLIGHT } from './bursts.ts';
import { IdleWorkers } from './idle-workers.ts';
import { DEDUP_WINDOW_MS, PARKED_QUEUE_NAME, Producer, QUEUE_NAME, RECEIPTS_PREFIX } from './producer.ts';
import { type AttemptOutcome, BACKOFF_MS, MAX_ATTEMPTS, QueueInvariants } from './queue-invariants.ts';
import { RollingUpgrade } from './rolling-upgrade.ts';
import { CLOCK_SKEWS_MS, LAST_TICK_KEY, Ticks } from './ticks.ts';
import { WorkerHost } from './worker-host.ts';

const RETRY = { maxAttempts: MAX_ATTEMPTS, backoffMs: BACKOFF_MS };
const WORKERS = 3;
const FAULTS = 6;
const NODE_FAULTS = ['crash', 'cut', 'sleep'] as const;
const TTL_MS = 800;
const CALL_TIMEOUT_MS = 3_000;
/** How long the run waits for something that must happen once the faults have ended. */
const WAIT_TIMEOUT_MS = DEDUP_WINDOW_MS + 18_000;

interface Program {
  readonly machine: WorkerHost;
  readonly driver: EngineDriver;
  readonly db: Db;
  readonly stop: AbortController;
  readonly kill: () => void;
}

export class QueueRun extends OperatorScenario {
  readonly #invariants = new QueueInvariants(() => this.kernel.now());
  readonly #jobDraws = this.random.stream('jobs');
  readonly #ticks = new Ticks({
    invariants: this.#invariants,
    draws: this.random.stream('ticks'),
    eventually: (invariant, missing) => this.#eventually(invariant, missing),
    fail: this.kernel.fail,
  });
  readonly #workers = new Set<Program>();
  readonly #programs: Program[] = [];
  /** Follows the first cluster. */
  readonly #model = new ModelAudit(this.nodes);
  readonly #versions = new MixedVersions(this.nodes, () => this.nodes);
  readonly #upgrade = this.#drawUpgrade();
  /** The fault that strikes when the new level is proposed. */
  #faultAtRaise: Promise<void> | undefined;
  #isRestored = false;
  #hasFaults = true;

  constructor(plan: ScenarioPlan) {
    const settingsOf: typeof plan.settingsOf = (size) =>
      plan
        .settingsOf(size)
        .map((each) => ({ ...each, limits: { ...each.limits, maxInFlightPerConnection: MAX_IN_FLIGHT } }));
    super({ ...plan, settingsOf }, 'queue');
  }

  protected override counts() {
    const { names, counts } = this.#invariants;
    return {
      operations: names.length,
      committed: this.#model.log.length,
      situations: Object.fromEntries(counts),
    };
  }

  protected override check(seen: Observation): void {
    if (this.#isRestored) return;
    this.#model.observe(seen, this.kernel.now());
    this.#versions.observe(seen, this.kernel.now());
    if (!this.#versions.isRaiseProposed) return;
    this.#faultAtRaise ??= this.#upgrade?.onRaiseProposed().catch(this.kernel.fail);
  }

  override ended(node: SimulatedNode, error: QuorateError | null): void {
    if (!this.#versions.upgradeIfTooOld(node, error?.code ?? '')) super.ended(node, error);
  }

  #drawUpgrade(): RollingUpgrade | null {
    const draws = this.random.stream('upgrade');
    if (draws.chance(50)) return null;
    return new RollingUpgrade({
      nodes: this.nodes,
      versions: this.#versions,
      invariants: this.#invariants,
      draws,
      pause: (ms) => this.operator.pause(ms),
      injectNodeFault: () => this.injectFault(this.draws.pick(NODE_FAULTS)),
      injectWorkerFault: () => this.#injectWorkerFault(),
    });
  }

  protected override async play(): Promise<void> {
    await this.bootstrap();
    for (let left = WORKERS; left > 0; left -= 1) this.#startWorker();
    await Promise.all([this.#injectFaults(), this.#produce()]);
    await this.settle();
    await this.#checkEnds(this.#startProgram().db);
    await new IdleWorkers({
      invariants: this.#invariants,
      draws: this.#jobDraws,
      startProgram: () => this.#startProgram(),
      injectFault: () => this.injectFault(this.draws.pick(NODE_FAULTS)),
      pause: (ms) => this.operator.pause(ms),
      eventually: (invariant, missing) => this.#eventually(invariant, missing),
      fail: this.kernel.fail,
    }).check();
    await this.#checkBurst();
    this.#model.check();
  }

  async #checkBurst(): Promise<void> {
    // The last fault can still cause an election.
    await this.operator.pause(CALL_TIMEOUT_MS);
    await this.settle();
    const busy = this.#startProgram();
    const links = this.nodes.map(({ id }) => ({ from: busy.machine.host, to: id }));
    this.network.conditions.setDistance(links, BURST_LATENCY_MS);
    await checkStopDuringBurst({
      invariants: this.#invariants,
      draws: this.#jobDraws,
      busy,
      other: this.#startProgram(),
      pause: (ms) => this.operator.pause(ms),
      eventually: (invariant, missing) => this.#eventually(invariant, missing),
    });
  }

  async #injectFaults(): Promise<void> {
    await this.#upgrade?.run();
    await this.#faultAtRaise;
    const emptiedAt = this.draws.below(FAULTS);
    const restoredAt = this.draws.below(FAULTS + 2);
    for (let fault = 0; fault < FAULTS; fault += 1) {
      await this.operator.pause(this.draws.pick([200, 500, 1_500]));
      this.#injectWorkerFault();
      if (fault === restoredAt) await this.#restore();
      else await this.injectFault(fault === emptiedAt ? 'empty' : this.draws.pick(NODE_FAULTS));
    }
    this.#hasFaults = false;
  }

  #injectWorkerFault(): void {
    const worker = this.draws.pick([...this.#workers]);
    if (this.draws.chance(45)) {
      this.#replace(worker, this.draws.pick(['killed', 'killed', 'stopped'] as const));
    } else {
      worker.machine.stall(this.draws.between(100, 3 * TTL_MS));
    }
  }

  /**
   * The backup has every committed entry, so the invariants hold across it. The old workers go on, without a
   * cluster.
   */
  async #restore(): Promise<void> {
    const { kernel, network, random, nodes } = this;
    await this.settle();
    for (const node of nodes) node.crash('kill');
    this.#isRestored = true;
    await new Promise((resolve) => {
      const restorer = new BackupRestorer({
        kernel,
        network,
        random,
        nodes,
        stateLimits: STATE_LIMITS,
        snapshotChunkBytes: NO_HEAVY_LOAD.snapshotChunkBytes,
        recording: { kernel, fail: kernel.fail, note: (line) => this.note(line) },
        aheadMs: () => 0,
        log: () => this.#model.log,
        restored: resolve,
      });
      restorer.restore(this.#model.log, nodes, nodes);
    });
    this.#invariants.count('restored queues');
    this.#workers.clear();
    for (let left = WORKERS; left > 0; left -= 1) this.#startWorker();
    await this.settle();
  }

  async #produce(): Promise<void> {
    const producer = new Producer(this.#invariants, this.#jobDraws);
    let { db } = this.#startProgram();
    let isRestored = false;
    while (this.#hasFaults) {
      if (isRestored !== this.#isRestored) {
        db = this.#startProgram().db;
        isRestored = true;
      }
      await producer.step(db);
      if (this.#jobDraws.chance(10)) await this.#ticks.disturb(db);
      await this.operator.pause(this.#jobDraws.pick([0, 0, 20, 400]));
    }
  }

  #startProgram(): Program {
    const host = `w${this.#programs.length + 1}`;
    const draws = this.random.stream(host);
    const machine = new WorkerHost(host, this.kernel, draws.pick(CLOCK_SKEWS_MS));
    const seeds = this.nodes.map(({ settings }) => formatEndpoint(settings.clientListen));
    const reach = { seeds, discover: true, sessions: draws.chance(70), sessionTtlMs: 60_000 };
    const driver = simulatedDriver(machine, this, draws, reach);
    const kill = (): void => {
      this.note(() => `${host} dies`);
      machine.kill();
      this.network.closeConnectionsOf(machine);
    };
    const program = {
      machine,
      driver,
      db: createDb(driver, CALL_TIMEOUT_MS, host),
      stop: new AbortController(),
      kill,
    };
    this.#programs.push(program);
    return program;
  }

  #startWorker(): void {
    const worker = this.#startProgram();
    this.#workers.add(worker);
    const queue = worker.db.queue(QUEUE_NAME, RETRY);
    const options = { ttlMs: TTL_MS, signal: worker.stop.signal };
    const loop = async (): Promise<void> => {
      for (;;) {
        await using job = await queue.take(options);
        const handled = this.#handle(worker, job).then(() => job.done());
        await Promise.allSettled([handled]);
      }
    };
    const concurrency = this.draws.pick([0, 1, 4]);
    const working =
      concurrency === 0
        ? loop()
        : queue.work((job) => this.#handle(worker, job), { ...options, concurrency });
    // Only a worker that was replaced may stop.
    Promise.all([working, this.#ticks.work(worker.db, options)]).catch(
      (error: unknown) => this.#workers.has(worker) && this.kernel.fail(error),
    );
  }

  #replace(worker: Program, how: 'killed' | 'stopped'): void {
    if (how === 'killed') worker.kill();
    else worker.machine.run(() => worker.stop.abort());
    if (this.#workers.delete(worker)) this.#startWorker();
  }

  async #handle(worker: Program, job: Job): Promise<void> {
    if (!worker.machine.isAlive) return;
    const name = job.entry.text();
    const draws = this.#jobDraws;
    this.note(() => `${worker.machine.host} begins attempt ${job.attempt} at ${name} (${job.type})`);
    try {
      this.#invariants.onStart(name, job);
    } catch (violation) {
      // The worker would take it for an error of the job, and try again.
      this.kernel.fail(violation);
    }
    await new Promise<void>((resolve) => worker.driver.schedule(draws.pick([1, 20, 300]), resolve));
    if (job.type === 'kills') {
      this.#replace(worker, 'killed');
      return await new Promise(() => {});
    }
    const end = this.#generateEnd(job);
    this.#invariants.onEnd(name, job, end);
    switch (end.how) {
      case 'handled':
        return;
      case 'failed':
        // The job stores the stack. A real one has paths and line numbers, so the history would depend on
        // the build.
        throw Object.assign(new Error(`${name} failed`), { stack: `at the handler of ${name}` });
      case 'failedForGood':
        return await job.fail(`${name} is invalid`, { retry: false });
      case 'givenBack':
        return await job.giveBack({ delayMs: end.delayMs });
      case 'stored':
        return await this.#storeResult(worker.db, name, job);
    }
  }

  #generateEnd({ type }: Job): AttemptOutcome {
    const draws = this.#jobDraws;
    if (type === 'stores') return { how: 'stored' };
    if (type === 'invalid') return { how: 'failedForGood' };
    if (type === 'yields' && draws.chance(65)) return { how: 'givenBack', delayMs: draws.pick([0, 100]) };
    return { how: type === 'throws' || (type === 'flaky' && draws.chance(50)) ? 'failed' : 'handled' };
  }

  /** Pushes a further job, stores a result and finishes the job, all in one transaction. */
  async #storeResult(db: Db, name: string, job: Job): Promise<void> {
    const next = `${name}, continued with token ${job.token}`;
    this.#invariants.onPush(next, 'transaction', 0);
    await db.transact((tx) => {
      tx.push(db.queue(QUEUE_NAME), next);
      tx.put(RECEIPTS_PREFIX + next, '');
      tx.increment(`results/${name}`);
      tx.complete(job);
    });
    this.#invariants.onPushOutcome(next, 'acknowledged');
  }

  async #checkEnds(db: Db): Promise<void> {
    const queue = db.queue(QUEUE_NAME);
    const longTimeout = { timeoutMs: 30_000 };
    let open = Infinity;
    await this.until(
      () => open === 0,
      async () => {
        await this.operator.pause(1_000);
        const { waiting, delayed, running } = await queue.counts(longTimeout);
        open = waiting + delayed + running;
      },
    );
    await db.queue(PARKED_QUEUE_NAME).purge(longTimeout);
    const dead = new Map<string, number>();
    for await (const { id, entry, attempts } of queue.deadLetters(longTimeout)) {
      this.#invariants.onId(entry.text(), id);
      dead.set(entry.text(), attempts);
      await queue.remove(id, longTimeout);
    }
    for (const name of this.#invariants.names) {
      const [receipt, stored] = await db.getMany([RECEIPTS_PREFIX + name, `results/${name}`], longTimeout);
      const results = Number(stored?.text() ?? 0);
      this.#invariants.checkEnd(name, {
        hasReceipt: receipt !== undefined,
        results,
        deadAfter: dead.get(name),
      });
    }
    await this.#ticks.checkAndRemove(db);
    this.#workers.clear();
    for (const program of this.#programs) this.#replace(program, 'stopped');
    await this.#eventually('an empty queue leaves no keys', async () => {
      const counts = [{ count: { prefix: '~queue/' } }, { count: { prefix: LAST_TICK_KEY } }] as const;
      const [all, lastTick] = (await db.txn({ do: counts }, longTimeout)).results;
      const keys = all - lastTick;
      return keys === 0 ? null : `${keys} are left`;
    });
  }

  async #eventually(invariant: string, missing: () => Promise<string | null>): Promise<void> {
    const deadlineMs = this.kernel.now() + WAIT_TIMEOUT_MS;
    for (let detail = await missing(); detail !== null; detail = await missing()) {
      if (this.kernel.now() > deadlineMs) this.#invariants.violated(invariant, detail);
      await this.operator.pause(250);
    }
  }
}

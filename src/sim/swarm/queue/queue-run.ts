/**
 * One run with the SDK's queue. Some jobs are delayed, some throw, and some kill their worker. Meanwhile workers die and
 * stall, nodes crash, sleep, are cut off and lose their directory, and the cluster is restored from a backup.
 */
import type { Job } from '../../../client/coordination/queue-job.ts';
import { Db } from '../../../client/db.ts';
import type { EngineDriver } from '../../../client/requests/driver.ts';
import { STATE_LIMITS } from '../../../kv/cost/limits.ts';
import type { Entry } from '../../../raft/index.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { formatEndpoint } from '../../../wire/names/endpoints.ts';
import type { Observation } from '../../invariants/model/invariant.ts';
import type { ScenarioPlan } from '../../node/scenario.ts';
import { BackupRestorer } from '../faults/backup-restorer.ts';
import { NOT_HEAVY } from '../plan/heavy-load.ts';
import { OperatedRun } from '../../workload/operated-run.ts';
import { simulatedDriver } from '../../workload/recording/simulated-client.ts';
import { BACKOFF_MS, MAX_ATTEMPTS, QueueInvariants } from './queue-invariants.ts';
import { WorkerMachine } from './worker-machine.ts';

const QUEUE = 'jobs';
const RETRY = { maxAttempts: MAX_ATTEMPTS, backoffMs: BACKOFF_MS };
const TYPES = ['plain', 'plain', 'stores', 'stores', 'stores', 'flaky', 'flaky', 'throws', 'kills'] as const;
const WORKERS = 3;
const FAULTS = 6;
const TTL_MS = 800;
const CALL_MS = 3_000;

interface Program {
  readonly machine: WorkerMachine;
  readonly driver: EngineDriver;
  readonly db: Db;
}

export class QueueRun extends OperatedRun {
  readonly #invariants = new QueueInvariants(() => this.kernel.now());
  readonly #jobDraws = this.random.stream('jobs');
  readonly #workers = new Set<Program>();
  /** The committed log of the first cluster. */
  readonly #log: Entry[] = [];
  #isRestored = false;
  #hasFaults = true;
  #programs = 0;

  constructor(plan: ScenarioPlan) {
    super(plan, 'queue');
  }

  protected override counts() {
    const { names, counts } = this.#invariants;
    return { operations: names.length, committed: this.#log.length, situations: Object.fromEntries(counts) };
  }

  protected override check(seen: Observation): void {
    if (seen.type === 'applied' && !this.#isRestored) this.#log[seen.entry.index - 1] = seen.entry;
  }

  protected override async play(): Promise<void> {
    await this.found();
    for (let left = WORKERS; left > 0; left -= 1) this.#startWorker();
    await Promise.all([this.#injectFaults(), this.#produce()]);
    await this.settle();
    await this.#checkEnds(this.#startProgram().db);
  }

  async #injectFaults(): Promise<void> {
    const [emptiedAt, restoredAt] = [this.draws.below(FAULTS), this.draws.below(FAULTS + 2)];
    for (let fault = 0; fault < FAULTS; fault += 1) {
      await this.operator.pause(this.draws.pick([200, 500, 1_500]));
      const worker = this.draws.pick([...this.#workers]);
      if (this.draws.chance(30)) this.#replace(worker);
      else worker.machine.stall(this.draws.between(100, 3 * TTL_MS));
      if (fault === restoredAt) await this.#restore();
      else
        await this.injectFault(
          fault === emptiedAt ? 'empty' : this.draws.pick(['crash', 'cut', 'sleep'] as const),
        );
    }
    this.#hasFaults = false;
  }

  /** The backup has every committed entry, so the invariants hold across it. The old workers go on, without a cluster. */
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
        snapshotChunkBytes: NOT_HEAVY.snapshotChunkBytes,
        recording: { kernel, fail: kernel.fail, note: (line) => this.note(line) },
        aheadMs: () => 0,
        log: () => this.#log,
        restored: resolve,
      });
      restorer.restore(this.#log, nodes, nodes);
    });
    this.#invariants.count('restored queues');
    this.#workers.clear();
    for (let left = WORKERS; left > 0; left -= 1) this.#startWorker();
    await this.settle();
  }

  async #produce(): Promise<void> {
    const draws = this.#jobDraws;
    let [queue, isRestored] = [this.#startProgram().db.queue(QUEUE), false];
    let number = 0;
    while (this.#hasFaults) {
      number += 1;
      if (isRestored !== this.#isRestored) [queue, isRestored] = [this.#startProgram().db.queue(QUEUE), true];
      const [name, delayMs] = [`job ${number}`, draws.pick([0, 0, 0, 1, 40, 700, 4_000])];
      this.#invariants.onPush(name, delayMs);
      try {
        await queue.push(name, { type: draws.pick(TYPES), delayMs });
        this.#invariants.onAcknowledged(name);
      } catch (error) {
        if (!QuorateError.is(error)) throw error;
      }
      await this.operator.pause(draws.pick([0, 0, 20, 400]));
    }
  }

  #startProgram(): Program {
    this.#programs += 1;
    const host = `w${this.#programs}`;
    const [machine, draws] = [new WorkerMachine(host, this.kernel), this.random.stream(host)];
    const seeds = this.nodes.map(({ settings }) => formatEndpoint(settings.clientListen));
    const reach = { seeds, discover: true, sessions: draws.chance(70), sessionTtlMs: 60_000 };
    const driver = simulatedDriver(machine, this, draws, reach);
    return { machine, driver, db: new Db(driver, CALL_MS, host) };
  }

  #startWorker(): void {
    const worker = this.#startProgram();
    this.#workers.add(worker);
    const queue = worker.db.queue(QUEUE, RETRY);
    const loop = async (): Promise<void> => {
      for (;;) {
        await using job = await queue.take({ ttlMs: TTL_MS });
        const handled = this.#handle(worker, job).then(() => job.done());
        await Promise.allSettled([handled]);
      }
    };
    const concurrency = this.draws.pick([0, 1, 4]);
    const working =
      concurrency === 0
        ? loop()
        : queue.work((job) => this.#handle(worker, job), { concurrency, ttlMs: TTL_MS });
    // Only a worker that was replaced may stop.
    working.catch((error: unknown) => this.#workers.has(worker) && this.kernel.fail(error));
  }

  /** Kills a worker, and starts another one. */
  #replace(worker: Program): void {
    this.note(() => `${worker.machine.host} dies`);
    worker.machine.kill();
    this.network.closeConnectionsOf(worker.machine);
    if (this.#workers.delete(worker)) this.#startWorker();
  }

  async #handle(worker: Program, job: Job): Promise<void> {
    if (!worker.machine.isAlive) return;
    const [name, draws] = [job.entry.text(), this.#jobDraws];
    this.note(() => `${worker.machine.host} begins attempt ${job.attempt} at ${name} (${job.type})`);
    try {
      this.#invariants.onStart(name, job);
    } catch (violation) {
      // The worker would take it for an error of the job, and try again.
      this.kernel.fail(violation);
    }
    await new Promise<void>((resolve) => worker.driver.schedule(draws.pick([1, 20, 300]), resolve));
    if (job.type === 'kills') {
      this.#replace(worker);
      return await new Promise(() => {});
    }
    const fails = job.type === 'throws' || (job.type === 'flaky' && draws.chance(50));
    this.#invariants.onEnd(name, job, fails ? 'failed' : job.type === 'stores' ? 'stored' : 'handled');
    if (fails) throw new Error(`${name} failed`);
    if (job.type !== 'stores') return;
    const result = { increment: `results/${name}`, fence: job };
    await worker.db.txn({ do: [result, { delete: job.entry.key, fence: job }] });
  }

  async #checkEnds(db: Db): Promise<void> {
    const [queue, patient] = [db.queue(QUEUE), { timeoutMs: 30_000 }];
    let open = Infinity;
    await this.until(
      () => open === 0,
      async () => {
        await this.operator.pause(1_000);
        const { waiting, delayed, running } = await queue.counts(patient);
        open = waiting + delayed + running;
      },
    );
    const dead = new Map<string, number>();
    for await (const { id, entry, attempts } of queue.deadJobs(patient)) {
      dead.set(entry.text(), attempts);
      await queue.remove(id, patient);
    }
    for (const name of this.#invariants.names) {
      const results = Number((await db.get(`results/${name}`, patient))?.text() ?? 0);
      this.#invariants.checkEnd(name, { results, deadAfter: dead.get(name) });
    }
    this.#invariants.checkNothingLeft(await db.count({ prefix: '~queue/' }, patient));
  }
}

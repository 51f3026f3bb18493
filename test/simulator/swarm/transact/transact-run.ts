/**
 * One run in which several clients call the SDK's `transact` with random range reads and writes on a few
 * keys. Meanwhile keys expire, the history is compacted, responses are lost, and nodes crash, sleep, are
 * isolated and lose their directory.
 */

import { createDb, type Db } from '../../../../src/client/db.ts';
import { writePayload } from '../../../../src/client/engine/rules/request-payload.ts';
import { isTransient } from '../../../../src/client/engine/rules/retry-policy.ts';
import type { Transaction } from '../../../../src/client/keyspace/transact.ts';
import type { Operation } from '../../../../src/kv/contract/operation-and-query-types.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import { formatEndpoint } from '../../../../src/wire/names/endpoints.ts';
import type { Observation } from '../../invariants/model/invariant.ts';
import type { ScenarioPlan } from '../../node/scenario.ts';
import { OperatorScenario } from '../../workload/operator-scenario.ts';
import { CALL_TIMEOUT_MS } from '../../workload/recording/client-runtime.ts';
import { ClientHost, simulatedDriver } from '../../workload/recording/simulated-client.ts';
import { bytes } from '../../workload/requests/keys.ts';
import { type Attempt, RECEIPT_KEY, TransactInvariants } from './transact-invariants.ts';

/** The last key sorts after the keys of locks and queues, so the SDK splits a range that reaches it. */
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', '~~'];
const HOSTS = ['t1', 't2', 't3'];
/** The load and the faults end after this many runs of a function, which bounds the CPU time of a seed. */
const MAX_ATTEMPTS = 400;

export class TransactRun extends OperatorScenario {
  readonly #invariants = new TransactInvariants(() => this.kernel.now());
  readonly #steps = this.random.stream('transaction steps');
  #compactedCount = 0;

  constructor(plan: ScenarioPlan) {
    super(plan, 'range transactions');
  }

  protected override counts() {
    const { attempts, lastIndex } = this.#invariants;
    const committed = attempts.filter(({ committedRevision }) => committedRevision !== undefined);
    const situations = {
      'range transactions committed': committed.length,
      'range deletes committed': committed.flatMap(({ steps }) => steps).filter((step) => 'deleted' in step)
        .length,
      'range transactions compacted': this.#compactedCount,
    };
    return { operations: attempts.length, committed: lastIndex, situations };
  }

  protected override check(seen: Observation): void {
    if (seen.type === 'applied') this.#invariants.onApplied(seen.entry);
  }

  protected override async play(): Promise<void> {
    await this.bootstrap();
    const seeds = this.nodes.map(({ settings }) => formatEndpoint(settings.clientListen));
    const clients = HOSTS.flatMap((host) => {
      const draws = this.random.stream(host);
      const reach = { seeds, discover: true, sessions: draws.chance(70), sessionTtlMs: 60_000 };
      const driver = simulatedDriver(new ClientHost(host, this.kernel), this, draws, reach);
      const db = createDb(driver, CALL_TIMEOUT_MS, host);
      // Two calls on one client take turns after a conflict.
      return [this.#repeat(() => this.#transact(db)), this.#repeat(() => this.#transact(db))];
    });
    await Promise.all([...clients, this.#repeat(() => this.#interfere()), this.#injectFaults()]);
    await this.settle();
    this.#invariants.checkEnd();
  }

  get #isUnderLoad(): boolean {
    return this.#invariants.attempts.length < MAX_ATTEMPTS;
  }

  async #injectFaults(): Promise<void> {
    while (this.#isUnderLoad) {
      await this.operator.pause(this.draws.pick([300, 1_500]));
      this.network.conditions.responsesLostPercent = this.draws.pick([0, 0, 5]);
      await this.injectFault(this.draws.pick(['crash', 'crash', 'cut', 'sleep', 'empty'] as const));
    }
  }

  async #repeat(action: () => Promise<void>): Promise<void> {
    while (this.#isUnderLoad) {
      await action();
      await this.operator.pause(this.#steps.below(150));
    }
  }

  /**
   * Compacts the history, or sends a count comparison with any operator, of which `transact` uses only one.
   */
  async #interfere(): Promise<void> {
    const draws = this.#steps;
    const key = bytes(draws.pick(KEYS));
    const target = { start: key, end: draws.chance(20) ? null : bytes(draws.pick(KEYS)) };
    const operand = { type: 'count', number: draws.below(4) } as const;
    const plain = { conditions: [], returnPrevious: false };
    const operation: Operation = draws.chance(50)
      ? { type: 'compact', revision: this.#invariants.model.revision }
      : {
          type: 'txn',
          when: [{ target, operator: draws.pick(['=', '!=', '<', '>'] as const), operand }],
          do: [{ type: 'put', key, value: bytes(`raw ${draws.uint32()}`), ...plain }],
          otherwise: [{ type: 'delete', target: { start: key, end: null }, ...plain }],
        };
    await this.operator.sendUnrecorded(writePayload(operation));
  }

  async #transact(db: Db): Promise<void> {
    try {
      const { result: attempt, revision } = await db.transactWithMetadata((tx) => this.#runAttempt(tx), {
        maxAttempts: 4,
      });
      if (attempt.steps.some((step) => !('seen' in step))) attempt.acknowledgedRevision = revision;
    } catch (error) {
      const isConflict = QuorateError.is(error) && error.code === 'CONFLICT';
      if (!isConflict && !isTransient(error)) throw error;
    }
  }

  async #runAttempt(tx: Transaction): Promise<Attempt> {
    const draws = this.#steps;
    const attempt = this.#invariants.beginAttempt();
    try {
      for (let left = draws.between(1, 3); left > 0; left -= 1) {
        if (draws.chance(30)) this.#write(tx, attempt);
        await this.#read(tx, attempt);
        // The pause lets other writes, expiries and compactions happen after the snapshot.
        await this.operator.pause(draws.pick([0, 10, 60]));
      }
    } catch (error) {
      if (QuorateError.is(error) && error.code === 'COMPACTED') this.#compactedCount += 1;
      throw error;
    }
    if (draws.chance(80)) this.#write(tx, attempt);
    this.note(() => `a transaction ends its run ${JSON.stringify(attempt)}`);
    return attempt;
  }

  #write(tx: Transaction, { id, steps }: Attempt): void {
    const draws = this.#steps;
    const key = draws.pick(KEYS);
    tx.put(RECEIPT_KEY, id);
    if (draws.chance(12)) {
      const deleted = { start: draws.pick(KEYS), end: draws.pick([...KEYS, undefined]) };
      tx.delete({ ...deleted, end: deleted.end ?? Uint8Array.of(0xff) });
      steps.push({ deleted });
      if (draws.chance(30)) return;
    }
    if (draws.chance(20)) {
      tx.delete(key);
      steps.push({ key });
      return;
    }
    const value = `${id}.${steps.length}`;
    tx.put(key, value, draws.chance(25) ? { ttlMs: draws.between(1, 500) } : {});
    steps.push({ key, value });
  }

  async #read(tx: Transaction, { steps }: Attempt): Promise<void> {
    const draws = this.#steps;
    const start = draws.pick(KEYS);
    if (draws.chance(15)) {
      const entry = await tx.get(start);
      steps.push({ start, end: `${start}\0`, seen: entry === undefined ? [] : [`${start}=${entry.text()}`] });
      return;
    }
    const range = { start, end: draws.pick([...KEYS.filter((key) => key >= start), undefined]) };
    if (draws.chance(30)) {
      steps.push({ ...range, seen: await tx.count(range) });
      return;
    }
    const page = { after: draws.chance(30) ? draws.pick(KEYS) : undefined, reverse: draws.chance(40) };
    const limit = draws.pick([1, 1, 2, undefined]);
    const seen: string[] = [];
    // A `break` ends some scans in place of the option `limit`.
    const breaks = draws.chance(30);
    for await (const entry of tx.scan(range, breaks ? page : { ...page, limit })) {
      seen.push(`${entry.key}=${entry.text()}`);
      if (breaks && seen.length === limit) break;
    }
    steps.push({ ...range, ...page, limit, seen });
  }
}

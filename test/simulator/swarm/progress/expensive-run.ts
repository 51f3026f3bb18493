/**
 * One run in which the clients of one principal keep sending transactions with many range comparisons.
 *
 * Comparing millions of keys would take seconds of real CPU time. So the run divides the number of keys, the
 * limits of a transaction and the budgets of a turn by `SCALE`. A transaction then takes as many turns as its
 * full-sized counterpart, and each turn takes virtual time.
 */
import { invariant } from '../../../../src/base/assert.ts';
import { type RequestPayload, writePayload } from '../../../../src/client/engine/rules/request-payload.ts';
import { STATE_LIMITS, type StateLimits } from '../../../../src/kv/cost/limits.ts';
import { TURN_BUDGETS } from '../../../../src/server/scheduling/scheduler.ts';
import { DEFAULT_LIMITS } from '../../../../src/wire/node-defaults.ts';
import { InvariantViolation } from '../../invariants/model/invariant.ts';
import type { ScenarioPlan } from '../../node/scenario.ts';
import { ClientRuntime } from '../../workload/recording/client-runtime.ts';
import { bytes } from '../../workload/requests/keys.ts';
import { ProgressScenario } from './progress-scenario.ts';

const MOST_WRITES_ARE_FAST = 'most writes of other clients wait for no expensive transaction';

const SCALE = 128;
/** A full-sized turn compares about 2,000 keys, and a real node needs about a microsecond for each. */
const TURN_MS = 2;
const BUDGETS = {
  apply: { maxUs: TURN_BUDGETS.apply.maxUs / SCALE },
  longReads: { maxUs: TURN_BUDGETS.longReads.maxUs / SCALE },
};
const LIMITS: StateLimits = {
  ...STATE_LIMITS,
  maxTxnReadBytes: STATE_LIMITS.maxTxnReadBytes / SCALE,
  maxTxnReadKeys: Math.floor(STATE_LIMITS.maxTxnReadKeys / SCALE),
};
const KEY_COUNT = 32_000 / SCALE;
const RANGE = { start: bytes('x/'), end: bytes('x0') };
const LOAD_MS = 6_000;
/** Less than the 220 ms that a transaction just within the limit takes. */
const MAX_MEDIAN_PUT_MS = 150;
const TIMEOUT_MS = 10_000;
/** An expiry may wait for a few transactions, both before it is proposed and before it is applied. */
const MAX_LATENESS_UNDER_LOAD_MS = 2_000;

export class ExpensiveRun extends ProgressScenario {
  protected override readonly probeAfterMs = 1_000;
  protected override maxKeyLatenessMs = MAX_LATENESS_UNDER_LOAD_MS;

  constructor(plan: ScenarioPlan) {
    const tuning = { ...plan.tuning, turnMs: TURN_MS, runtimeTuning: { budgets: BUDGETS } };
    super({ ...plan, tuning }, 'expensive requests', LIMITS);
  }

  protected override maxLeaseLatenessMs(): number {
    return MAX_LATENESS_UNDER_LOAD_MS;
  }

  protected override async play(): Promise<void> {
    await this.bootstrap();
    await this.#fillRange();
    this.startChecks();
    const { draws } = this;
    const { maxTxnOps } = DEFAULT_LIMITS;
    const writePercent = draws.pick([0, 50, 100]);
    // Seven comparisons of the range are just within the limit on compared keys.
    const comparisonCounts = draws.pick([[maxTxnOps], [7], [1, 3, 7, maxTxnOps]]);
    const nextRequest = (): RequestPayload =>
      transactionOf(draws.pick(comparisonCounts), draws.chance(writePercent));
    const pipelineDepth = draws.pick([1, 4]);
    for (let instance = draws.pick([1, 16]); instance > 0; instance -= 1) {
      const client = new ClientRuntime(this.connect('expensive', instance), this.kernel);
      for (let i = 0; i < pipelineDepth; i += 1) {
        this.#keepSending(client, nextRequest).catch(this.kernel.fail);
      }
    }
    await this.#checkPutLatency();
  }

  /** Sends one put after another as a different principal for `LOAD_MS`, and checks their median latency. */
  async #checkPutLatency(): Promise<void> {
    const { kernel, operator } = this;
    const put = writePayload(putOf('other'));
    const latenciesMs: number[] = [];
    const untilMs = kernel.now() + LOAD_MS;
    while (kernel.now() < untilMs) {
      const sentAtMs = kernel.now();
      const response = await operator.sendUnrecorded(put);
      latenciesMs.push(response === null ? Infinity : kernel.now() - sentAtMs);
      await operator.pause(10);
    }
    const slowCount = latenciesMs.filter((ms) => ms > MAX_MEDIAN_PUT_MS).length;
    if (2 * slowCount <= latenciesMs.length) return;
    const detail = `${slowCount} of ${latenciesMs.length} puts took more than ${MAX_MEDIAN_PUT_MS} ms`;
    throw new InvariantViolation(MOST_WRITES_ARE_FAST, null, kernel.now(), detail);
  }

  async #fillRange(): Promise<void> {
    const puts = Array.from({ length: KEY_COUNT }, (_, i) =>
      this.operator.sendUnrecorded(writePayload(putOf(`x/${i}`))),
    );
    invariant(!(await Promise.all(puts)).includes(null), 'the range must be filled');
  }

  async #keepSending(client: ClientRuntime, nextRequest: () => RequestPayload): Promise<void> {
    while (!this.isOver) {
      const response = await client.sendUnrecorded(nextRequest(), TIMEOUT_MS);
      this.count(response === null ? 'expensive transactions failed' : 'expensive transactions evaluated');
      await client.pause(1);
    }
  }
}

/** Returns a transaction whose comparisons hold for every key, so that none of them ends early. */
function transactionOf(comparisonCount: number, isWrite: boolean): RequestPayload {
  const compare = { target: RANGE, operator: '>', operand: { type: 'modRevision', number: 0 } } as const;
  const when = Array.from({ length: comparisonCount }, () => compare);
  const txn = { type: 'txn', when, do: [], otherwise: [] } as const;
  return isWrite
    ? writePayload({ ...txn, do: [putOf('x/0')] })
    : { kind: 'read', level: 'linearizable', minRevision: 0, query: txn };
}

function putOf(key: string) {
  return { type: 'put', key: bytes(key), value: bytes(''), conditions: [], returnPrevious: false } as const;
}

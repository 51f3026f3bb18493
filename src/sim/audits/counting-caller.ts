/**
 * A simulated client that increments one counter and determines the outcome of every increment. It retries an increment
 * that was not applied. If the outcome is unknown, it sends `resolve` requests until the cluster reports the outcome.
 */
import type { Driver } from '../../client/requests/driver.ts';
import type { Answer } from '../../client/engine/state/request.ts';
import { sequenceOf } from '../../client/requests/resolve.ts';
import type { Reply } from '../../kv/contract/operation.ts';
import { QuorateError } from '../../wire/errors.ts';
import { encodeOperation } from '../../wire/operations/operation-codec.ts';
import type { RandomStream } from '../kernel/random.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { Work } from '../../client/engine/rules/work.ts';

export const COUNTER: Uint8Array = Buffer.from('counter');
/**
 * The request timeouts, of which each increment picks one at random. The shortest should expire before the SDK retries
 * the request, which leaves the outcome of the increment unknown.
 */
const TIMEOUTS_MS = [300, 1_500, 5_000] as const;
const RESOLVE_MS = 5_000;
const PAUSE_MS = 50;

export interface Counts {
  /** The values that the increments returned. */
  readonly values: bigint[];
  /** The number of increments whose outcome was unknown at first and was then resolved by asking the cluster. */
  resolved: number;
  /** The number of increments that were not applied and were retried. */
  again: number;
  /** One error text for each increment whose outcome could not be determined. */
  readonly lost: string[];
}

type Outcome = { readonly type: 'done'; readonly value: bigint } | { readonly type: 'not done' | 'lost' };

interface CountingCallerParts {
  readonly driver: Driver;
  readonly draws: RandomStream;
  readonly kernel: Kernel;
  readonly counts: Counts;
}

export class CountingCaller {
  readonly #driver: Driver;
  readonly #draws: RandomStream;
  readonly #kernel: Kernel;
  readonly #counts: Counts;

  constructor({ driver, draws, kernel, counts }: CountingCallerParts) {
    this.#driver = driver;
    this.#draws = draws;
    this.#kernel = kernel;
    this.#counts = counts;
  }

  /** Increments the counter repeatedly, one request at a time, while `next` returns true. */
  async countWhile(next: () => boolean): Promise<void> {
    while (next()) await this.#countOne();
  }

  async #countOne(): Promise<void> {
    for (;;) {
      const outcome = await this.#increment();
      if (outcome.type === 'done') this.#counts.values.push(outcome.value);
      if (outcome.type !== 'not done') return;
      this.#counts.again += 1;
      await this.#pause();
    }
  }

  async #increment(): Promise<Outcome> {
    const operation = encodeOperation({ type: 'increment', key: COUNTER, by: 1n });
    const answer = await this.#ask({ kind: 'write', operation }, this.#draws.pick(TIMEOUTS_MS));
    if (!QuorateError.is(answer)) return this.#outcomeOf(replyIn(answer));
    if (answer.outcome !== 'unknown') return { type: 'not done' };
    const name = answer.details.operation;
    return name === undefined ? this.#lost(answer.message) : await this.#resolve(name);
  }

  async #resolve(name: string): Promise<Outcome> {
    const { session, sequence } = sequenceOf(name);
    const operation = encodeOperation({ type: 'resolve', session, sequence });
    for (;;) {
      const answer = await this.#ask({ kind: 'repeat', operation }, RESOLVE_MS);
      if (QuorateError.is(answer)) {
        await this.#pause();
        continue;
      }
      const reply = replyIn(answer);
      if (reply.type !== 'resolve') return this.#outcomeOf(reply);
      this.#driver.resolved(session, sequence);
      this.#counts.resolved += 1;
      const { resolution } = reply;
      return resolution.type === 'never' ? { type: 'not done' } : this.#outcomeOf(resolution.reply);
    }
  }

  #outcomeOf(reply: Reply): Outcome {
    if (reply.type === 'increment') return { type: 'done', value: reply.value };
    return this.#lost(reply.type === 'failure' ? reply.failure.code : reply.type);
  }

  #lost(why: string): Outcome {
    this.#counts.lost.push(why);
    return { type: 'lost' };
  }

  async #ask(work: Work, timeoutMs: number): Promise<Answer | QuorateError> {
    try {
      return await this.#driver.call(work, { timeoutMs, signal: undefined });
    } catch (error) {
      if (QuorateError.is(error)) return error;
      throw error;
    }
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      this.#kernel.schedule(PAUSE_MS, () => {
        this.#kernel.promised();
        resolve();
      });
    });
  }
}

function replyIn(answer: Answer): Reply {
  if (answer.type !== 'written') throw new Error(`a write was answered by ${answer.type}`);
  return answer.reply;
}

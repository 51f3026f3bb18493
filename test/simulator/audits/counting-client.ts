/**
 * A simulated client that increments one counter and determines the outcome of every increment. It retries an
 * increment that was not applied. If the outcome is unknown, it sends `resolve` requests until the cluster
 * reports the outcome.
 */

import type { RandomStream } from '../../../src/base/seeded-random.ts';
import {
  type RequestPayload,
  resolvePayload,
  writePayload,
} from '../../../src/client/engine/rules/request-payload.ts';
import type { ResponseMessage } from '../../../src/client/engine/state/request.ts';
import type { EngineDriver } from '../../../src/client/requests/driver.ts';
import { parseWriteId } from '../../../src/client/requests/resolve-write.ts';
import type { OperationResponse } from '../../../src/kv/contract/operation-and-query-types.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import type { Kernel } from '../kernel/kernel.ts';

export const COUNTER_KEY: Uint8Array = Buffer.from('counter');
/**
 * The request timeouts, of which each increment picks one at random. The shortest should expire before the
 * SDK retries the request, which leaves the outcome of the increment unknown.
 */
const TIMEOUTS_MS = [300, 1_500, 5_000] as const;
const RESOLVE_TIMEOUT_MS = 5_000;
const PAUSE_MS = 50;

export interface IncrementCounts {
  /** The values that the increments returned. */
  readonly values: bigint[];
  /**
   * The number of increments whose outcome was unknown at first and was then resolved by asking the cluster.
   */
  resolved: number;
  /** The number of increments that were not applied and were retried. */
  again: number;
  /** One error text for each increment whose outcome could not be determined. */
  readonly lost: string[];
}

type IncrementOutcome =
  { readonly type: 'done'; readonly value: bigint } | { readonly type: 'not done' | 'lost' };

interface CountingClientParts {
  readonly driver: EngineDriver;
  readonly draws: RandomStream;
  readonly kernel: Kernel;
  readonly counts: IncrementCounts;
}

export class CountingClient {
  readonly #driver: EngineDriver;
  readonly #draws: RandomStream;
  readonly #kernel: Kernel;
  readonly #counts: IncrementCounts;

  constructor({ driver, draws, kernel, counts }: CountingClientParts) {
    this.#driver = driver;
    this.#draws = draws;
    this.#kernel = kernel;
    this.#counts = counts;
  }

  /** Increments the counter repeatedly, one request at a time, while `next` returns true. */
  async incrementWhile(next: () => boolean): Promise<void> {
    while (next()) await this.#incrementWithRetry();
  }

  async #incrementWithRetry(): Promise<void> {
    for (;;) {
      const outcome = await this.#increment();
      if (outcome.type === 'done') this.#counts.values.push(outcome.value);
      if (outcome.type !== 'not done') return;
      this.#counts.again += 1;
      await this.#pause();
    }
  }

  async #increment(): Promise<IncrementOutcome> {
    const write = writePayload({ type: 'increment', key: COUNTER_KEY, by: 1n });
    const response = await this.#request(write, this.#draws.pick(TIMEOUTS_MS));
    if (!QuorateError.is(response)) return this.#outcomeOf(responseIn(response));
    if (response.outcome !== 'unknown') return { type: 'not done' };
    const name = response.details.operation;
    return name === undefined
      ? this.#recordUnknownOutcome(response.message)
      : await this.#resolveUnknownWrite(name);
  }

  async #resolveUnknownWrite(name: string): Promise<IncrementOutcome> {
    const resolve = resolvePayload(parseWriteId(name));
    for (;;) {
      const reply = await this.#request(resolve, RESOLVE_TIMEOUT_MS);
      if (QuorateError.is(reply)) {
        await this.#pause();
        continue;
      }
      const response = responseIn(reply);
      if (response.type !== 'resolve') return this.#outcomeOf(response);
      this.#counts.resolved += 1;
      const { resolution } = response;
      return resolution.type === 'never' ? { type: 'not done' } : this.#outcomeOf(resolution.response);
    }
  }

  #outcomeOf(response: OperationResponse): IncrementOutcome {
    if (response.type === 'increment') return { type: 'done', value: response.value };
    return this.#recordUnknownOutcome(response.type === 'failure' ? response.failure.code : response.type);
  }

  #recordUnknownOutcome(why: string): IncrementOutcome {
    this.#counts.lost.push(why);
    return { type: 'lost' };
  }

  async #request(work: RequestPayload, timeoutMs: number): Promise<ResponseMessage | QuorateError> {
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
        this.#kernel.expectMicrotasks();
        resolve();
      });
    });
  }
}

function responseIn(response: ResponseMessage): OperationResponse {
  if (response.type !== 'writeResponse') {
    throw new Error(`a write received a response of type ${response.type}`);
  }
  return response.response;
}

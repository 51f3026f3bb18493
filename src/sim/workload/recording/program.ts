/** Helpers for simulated clients: sleeping in virtual time, and sending requests that the history does not record. */
import type { Driver } from '../../../client/requests/driver.ts';
import type { Answer } from '../../../client/engine/state/request.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { encodeOperation } from '../../../wire/operations/operation-codec.ts';
import type { Kernel } from '../../kernel/kernel.ts';
import type { Work } from '../../../client/engine/rules/work.ts';

export const CALL_MS = 3_000;

export class Program {
  readonly #driver: Driver;
  readonly #kernel: Kernel;

  constructor(driver: Driver, kernel: Kernel) {
    this.#driver = driver;
    this.#kernel = kernel;
  }

  now(): number {
    return this.#kernel.now();
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#kernel.schedule(Math.max(0, ms), () => {
        this.#kernel.promised();
        resolve();
      });
    });
  }

  /** Sends a request without recording it in the history. Returns null if the request fails with a QuorateError. */
  async unrecorded(work: Work): Promise<Answer | null> {
    try {
      return await this.#driver.call(work, { timeoutMs: CALL_MS, signal: undefined });
    } catch (error) {
      if (QuorateError.is(error)) return null;
      throw error;
    }
  }
}

/** Returns the request for a lease whose id the cluster chooses. `leaseOf` extracts the id from the answer. */
export function leaseGrant(ttlMs: number): Work {
  return { kind: 'write', operation: encodeOperation({ type: 'leaseGrant', id: 0n, ttlMs }) };
}

/** Returns the lease id in the answer to a grant; null if the grant was refused or had no answer. */
export function leaseOf(answer: Answer | null): bigint | null {
  return answer?.type === 'written' && answer.reply.type === 'leaseGrant' ? answer.reply.lease : null;
}

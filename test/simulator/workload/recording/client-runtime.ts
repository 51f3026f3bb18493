/**
 * Helpers for simulated clients: sleeping in virtual time, and sending requests that the history does not
 * record.
 */

import { type RequestPayload, writePayload } from '../../../../src/client/engine/rules/request-payload.ts';
import type { ResponseMessage } from '../../../../src/client/engine/state/request.ts';
import type { EngineDriver } from '../../../../src/client/requests/driver.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import type { Kernel } from '../../kernel/kernel.ts';

export const CALL_TIMEOUT_MS = 3_000;

export class ClientRuntime {
  readonly #driver: EngineDriver;
  readonly #kernel: Kernel;

  constructor(driver: EngineDriver, kernel: Kernel) {
    this.#driver = driver;
    this.#kernel = kernel;
  }

  now(): number {
    return this.#kernel.now();
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#kernel.schedule(Math.max(0, ms), () => {
        this.#kernel.expectMicrotasks();
        resolve();
      });
    });
  }

  /**
   * Sends a request without recording it in the history. Returns null if the request fails with a
   * QuorateError.
   */
  async sendUnrecorded(work: RequestPayload, timeoutMs = CALL_TIMEOUT_MS): Promise<ResponseMessage | null> {
    try {
      return await this.#driver.call(work, { timeoutMs, signal: undefined });
    } catch (error) {
      if (QuorateError.is(error)) return null;
      throw error;
    }
  }
}

/**
 * Returns the request for a lease whose id the cluster chooses. `grantedLeaseId` extracts the id from the
 * response.
 */
export function leaseGrantRequest(ttlMs: number): RequestPayload {
  return writePayload({ type: 'leaseGrant', id: 0n, ttlMs });
}

/** Returns the lease id in the response to a grant; null if the grant was rejected or had no response. */
export function grantedLeaseId(response: ResponseMessage | null): bigint | null {
  return response?.type === 'writeResponse' && response.response.type === 'leaseGrant'
    ? response.response.lease
    : null;
}

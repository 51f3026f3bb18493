/**
 * Limits the size of a response. A node builds each response whole, sends it in one frame, and may store it
 * in a session. Without a limit, a get that names a large key a thousand times could stall the leader until
 * it is deposed.
 */
import { ResponseSize } from '../../ops/response-size.ts';
import type { StepFailure } from '../contract/operation-and-query-types.ts';
import type { StateLimits } from './limits.ts';

export type ResultTooLarge = Extract<StepFailure, { code: 'RESULT_TOO_LARGE' }>;

export class ResponseBudget {
  readonly #size = new ResponseSize();
  readonly #maxBytes: number;
  readonly #roomBytes: number;

  /** `roomBytes` is the largest response that the request's session can store. */
  constructor({ maxResponseBytes }: StateLimits, roomBytes = Number.POSITIVE_INFINITY) {
    this.#maxBytes = maxResponseBytes;
    this.#roomBytes = roomBytes;
  }

  get bytes(): number {
    return this.#size.bytes;
  }

  /**
   * Counts a response or a part of it. Returns a failure if the response is now too large; otherwise null.
   */
  add(part: unknown): ResultTooLarge | null {
    const { bytes, recordCount, recordBytes } = this.#size.add(part);
    // A value may be larger than the limit, and must still be readable.
    const limitedBytes = recordCount === 1 ? bytes - recordBytes : bytes;
    if (limitedBytes > this.#maxBytes) return { code: 'RESULT_TOO_LARGE', limit: this.#maxBytes };
    return bytes > this.#roomBytes ? { code: 'RESULT_TOO_LARGE', limit: this.#roomBytes } : null;
  }
}

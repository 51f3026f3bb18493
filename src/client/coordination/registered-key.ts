/**
 * Repairs the key of a registration after a put has detached it from its lease. Without a lease, the key
 * would outlive its process.
 *
 *   versions of the key, oldest first      the key
 *   our lease, none                        is ours: attach it again, or delete it if the registration stops
 *   our lease, another lease, none         belongs to a successor
 *   our lease, deleted, none               was lost, and the registration starts again
 */
import { QuorateError } from '../../wire/errors.ts';
import type { CallOptions } from '../arguments/options.ts';
import { CLEANUP_LIMITS } from '../requests/request-sender.ts';
import { unwrapWriteResponse } from '../requests/responses.ts';
import { untraced } from '../requests/untraced.ts';
import type { CoordinationContext } from './lock-handle.ts';

/** How many versions are searched for the last lease, which a poll or a watch that lags may have missed. */
const HISTORY_LIMIT = 16;

export interface RegistrationPut {
  readonly key: Uint8Array;
  readonly lease: bigint;
  readonly revision: number;
}

export class RegisteredKey {
  readonly #context: CoordinationContext;
  readonly #put: RegistrationPut;
  #lastSeenLease: bigint;
  /** Whether a version without a lease has been seen since `reattach` last looked at the key. */
  mayBeDetached = false;

  constructor(context: CoordinationContext, put: RegistrationPut) {
    this.#context = context;
    this.#put = put;
    this.#lastSeenLease = put.lease;
  }

  get key(): Uint8Array {
    return this.#put.key;
  }

  /** Records the lease of a later version of the key; 0 if it has none. */
  observe(lease: bigint): void {
    if (lease === 0n) this.mayBeDetached = true;
    else this.#lastSeenLease = lease;
  }

  /** Attaches the key to the lease if it is detached. The key keeps its value, and loses its TTL. */
  async reattach(signal: AbortSignal): Promise<void> {
    const { key, lease } = this.#put;
    const options = untraced({ signal });
    this.mayBeDetached = false;
    try {
      await this.#writeIfDetached(options, async (modRevision) => {
        const conditions = [{ type: 'revision', modRevision }] as const;
        const put = { type: 'put', key, value: 'keep', lease, conditions, returnPrevious: false } as const;
        unwrapWriteResponse('put', await this.#context.calls.base.write(options, put));
      });
    } catch (error) {
      this.mayBeDetached = true;
      throw error;
    }
  }

  /** Deletes the key if it is detached, so that revoking the lease has left it behind. */
  async deleteIfDetached(): Promise<void> {
    const { store } = this.#context;
    const options = untraced(CLEANUP_LIMITS);
    await this.#writeIfDetached(options, (ifRevision) =>
      store.delete(this.#put.key, untraced({ ...options, ifRevision })),
    );
  }

  /** Calls `write` with the revision of the detached key, and again after each conflict. */
  async #writeIfDetached(options: CallOptions, write: (revision: number) => Promise<unknown>): Promise<void> {
    const { calls } = this.#context;
    // The deadline ends the loop if another client keeps writing the key.
    const limits = calls.startTimeout(calls.base.limits(options));
    for (;;) {
      const revision = await this.#detachedRevision(limits());
      if (revision === null) return;
      try {
        await write(revision);
        return;
      } catch (error) {
        if (!QuorateError.is(error) || error.code !== 'CONFLICT') throw error;
      }
    }
  }

  /** Returns the revision of the key if it is ours and has no lease; otherwise null. */
  async #detachedRevision(limits: CallOptions): Promise<number | null> {
    const { key, lease, revision } = this.#put;
    const options = untraced({ ...limits, limit: HISTORY_LIMIT });
    const { versions } = await this.#context.store.history(key, options);
    const current = versions[0]?.entry;
    if (current === undefined || current.lease !== 0n || current.createRevision > revision) return null;
    const lastLease = versions.find(({ entry }) => entry?.lease !== 0n)?.entry?.lease ?? this.#lastSeenLease;
    return lastLease === lease ? current.modRevision : null;
  }
}

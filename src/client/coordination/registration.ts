/** Implements `keepRegistered`, which keeps a key on a lease and writes it again after each loss. */
import { QuorateError } from '../../wire/errors.ts';
import { checkFunction, checkOptionNames } from '../arguments/checked-options.ts';
import { keyText } from '../arguments/keys.ts';
import { isTransient } from '../engine/rules/retry-policy.ts';
import { CLEANUP_LIMITS } from '../requests/request-sender.ts';
import { untraced } from '../requests/untraced.ts';
import { type CoordinationContext, DEFAULT_LOCK_TTL_MS, isLeaseGone } from './lock-handle.ts';
import { addErrorContext } from './named-errors.ts';

/** Options of `keepRegistered`. */
export interface RegistrationOptions {
  /**
   * How long the key outlives a crashed or disconnected client, in whole milliseconds; at least 100.
   *
   * @defaultValue `10000`
   */
  readonly ttlMs?: number | undefined;

  /** Stops the registration. The SDK then deletes the key, and the call resolves. */
  readonly signal?: AbortSignal | undefined;

  /**
   * Called with `LEASE_NOT_FOUND` each time that the key may have been lost, and with the error of each failed attempt
   * to write it. The next attempt waits for this function. If it throws, the call rejects.
   *
   * An overwrite by another client is not reported as a loss.
   *
   * @defaultValue a rate-limited process warning, or a console warning in browsers
   */
  readonly onError?: ((error: QuorateError) => unknown) | undefined;
}

interface Registration {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Limits the load if the cluster keeps rejecting the key, or another client keeps deleting it. */
const RETRY_DELAY_MS = 250;

export async function keepRegistered(
  context: CoordinationContext,
  registration: Registration,
  options: RegistrationOptions,
): Promise<void> {
  checkOptionNames('keepRegistered', options);
  const { calls, leases } = context;
  const { signal, onError = (error) => calls.driver.warn(error) } = options;
  checkFunction('onError', onError);
  const wasClosed = calls.driver.isClosed;
  for (;;) {
    try {
      return await registerOnce(context, registration, options);
    } catch (error) {
      if (!QuorateError.is(error)) throw error;
      if (signal?.aborted === true || (leases.isClosing && !wasClosed)) return;
      const named = addErrorContext(keyText(registration.key), error, ' could not be registered');
      if (error.code !== 'TOO_MANY_LEASES' && !isLeaseGone(error) && !isTransient(error)) throw named;
      await onError(named);
      await calls.pause(RETRY_DELAY_MS, { timeoutMs: RETRY_DELAY_MS, signal });
    }
  }
}

/** Holds the key on one lease. Returns when the signal aborts, and throws when the key is lost. */
async function registerOnce(
  { calls, leases, store, monitor }: CoordinationContext,
  { key, value }: Registration,
  { ttlMs = DEFAULT_LOCK_TTL_MS, signal }: RegistrationOptions,
): Promise<void> {
  const lease = await leases.grantRenewed(untraced({ ttlMs, signal }));
  const undo: (() => void)[] = [];
  try {
    const { revision } = await store.put(key, value, untraced({ lease, signal }));
    undo.push(monitor.monitor({ key, revision }, lease));
    await new Promise((resolve) => {
      for (const end of [signal, lease.lost]) {
        if (end?.aborted === true) resolve(end.reason);
        else undo.push(calls.driver.onAbort(end, resolve));
      }
    });
    if (!lease.lost.aborted) return;
    const cause = addErrorContext(keyText(key), lease.lost.reason, ' was lost');
    throw new QuorateError('LEASE_NOT_FOUND', cause.message, { cause });
  } finally {
    for (const each of undo) each();
    // A lease that was not renewed in time may still exist. It is left to expire, so that the next put takes its key
    // over without a deletion.
    if (!lease.lost.aborted) await calls.waitAtMost(lease.end(), CLEANUP_LIMITS);
  }
}

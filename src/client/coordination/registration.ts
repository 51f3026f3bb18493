/** Implements `keepRegistered`, which keeps a key on a lease and writes it again after each loss. */
import { exponentialBackoffMs, withEqualJitter } from '../../base/backoff.ts';
import { hasCode, QuorateError } from '../../wire/errors.ts';
import type { Operation } from '../../wire/messages/client-protocol.ts';
import { checkFunction } from '../arguments/checked-options.ts';
import { keyText } from '../arguments/keys.ts';
import { isTransient } from '../engine/rules/retry-policy.ts';
import { CLEANUP_TIMEOUT_MS } from '../engine/rules/timeouts-and-limits.ts';
import { isLeaseGone } from '../leases/lease.ts';
import type { Call } from '../requests/call.ts';
import type { Registration } from '../requests/registered-keys.ts';
import { pause, waitAtMost } from '../requests/waits.ts';
import { type CoordinationContext, DEFAULT_LOCK_TTL_MS } from './lock-handle.ts';
import { addErrorContext } from './named-errors.ts';
import { type RegistrationPut, writeIfDetached } from './registered-key.ts';

/** Options of `keepRegistered`. */
export interface RegistrationOptions {
  /**
   * How long the key outlives a crashed or disconnected client, in milliseconds; at least 100, rounded up.
   *
   * @defaultValue `10000`
   */
  readonly ttlMs?: number | undefined;

  /** Stops the registration. The SDK then deletes the key, and the call resolves. */
  readonly signal?: AbortSignal | undefined;

  /**
   * Called with `LEASE_NOT_FOUND` each time that the key may have been lost, and with the error of each
   * failed attempt to write it. The next attempt waits for this function. If it throws, the call rejects. A
   * key counts as possibly lost once `ttlMs` has passed without a successful renewal, even if it then
   * survives the outage.
   *
   * An overwrite by another client is not reported as a loss.
   *
   * @defaultValue a rate-limited process warning, or a console warning in browsers
   */
  readonly onError?: ((error: QuorateError) => unknown) | undefined;
}

/** Limits the load if the cluster keeps rejecting the key, or another client keeps deleting it. */
const RETRY_DELAY_MS = 250;
/**
 * The delay doubles after each failed attempt, because a fleet that retries quickly keeps a cluster
 * overloaded.
 */
const MAX_RETRY_DELAY_MS = 4_000;
/**
 * The shortest timeout of each request after one has timed out. On very slow disks, a write waits for two
 * syncs of 5 s.
 */
export const SLOW_TIMEOUT_MS = 15_000;

export async function keepRegistered(
  context: CoordinationContext,
  key: Uint8Array,
  value: Uint8Array,
  options: RegistrationOptions,
): Promise<void> {
  const { onError = (error) => context.root.driver.warn(error) } = options;
  checkFunction('onError', onError);
  // Copy the bytes, because the caller may change them before they are written again.
  const registration: Registration = {
    key: new Uint8Array(key),
    value: new Uint8Array(value),
    revision: 0,
    writes: new Set(),
  };
  const unregister = context.root.registeredKeys.add(registration);
  try {
    for await (const error of registerUntilStopped(context, registration, options)) {
      await context.root.outsideTransact(() => onError(error));
    }
  } finally {
    unregister();
  }
}

/** Writes the key again after each loss, and yields the errors that the application must be told of. */
async function* registerUntilStopped(
  context: CoordinationContext,
  registration: Registration,
  options: RegistrationOptions,
): AsyncGenerator<QuorateError, void, undefined> {
  const { renewer } = context;
  const { base, driver } = context.root;
  const { signal } = options;
  const wasClosed = driver.isClosed;
  const isStopped = (): boolean => signal?.aborted === true || (renewer.isClosing && !wasClosed);
  let timeoutMs: number | undefined;
  let failureCount = 0;
  do {
    try {
      const call = base.untraced().with({ signal, timeoutMs });
      for await (const loss of registerOnce(context, call, registration, options)) {
        if (!isStopped()) yield loss;
      }
      failureCount = 0;
    } catch (error) {
      if (!QuorateError.is(error)) throw error;
      if (isStopped()) return;
      const named = addErrorContext(keyText(registration.key), error, ' could not be registered');
      if (error.code !== 'TOO_MANY_LEASES' && !isLeaseGone(error) && !isTransient(error)) throw named;
      timeoutMs = error.code === 'TIMEOUT' ? Math.max(SLOW_TIMEOUT_MS, base.timeoutMs) : undefined;
      failureCount += 1;
      yield named;
    }
    const backoffMs = exponentialBackoffMs(RETRY_DELAY_MS, failureCount, MAX_RETRY_DELAY_MS);
    const delayMs = failureCount === 0 ? backoffMs : withEqualJitter(backoffMs, driver.random());
    if (!isStopped()) await pause(driver, delayMs, signal);
    // A write that was applied before the loss may still be acknowledged. Each ends by its own timeout.
    const written = Promise.allSettled(registration.writes);
    if (!isStopped()) await waitAtMost(driver, written, Infinity, signal);
  } while (!isStopped());
}

/**
 * Holds the key on one lease, until the signal aborts or the key is known to be gone. Yields an error for
 * each possible loss. A lease that was not renewed in time is kept, because it usually outlives an outage. A
 * new lease would need two more writes from every client, just when the cluster is slow.
 */
async function* registerOnce(
  context: CoordinationContext,
  call: Call,
  registration: Registration,
  { ttlMs = DEFAULT_LOCK_TTL_MS }: RegistrationOptions,
): AsyncGenerator<QuorateError, void, undefined> {
  const { renewer, store, monitor } = context;
  const { base, driver, signal } = call;
  const { key } = registration;
  const lossError = (reason: QuorateError, event: string): QuorateError => {
    const cause = addErrorContext(keyText(key), reason, event);
    return new QuorateError('LEASE_NOT_FOUND', cause.message, { cause });
  };

  const { lease, write } = await renewer.grantWith(call, ttlMs, {
    send: (id) => restore(context, call, registration, id),
    recover: async (_, error) => {
      if (!keepsLeaseAfter(error)) throw error;
      return undefined;
    },
  });
  let stopMonitoring: (() => void) | undefined;
  let wake: (() => void) | undefined;
  const ended = new AbortController();
  const end = (): void => {
    ended.abort();
    wake?.();
  };
  lease.onOverdue = () => wake?.();
  const stopListening = [signal, lease.lost].map((cause) => driver.onAbort(cause, end));
  if (signal?.aborted === true || lease.lost.aborted) end();
  try {
    const { revision } = await write(call);
    const put: RegistrationPut = { key, lease: lease.id, revision, seenLease: lease.id };
    let mayBeDetached = false;
    lease.afterRevoke = async (deletedCount) => {
      const wasLost = lease.lost.aborted && !renewer.isClosing;
      if (deletedCount > 0 || wasLost) return;
      // The revocation leaves a detached key behind.
      const cleanup = base.untraced().withTimeout(CLEANUP_TIMEOUT_MS);
      await writeIfDetached(context, cleanup, put, (ifRevision) =>
        store(cleanup).delete(key, { ifRevision }),
      );
    };
    const onPut = (putLease: bigint): void => {
      if (putLease === 0n) mayBeDetached = true;
      else put.seenLease = putLease;
      wake?.();
    };
    // Renewals detect an expiry too, so only the writes of other clients depend on this watch.
    stopMonitoring = monitor.monitor({ key, revision }, lease, { urgency: 'low', onPut });
    let reported: QuorateError | null = null;
    while (!ended.signal.aborted) {
      if (lease.overdue !== null && lease.overdue !== reported) {
        reported = lease.overdue;
        yield lossError(reported, ' may have been lost');
      } else if (mayBeDetached) {
        mayBeDetached = false;
        for await (const error of reattach(context, put, ended.signal)) {
          mayBeDetached = true;
          yield error;
        }
      } else {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
    }
    const isReported = reported !== null && reported === lease.overdue;
    if (lease.lost.aborted && !isReported) yield lossError(lease.lost.reason, ' was lost');
  } catch (error) {
    if (keepsLeaseAfter(error)) lease.abandon(error);
    throw error;
  } finally {
    stopMonitoring?.();
    for (const stop of stopListening) stop();
    // A lost lease may still exist. It is left to expire, so that the next put takes its key over without a
    // deletion.
    if (!lease.lost.aborted) await waitAtMost(driver, lease.end());
  }
}

/**
 * Writes the key with a lease. The client's unfinished writes of the key are applied first, so if there are
 * any, an existing key keeps its value.
 */
async function restore(
  { store }: CoordinationContext,
  call: Call,
  { key, value, writes }: Registration,
  lease: bigint,
): Promise<{ readonly revision: number }> {
  if (writes.size === 0) return await store(call).put(key, value, { lease });
  const attach = attachStep(key, lease);
  const when = [
    { target: { start: key, end: null }, operator: '=', operand: { type: 'version', number: 0 } },
  ] as const;
  const txn = { type: 'txn', when, do: [{ ...attach, value }], otherwise: [attach] } as const;
  return await call.execute(txn);
}

/** Returns a put that attaches a key to a lease. The key keeps its value, and loses its TTL. */
function attachStep(key: Uint8Array, lease: bigint): Extract<Operation, { type: 'put' }> {
  return { type: 'put', key, value: 'keep', lease, conditions: [], returnPrevious: false };
}

/** After a timeout the put may still be applied, and a revocation would then delete the key. */
function keepsLeaseAfter(error: unknown): error is QuorateError {
  return hasCode(error, 'TIMEOUT');
}

/**
 * Attaches a detached key again. After a transient error, yields it and pauses. The registration keeps its
 * lease meanwhile, because starting again would replace the key's value.
 */
async function* reattach(
  context: CoordinationContext,
  put: RegistrationPut,
  signal: AbortSignal,
): AsyncGenerator<QuorateError, void, undefined> {
  const call = context.root.base.untraced().with({ signal });
  try {
    await writeIfDetached(context, call, put, async (modRevision) => {
      const operation = {
        ...attachStep(put.key, put.lease),
        conditions: [{ type: 'revision', modRevision }],
      } as const;
      await call.execute(operation);
    });
  } catch (error) {
    if (signal.aborted) return;
    if (!isTransient(error)) throw error;
    yield addErrorContext(keyText(put.key), error, ' could not be attached to its lease again');
    const delayMs = withEqualJitter(MAX_RETRY_DELAY_MS, call.driver.random());
    await pause(call.driver, delayMs, signal);
  }
}

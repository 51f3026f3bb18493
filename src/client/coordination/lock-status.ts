/** Reads who holds a lock and who waits for it. */

import { withBigintJson } from '../arguments/bigint-json.ts';
import type { Entry } from '../arguments/entry.ts';
import type { CallOptions } from '../arguments/options.ts';
import { untraced } from '../requests/untraced.ts';
import type { CoordinationContext } from './lock-handle.ts';
import { namedCall } from './named-errors.ts';
import { waitQueuePrefixText } from './wait-queue.ts';

/** A client that holds a lock or waits for it. */
export interface LockContender {
  /** The `label` option that the client passed to `db.lock`; may be empty. */
  readonly label: string;
  /** The client's fencing token: the revision at which it joined the lock's wait queue. */
  readonly token: number;
  /** The ID of the lease that keeps the client in the lock's wait queue; `0n` if there is none. */
  readonly lease: bigint;
}

/** The result of `lockStatus`. */
export interface LockStatus {
  /** The holder of the lock; `undefined` if the lock is free. */
  readonly holder: LockContender | undefined;
  /**
   * The time until the holder's lease expires, in milliseconds; `undefined` if there is no holder or no
   * lease.
   */
  readonly remainingMs: number | undefined;
  /** The waiting clients, in the order in which they will get the lock. */
  readonly waiting: readonly LockContender[];
}

export async function lockStatus(
  context: CoordinationContext,
  name: string,
  options: CallOptions,
): Promise<LockStatus> {
  const prefix = waitQueuePrefixText('lock', name);
  return await namedCall(context.calls, 'lockStatus', prefix, readStatus(context, prefix, options));
}

async function readStatus(
  { store, calls, leases }: CoordinationContext,
  prefix: string,
  options: CallOptions,
): Promise<LockStatus> {
  const limits = calls.deadline(untraced(options));
  const waitQueue: LockContender[] = [];
  for await (const sequentialKey of store.scan({ prefix }, limits())) {
    // Check the deadline of the whole call: `limits()` throws once it has passed. The scan does not do this,
    // because its timeout applies to each page separately.
    limits();
    waitQueue.push(toContender(sequentialKey));
  }
  const [holder, ...waiting] = waitQueue;
  const lease = holder && (await leases.get(holder.lease, limits()));
  return { holder, remainingMs: lease?.remainingMs, waiting };
}

export function toContender(sequentialKey: Entry): LockContender {
  return withBigintJson({
    label: sequentialKey.text(),
    token: sequentialKey.createRevision,
    lease: sequentialKey.lease,
  });
}

/** Reads who holds a lock and who waits for it. */

import { withBigintJson } from '../arguments/bigint-json.ts';
import type { Entry } from '../arguments/entry.ts';
import type { CallOptions } from '../arguments/options.ts';
import { Leases } from '../leases/leases.ts';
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
  { root, store }: CoordinationContext,
  name: string,
  options: CallOptions,
): Promise<LockStatus> {
  const prefix = waitQueuePrefixText('lock', name);
  return await namedCall(root.begin(options), 'lockStatus', prefix, async (call) => {
    const [holder, ...waiting] = await Array.fromAsync(store(call).scan({ prefix }), toContender);
    const lease = holder && (await new Leases(call).get(holder.lease));
    return { holder, remainingMs: lease?.remainingMs, waiting };
  });
}

export function toContender(sequentialKey: Entry): LockContender {
  return withBigintJson({
    label: sequentialKey.text(),
    token: sequentialKey.createRevision,
    lease: sequentialKey.lease,
  });
}

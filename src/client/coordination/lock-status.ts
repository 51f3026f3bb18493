/** Reads who holds a lock and who waits for it. */
import { checkNames } from '../arguments/checked-options.ts';
import type { CallOptions } from '../arguments/options.ts';
import { loggable } from '../arguments/loggable.ts';
import type { Tools } from './hold.ts';
import { lineText } from './line.ts';

export interface Contender {
  /** The text of `who` in the options of `db.lock`; may be empty. */
  readonly who: string;
  /** The revision of its ticket. */
  readonly token: number;
  /** The lease of its ticket; 0n for none. */
  readonly lease: bigint;
}

export interface LockStatus {
  /** The holder of the lock; undefined if the lock is free. */
  readonly holder: Contender | undefined;
  /** How long the holder keeps the lock without renewing its lease; undefined if there is no such lease. */
  readonly remainingMs: number | undefined;
  /** The waiting programs, in the order in which they will get the lock. */
  readonly waiting: readonly Contender[];
}

export async function lockStatus(
  { store, calls, leases }: Tools,
  name: string,
  options: CallOptions,
): Promise<LockStatus> {
  checkNames('call', options);
  const limits = calls.deadline(options);
  const line: Contender[] = [];
  for await (const ticket of store.scan({ prefix: lineText('lock', name) }, limits())) {
    // Throws once the call's deadline has passed. The scan's own timeout applies only to each page.
    limits();
    line.push(loggable({ who: ticket.text(), token: ticket.createRevision, lease: ticket.lease }));
  }
  const [holder, ...waiting] = line;
  const lease = holder && (await leases.get(holder.lease, limits()));
  return { holder, remainingMs: lease?.remainingMs, waiting };
}

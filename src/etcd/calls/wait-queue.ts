/**
 * The wait queue of a lock or an election. Each waiter has one key, named after its lease. etcd's Go package
 * `concurrency` names its keys in the same way, so its users share one queue with users of the `Lock` and
 * `Election` services.
 *
 *   NAME/694d8257011f3310   created at revision 12   holds the lock
 *   NAME/694d8257011f3315   created at revision 15   waits until the key above is deleted
 */
import type { Bytes } from '../../kv/contract/operation-and-query-types.ts';
import { QuorateError } from '../../wire/errors.ts';
import { type CallContext, responseHeader } from '../contract/call-context.ts';
import { EtcdError, etcdError, GRPC } from '../contract/etcd-errors.ts';
import type { PartialMessage } from '../protobuf/message.ts';
import { toList } from '../protobuf/streamed.ts';
import { RangeRequest, type RangeResponse, type ResponseHeader } from '../schema/kv.ts';
import { createRevisionEquals } from './kv/key-ranges.ts';
import { executeWrite } from './kv/put-delete-compact.ts';
import { readRange } from './kv/range.ts';
import { grantLease } from './leases.ts';
import { runLeaseOrFenceQuery } from './run-query.ts';
import { watchChanges } from './watch-changes.ts';

/** TTL in seconds of the lease that is granted for a waiter's key if the client supplies no lease. */
const LEASE_TTL = 60;

export interface Waiter {
  readonly name: Bytes;
  readonly key: Bytes;
  /** The create revision of `key`, which determines the waiter's position in the queue. */
  readonly rev: number;
  readonly lease: bigint;
}

interface JoinedQueue {
  readonly waiter: Waiter;
  readonly value: Bytes;
  /** The header of the write that created the key, if the queue was empty. Otherwise null. */
  readonly firstAt: PartialMessage<ResponseHeader> | null;
}

/**
 * Joins the wait queue of a lock or election by creating a key for the lease. If that key already exists,
 * returns its existing position and value. A key from a backup is rejected, like a new key for a lease from a
 * backup.
 */
export async function joinQueue(
  { name, lease: given, value }: { readonly name: Bytes; readonly lease: bigint; readonly value: Bytes },
  call: CallContext,
): Promise<JoinedQueue> {
  const lease = given === 0n ? ((await grantLease({ TTL: LEASE_TTL, ID: 0n }, call)).ID ?? 0n) : given;
  const key = Buffer.concat([name, Buffer.from(`/${lease.toString(16)}`)]);
  const target = { start: key, end: null };
  const scan = { type: 'scan', reverse: false, keysOnly: false } as const;
  const { results, revision, term } = await executeWrite(call, {
    type: 'txn',
    when: [createRevisionEquals(key, 0)],
    do: [
      { type: 'put', key, value, conditions: [], returnPrevious: false, lease },
      { ...scan, range: queueKeyRange(name), limit: 0, countOnly: true },
    ],
    otherwise: [{ ...scan, range: target, limit: 1, countOnly: false }],
  });
  const [result, queue] = results;
  const known = result?.type === 'scan' ? result.records[0] : undefined;
  const waiter = { name, key, rev: known?.createRevision ?? revision, lease };
  if (known !== undefined && !(await isStillQueued(waiter, call))) throw etcdError('leaseNotFound');
  const isAlone = queue?.type === 'scan' && queue.count === 1;
  return {
    waiter,
    value: known?.value ?? value,
    firstAt: isAlone ? responseHeader(call, { revision, term }) : null,
  };
}

/** Whether the waiter's key still exists, and was created in this cluster and not restored from a backup. */
export async function isStillQueued({ key, rev }: Waiter, call: CallContext): Promise<boolean> {
  if (rev <= 0) return false;
  const { result } = await runLeaseOrFenceQuery(call, { type: 'fenceVerify', waitQueue: key, token: rev });
  return result.holds;
}

/**
 * Waits until the waiter's key is first in the wait queue, and returns the header of a response that shows
 * it. On failure, deletes the key and rejects.
 */
export async function waitUntilFirst(
  { waiter, firstAt }: JoinedQueue,
  call: CallContext,
): Promise<PartialMessage<ResponseHeader> | undefined> {
  if (firstAt !== null) return firstAt;
  try {
    for (;;) {
      const found = await readQueue(waiter.name, { order: 'DESCEND', limit: 2, newest: waiter.rev }, call);
      const [own, previous] = found.kvs ?? [];
      if (own?.create_revision !== waiter.rev) throw new EtcdError(GRPC.UNKNOWN, 'mutex: session is expired');
      if (previous?.key === undefined) return found.header;
      await waitUntilDeleted(previous.key, (found.header?.revision ?? 0) + 1, call);
    }
  } catch (error) {
    await leaveQueueAfterFailure(waiter, call);
    throw error;
  }
}

/**
 * Reads the first key in the wait queue of the lock or election `name`. The response has no keys if the queue
 * is empty.
 */
export async function readFirstWaiter(
  name: Bytes,
  call: CallContext,
): Promise<PartialMessage<RangeResponse>> {
  return await readQueue(name, { order: 'ASCEND', limit: 1, newest: 0 }, call);
}

/**
 * Returns the key range of a wait queue: all keys with the prefix `NAME/`. (`0` is the character after `/`.)
 */
export function queueKeyRange(name: Bytes): { readonly start: Bytes; readonly end: Bytes } {
  return { start: Buffer.concat([name, Buffer.from('/')]), end: Buffer.concat([name, Buffer.from('0')]) };
}

interface QueueScanOptions {
  readonly order: 'ASCEND' | 'DESCEND';
  readonly limit: number;
  /** Keys that were created after this revision are left out; 0 means no limit. */
  readonly newest: number;
}

async function readQueue(
  name: Bytes,
  { order, limit, newest }: QueueScanOptions,
  call: CallContext,
): Promise<PartialMessage<RangeResponse>> {
  const { start: key, end } = queueKeyRange(name);
  const sort = { sort_target: 'CREATE', sort_order: order, limit } as const;
  const { header, kvs } = await readRange(
    { ...RangeRequest.decode(new Uint8Array(0)), key, range_end: end, ...sort, max_create_revision: newest },
    call,
  );
  return { header, kvs: await toList(kvs ?? []) };
}

async function waitUntilDeleted(key: Bytes, from: number, call: CallContext): Promise<void> {
  try {
    for await (const { type } of watchChanges({ start: key, end: null }, from, call)) {
      if (type === 'delete') return;
    }
  } catch (error) {
    // COMPACTED means that the watch may have missed the deletion. Return anyway: `waitUntilFirst` checks the
    // queue again.
    if (!QuorateError.is(error) || error.code !== 'COMPACTED') throw error;
  }
}

/**
 * Leaves the wait queue by deleting the waiter's key. Does nothing unless the key's create revision is still
 * `rev`.
 */
export async function leaveQueue(
  { key, rev }: Pick<Waiter, 'key' | 'rev'>,
  call: CallContext,
): Promise<{ readonly revision: number; readonly term: number }> {
  const isOwn = createRevisionEquals(key, rev);
  return await executeWrite(call, {
    type: 'txn',
    when: [isOwn],
    do: [{ type: 'delete', target: isOwn.target, conditions: [], returnPrevious: false }],
    otherwise: [],
  });
}

/**
 * Deletes the waiter's key after a failed wait. Uses a new connection to the node, because the client's
 * connection may be closed. If the delete fails, the key remains until its lease expires.
 */
async function leaveQueueAfterFailure(waiter: Waiter, call: CallContext): Promise<void> {
  const link = call.link.openSiblingLink();
  await leaveQueue(waiter, { ...call, link }).catch(() => {});
  link.disconnect();
}

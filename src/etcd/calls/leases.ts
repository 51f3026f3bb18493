/** Implements etcd's `Lease` service. etcd measures a lease's TTL in seconds, and Quorate in milliseconds. */
import type { Bytes, LeaseInfo } from '../../kv/contract/operation-and-query-types.ts';
import { QuorateError } from '../../wire/errors.ts';
import { type CallContext, responseHeader } from '../contract/call-context.ts';
import { etcdError } from '../contract/etcd-errors.ts';
import { PENDING_MESSAGE_OVERHEAD_BYTES } from '../link/node-link.ts';
import type { MessageOf, PartialMessage } from '../protobuf/message.ts';
import type * as schema from '../schema/lease.ts';
import { sortIncrementally } from './kv/incremental-map-sort.ts';
import { executeWrite } from './kv/put-delete-compact.ts';
import { type QueryResponse, runLeaseOrFenceQuery } from './run-query.ts';
import { StreamFailure } from './stream-failure.ts';

/** Minimum TTL in seconds. As in etcd, a shorter TTL is raised to this value without an error. */
const MIN_TTL = 2;
/** etcd's maximum TTL in seconds. A request for a longer TTL is rejected. */
const MAX_TTL = 9_000_000_000;
/**
 * Quorate's maximum TTL in seconds (34 years). A longer TTL is reduced to this, and the response has the
 * reduced value.
 */
const MAX_QUORATE_TTL = Math.floor(2 ** 40 / 1_000);

/** The memory of a key in a list, apart from its bytes. */
const KEY_BYTES = 128;

export async function grantLease(
  { TTL: ttl, ID: requestedId }: MessageOf<typeof schema.LeaseGrantRequest>,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof schema.LeaseGrantResponse>>> {
  if (ttl > MAX_TTL) throw etcdError('leaseTtlTooLarge');
  const ttlMs = 1_000 * Math.min(Math.max(ttl, MIN_TTL), MAX_QUORATE_TTL);
  for (;;) {
    const id = requestedId === 0n ? randomLeaseId(call) : requestedId;
    try {
      const response = await executeWrite(call, { type: 'leaseGrant', id, ttlMs, shared: true });
      return { header: responseHeader(call, response), ID: id, TTL: ttlMs / 1_000 };
    } catch (error) {
      if (requestedId !== 0n || !QuorateError.is(error) || error.code !== 'LEASE_EXISTS') throw error;
    }
  }
}

/**
 * Returns a random ID from 2^62 to 2^63 - 1. It must be unpredictable, because any writer who knows the ID of
 * an empty shared lease can revoke it, or attach a key that locks its owner out. Leases are shared
 * because applications for etcd pass them between users.
 */
function randomLeaseId({ node }: CallContext): bigint {
  return (1n << 62n) | BigInt.asUintN(62, Buffer.from(node.randomBytes(8)).readBigUInt64BE());
}

export async function revokeLease(
  { ID: id }: MessageOf<typeof schema.LeaseRevokeRequest>,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof schema.LeaseRevokeResponse>>> {
  return {
    header: responseHeader(call, await executeWrite(call, { type: 'leaseRevoke', id })),
  };
}

/**
 * Maximum number of concurrent renewals in one keep-alive stream. Renewals run concurrently so that they
 * can share a commit.
 */
const MAX_RENEWALS = 256;

/**
 * Renews a lease for each request in the stream, and responds in the order of the requests, as etcd does. If
 * a renewal fails, the stream fails, and the client opens a new one.
 */
export async function keepAlive(
  requests: AsyncIterable<MessageOf<typeof schema.LeaseKeepAliveRequest>>,
  send: (response: PartialMessage<MessageOf<typeof schema.LeaseKeepAliveResponse>>) => Promise<void>,
  call: CallContext,
): Promise<void> {
  const failure = new StreamFailure();
  /** Resolves when all responses so far have been written. Null until the first request. */
  let written: Promise<void> | null = null;
  /** Settles when all renewals so far have, so that no response overtakes an earlier one. */
  let renewed: Promise<unknown> | null = null;
  const renew = async (request: MessageOf<typeof schema.LeaseKeepAliveRequest>): Promise<void> => {
    const previous = written;
    const release = call.link.reserveRequestBytes(PENDING_MESSAGE_OVERHEAD_BYTES);
    // The first renewal may be a single call, whose caller waits for it before it renews its next lease.
    const renewal = renewLease(request, call, { isUrgent: previous === null });
    const inOrder = Promise.all([renewal, renewed]).then(([response]) => response);
    renewed = inOrder;
    try {
      await send(await inOrder);
    } catch (error) {
      await Promise.allSettled([previous, renewal]);
      failure.fail(error);
    }
    release();
  };
  const receive = async (): Promise<void> => {
    /** The unanswered renewals, oldest first. */
    const open = new Set<Promise<void>>();
    for await (const request of requests) {
      const renewal = renew(request).finally(() => open.delete(renewal));
      open.add(renewal);
      written = renewal;
      if (open.size >= MAX_RENEWALS) await open.values().next().value;
    }
    await written;
  };
  await Promise.race([receive(), failure.promise]);
}

/**
 * Renews one lease. If the lease has expired or was revoked, the response has a TTL of 0 instead of an error.
 */
async function renewLease(
  { ID: id }: MessageOf<typeof schema.LeaseKeepAliveRequest>,
  call: CallContext,
  { isUrgent }: { readonly isUrgent: boolean },
): Promise<PartialMessage<MessageOf<typeof schema.LeaseKeepAliveResponse>>> {
  const response = await repeatAtNextLeader(call, (timeoutMs) =>
    executeWrite(
      { link: call.link, writes: call.writes, timeoutMs, isUrgent },
      { type: 'leaseRenew', ids: [id] },
    ),
  );
  return {
    header: responseHeader(call, response),
    ID: id,
    TTL: Math.ceil((response.ttlsMs[0] ?? 0) / 1_000),
  };
}

/** Bounds the work for a renewal that fails immediately although the node knows a leader. */
const MAX_RENEWAL_ATTEMPTS = 5;

/**
 * Repeats a renewal that has found no leader or has lost it, until the call's timeout. etcd does so too, and
 * applications therefore take one failed renewal for the loss of their lock. A renewal that is applied twice
 * does no harm.
 */
async function repeatAtNextLeader<T>(
  call: CallContext,
  renew: (timeoutMs: number) => Promise<T>,
): Promise<T> {
  const { clock, leader } = call.node;
  const deadlineMs = clock.now() + call.timeoutMs;
  const remainingMs = (): number => Math.max(1, Math.floor(deadlineMs - clock.now()));
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await renew(remainingMs());
    } catch (error) {
      if (attempt === MAX_RENEWAL_ATTEMPTS || !isCausedByFailover(error)) throw error;
      const hasLeader = await leader.waitForLeader(remainingMs(), clock);
      // Thousands of renewals can continue at the same moment.
      await call.link.turn();
      if (!hasLeader || call.signal.aborted) throw error;
    }
  }
}

function isCausedByFailover(error: unknown): boolean {
  if (!QuorateError.is(error) || error.code === 'TIMEOUT') return false;
  return error.code === 'NO_QUORUM' || error.outcome === 'unknown';
}

export async function timeToLive(
  { ID: id, keys: wantsKeys }: MessageOf<typeof schema.LeaseTimeToLiveRequest>,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof schema.LeaseTimeToLiveResponse>>> {
  const { result, ...response } = await runLeaseOrFenceQuery(call, { type: 'leaseInspect', id, after: null });
  const header = responseHeader(call, response);
  if (result.lease === null) return { header, ID: id, TTL: -1 };
  const { remainingMs, ttlMs, keyCount } = result.lease;
  const page = wantsKeys ? requireReadable(result.keys) : [];
  const keys = wantsKeys && page.length < keyCount ? await readAllKeys(id, page, call) : page;
  if (keys === null) return { header, ID: id, TTL: -1 };
  return {
    header,
    ID: id,
    TTL: Math.floor(remainingMs / 1_000),
    grantedTTL: Math.ceil(ttlMs / 1_000),
    keys,
  };
}

function requireReadable(keys: readonly Bytes[] | null): readonly Bytes[] {
  if (keys === null) throw etcdError('permissionDenied');
  return keys;
}

/**
 * Returns the keys of a lease that has more than one page of them; null if the lease has expired or was
 * revoked meanwhile. A key that is attached or deleted during the call may or may not be listed.
 */
async function readAllKeys(
  id: bigint,
  firstPage: readonly Bytes[],
  call: CallContext,
): Promise<Bytes[] | null> {
  const keys: Bytes[] = [];
  const setHeldBytes = call.link.createBufferMeter();
  let bytes = 0;
  try {
    for (let page = firstPage; page.length > 0;) {
      call.signal.throwIfAborted();
      keys.push(...page);
      bytes = page.reduce((sum, { length }) => sum + length + KEY_BYTES, bytes);
      setHeldBytes(bytes);
      const query = { type: 'leaseInspect', id, after: page.at(-1) ?? null } as const;
      const { result } = await runLeaseOrFenceQuery(call, query);
      if (result.lease === null) return null;
      page = requireReadable(result.keys);
    }
    return keys;
  } finally {
    setHeldBytes(0);
  }
}

/** Returns all leases, sorted by remaining time, shortest first. */
export async function listLeases(
  _: unknown,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof schema.LeaseLeasesResponse>>> {
  const leases: LeaseInfo[] = [];
  let after: bigint | null = null;
  for (;;) {
    const { result, ...response }: QueryResponse<'leaseList'> = await runLeaseOrFenceQuery(call, {
      type: 'leaseList',
      after,
      limit: 0,
    });
    leases.push(...result.leases);
    after = result.leases.at(-1)?.id ?? null;
    if (result.more && after !== null) continue;
    const inOrder = await sortIncrementally(
      leases,
      (one, other) => one.remainingMs - other.remainingMs,
      call,
    );
    return { header: responseHeader(call, response), leases: inOrder.map(({ id }) => ({ ID: id })) };
  }
}

/** Implements etcd's `Lease` service. etcd measures a lease's TTL in seconds, and Quorate in milliseconds. */
import type { LeaseInfo } from '../../kv/contract/operation.ts';
import type { Draft, MessageOf } from '../protobuf/message.ts';
import type * as schema from '../schema/lease.ts';
import { etcdError } from '../contract/status.ts';
import { type Call, headerOf } from '../contract/call.ts';
import { PENDING_BYTES } from '../link/node-link.ts';
import { type Answer, ask } from './ask.ts';
import { Failure } from './failure.ts';
import { execute } from './kv/kv.ts';
import { sortedInSteps } from './kv/long-lists.ts';

/** Minimum TTL in seconds. As in etcd, a shorter TTL is raised to this value without an error. */
const TTL_MIN = 2;
/** etcd's maximum TTL in seconds. A request for a longer TTL is rejected. */
const TTL_MAX = 9_000_000_000;
/**
 * Quorate's maximum TTL in seconds (34 years). A longer TTL is reduced to this, and the response has the reduced value.
 */
const QUORATE_TTL_MAX = Math.floor(2 ** 40 / 1_000);

export async function grant(
  { TTL: ttl, ID: id }: MessageOf<typeof schema.LeaseGrantRequest>,
  call: Call,
): Promise<Draft<MessageOf<typeof schema.LeaseGrantResponse>>> {
  if (ttl > TTL_MAX) throw etcdError('leaseTtlTooLarge');
  const ttlMs = 1_000 * Math.min(Math.max(ttl, TTL_MIN), QUORATE_TTL_MAX);
  const reply = await execute('leaseGrant', { type: 'leaseGrant', id, ttlMs }, call);
  return { header: headerOf(call, reply), ID: reply.lease, TTL: Math.ceil(reply.ttlMs / 1_000) };
}

export async function revoke(
  { ID: id }: MessageOf<typeof schema.LeaseRevokeRequest>,
  call: Call,
): Promise<Draft<MessageOf<typeof schema.LeaseRevokeResponse>>> {
  return { header: headerOf(call, await execute('leaseRevoke', { type: 'leaseRevoke', id }, call)) };
}

/**
 * Maximum number of concurrent renewals in one keep-alive stream. Renewals run concurrently so that a slow one does not
 * delay the others.
 */
const RENEWALS_MAX = 256;

/**
 * Renews a lease for each request in the stream. If a renewal fails, the stream fails, and the client opens a new one.
 */
export async function keepAlive(
  requests: AsyncIterable<MessageOf<typeof schema.LeaseKeepAliveRequest>>,
  send: (response: Draft<MessageOf<typeof schema.LeaseKeepAliveResponse>>) => Promise<void>,
  call: Call,
): Promise<void> {
  const failure = new Failure();
  const open = new Set<Promise<void>>();
  const renew = async (request: MessageOf<typeof schema.LeaseKeepAliveRequest>): Promise<void> => {
    const release = call.link.gather(PENDING_BYTES);
    try {
      await send(await renewed(request, call));
    } catch (error) {
      failure.with(error);
    }
    release();
  };
  const receive = async (): Promise<void> => {
    for await (const request of requests) {
      const renewal = renew(request).finally(() => open.delete(renewal));
      open.add(renewal);
      if (open.size >= RENEWALS_MAX) await Promise.race(open);
    }
    await Promise.all(open);
  };
  await Promise.race([receive(), failure.promise]);
}

/** Renews one lease. If the lease has expired or was revoked, the response has a TTL of 0 instead of an error. */
async function renewed(
  { ID: id }: MessageOf<typeof schema.LeaseKeepAliveRequest>,
  call: Call,
): Promise<Draft<MessageOf<typeof schema.LeaseKeepAliveResponse>>> {
  const reply = await execute('leaseRenew', { type: 'leaseRenew', ids: [id] }, call);
  return { header: headerOf(call, reply), ID: id, TTL: Math.ceil((reply.ttlsMs[0] ?? 0) / 1_000) };
}

export async function timeToLive(
  { ID: id, keys: wantsKeys }: MessageOf<typeof schema.LeaseTimeToLiveRequest>,
  call: Call,
): Promise<Draft<MessageOf<typeof schema.LeaseTimeToLiveResponse>>> {
  const { result, ...answer } = await ask('leaseInspect', { type: 'leaseInspect', id }, call);
  const header = headerOf(call, answer);
  if (result.lease === null) return { header, ID: id, TTL: -1 };
  const { remainingMs, ttlMs } = result.lease;
  return {
    header,
    ID: id,
    TTL: Math.floor(remainingMs / 1_000),
    grantedTTL: Math.ceil(ttlMs / 1_000),
    keys: wantsKeys ? result.keys : [],
  };
}

/** Returns all leases, sorted by remaining time, shortest first. */
export async function list(
  _: unknown,
  call: Call,
): Promise<Draft<MessageOf<typeof schema.LeaseLeasesResponse>>> {
  const leases: LeaseInfo[] = [];
  let after: bigint | null = null;
  for (;;) {
    const { result, ...answer }: Answer<'leaseList'> = await ask(
      'leaseList',
      { type: 'leaseList', after, limit: 0 },
      call,
    );
    leases.push(...result.leases);
    after = result.leases.at(-1)?.id ?? null;
    if (result.more && after !== null) continue;
    const inOrder = await sortedInSteps(leases, (one, other) => one.remainingMs - other.remainingMs, call);
    return { header: headerOf(call, answer), leases: inOrder.map(({ id }) => ({ ID: id })) };
  }
}

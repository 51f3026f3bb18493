/** Implements etcd's `Election` service, with which clients elect a leader among themselves. */

import { type CallContext, responseHeader } from '../contract/call-context.ts';
import { EtcdError, etcdError, GRPC } from '../contract/etcd-errors.ts';
import type { MessageOf, PartialMessage } from '../protobuf/message.ts';
import type * as schema from '../schema/lock.ts';
import { createRevisionEquals, toKeyRangeOrEmpty, toKeyValue } from './kv/key-ranges.ts';
import { executeWrite } from './kv/put-delete-compact.ts';
import {
  isStillQueued,
  joinQueue,
  leaveQueue,
  queueKeyRange,
  readFirstWaiter,
  type Waiter,
  waitUntilFirst,
} from './wait-queue.ts';
import { watchChanges } from './watch-changes.ts';

type AsyncResponse<Type> = Promise<PartialMessage<MessageOf<Type>>>;

/** Enters the client as a candidate, and resolves when it has won the election. */
export async function campaign(
  request: MessageOf<typeof schema.CampaignRequest>,
  call: CallContext,
): AsyncResponse<typeof schema.CampaignResponse> {
  const joined = await joinQueue(request, call);
  const { waiter, value } = joined;
  if (Buffer.compare(value, request.value) !== 0) await setLeaderValue(waiter, request.value, call);
  return { header: await waitUntilFirst(joined, call), leader: waiter };
}

export async function proclaim(
  { leader, value }: MessageOf<typeof schema.ProclaimRequest>,
  call: CallContext,
): AsyncResponse<typeof schema.ProclaimResponse> {
  const waiter = requireLeaderKey(leader);
  if (!(await isStillQueued(waiter, call))) throw notLeaderError();
  return { header: responseHeader(call, await setLeaderValue(waiter, value, call)) };
}

function notLeaderError(): EtcdError {
  return new EtcdError(GRPC.UNKNOWN, 'election: not leader');
}

async function setLeaderValue(
  { key, rev, lease: given }: Waiter,
  value: Uint8Array,
  call: CallContext,
): Promise<{ readonly revision: number; readonly term: number }> {
  // A key without a lease would stay for ever, and the other candidates would wait for it.
  const lease = given === 0n ? 'keep' : given;
  const response = await executeWrite(call, {
    type: 'txn',
    when: [createRevisionEquals(key, rev)],
    do: [{ type: 'put', key, value, conditions: [], returnPrevious: false, lease }],
    otherwise: [],
  });
  if (!response.succeeded) throw notLeaderError();
  return response;
}

export async function resign(
  { leader }: MessageOf<typeof schema.ResignRequest>,
  call: CallContext,
): AsyncResponse<typeof schema.ResignResponse> {
  return { header: responseHeader(call, await leaveQueue(requireLeaderKey(leader), call)) };
}

function requireLeaderKey(leader: MessageOf<typeof schema.LeaderKey> | undefined): Waiter {
  if (leader === undefined) throw new EtcdError(GRPC.UNKNOWN, '"leader" field must be provided');
  if (leader.key.length === 0) throw etcdError('emptyKey');
  return leader;
}

export async function getLeader(
  { name }: MessageOf<typeof schema.LeaderRequest>,
  call: CallContext,
): AsyncResponse<typeof schema.LeaderResponse> {
  const { header, kvs } = await readFirstWaiter(name, call);
  const kv = kvs?.[0];
  if (kv === undefined) throw new EtcdError(GRPC.UNKNOWN, 'election: no leader');
  return { header, kv };
}

/**
 * Sends the value of the election's current winner, and again whenever the winner or its value changes. Runs
 * until the client cancels the call.
 */
export async function observe(
  { name }: MessageOf<typeof schema.LeaderRequest>,
  send: (response: PartialMessage<MessageOf<typeof schema.LeaderResponse>>) => Promise<void>,
  call: CallContext,
): Promise<void> {
  for (;;) await observeCurrentLeader(name, send, call);
}

/**
 * Sends the value of the election's current (or next) winner and each update of that value. Resolves when the
 * winner's key is deleted.
 */
async function observeCurrentLeader(
  name: Uint8Array,
  send: (response: PartialMessage<MessageOf<typeof schema.LeaderResponse>>) => Promise<void>,
  call: CallContext,
): Promise<void> {
  const { header, kvs } = await readFirstWaiter(name, call);
  const kv = kvs?.[0];
  if (kv !== undefined) await send({ header, kv });
  let key = kv?.key;
  const { start, end } = queueKeyRange(name);
  const range = key === undefined ? toKeyRangeOrEmpty(start, end) : { start: key, end: null };
  for await (const event of watchChanges(range, (header?.revision ?? 0) + 1, call)) {
    if (event.type === 'delete') {
      if (key !== undefined && Buffer.compare(event.key, key) === 0) return;
      continue;
    }
    key ??= event.record.key;
    if (Buffer.compare(event.record.key, key) !== 0) continue;
    const { modRevision: revision } = event.record;
    await send({
      header: responseHeader(call, { revision, term: call.node.term() }),
      kv: toKeyValue(event.record),
    });
  }
}

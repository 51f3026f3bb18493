/** Implements etcd's `Election` service, with which clients elect a leader among themselves. */
import type { Draft, MessageOf } from '../protobuf/message.ts';
import type * as schema from '../schema/lock.ts';
import { type Call, headerOf } from '../contract/call.ts';
import { EtcdError, etcdError, GRPC } from '../contract/status.ts';
import { changes } from '../link/changes.ts';
import { execute } from './kv/kv.ts';
import { enter, firstOf, isValid, leave, type Place, rangeOfLine, untilFirst } from './line.ts';
import { isCreatedAt, keyValue, rangeOrNothing } from './kv/ranges.ts';

type Response<Type> = Promise<Draft<MessageOf<Type>>>;

/** Enters the client as a candidate, and resolves when it has won the election. */
export async function campaign(
  request: MessageOf<typeof schema.CampaignRequest>,
  call: Call,
): Response<typeof schema.CampaignResponse> {
  const { place, value } = await enter(request, call);
  if (Buffer.compare(value, request.value) !== 0) await setValue(place, request.value, call);
  const { header } = await untilFirst(place, call);
  return { header, leader: place };
}

export async function proclaim(
  { leader, value }: MessageOf<typeof schema.ProclaimRequest>,
  call: Call,
): Response<typeof schema.ProclaimResponse> {
  const place = required(leader);
  if (!(await isValid(place, call))) throw notLeader();
  return { header: headerOf(call, await setValue(place, value, call)) };
}

function notLeader(): EtcdError {
  return new EtcdError(GRPC.UNKNOWN, 'election: not leader');
}

async function setValue(
  { key, rev, lease }: Place,
  value: Uint8Array,
  call: Call,
): Promise<{ readonly revision: number; readonly term: number }> {
  const reply = await execute(
    'txn',
    {
      type: 'txn',
      when: [isCreatedAt(key, rev)],
      do: [{ type: 'put', key, value, conditions: [], returnPrevious: false, lease }],
      otherwise: [],
    },
    call,
  );
  if (!reply.succeeded) throw notLeader();
  return reply;
}

export async function resign(
  { leader }: MessageOf<typeof schema.ResignRequest>,
  call: Call,
): Response<typeof schema.ResignResponse> {
  return { header: headerOf(call, await leave(required(leader), call)) };
}

function required(leader: MessageOf<typeof schema.LeaderKey> | undefined): Place {
  if (leader === undefined) throw new EtcdError(GRPC.UNKNOWN, '"leader" field must be provided');
  if (leader.key.length === 0) throw etcdError('emptyKey');
  return leader;
}

export async function leaderOf(
  { name }: MessageOf<typeof schema.LeaderRequest>,
  call: Call,
): Response<typeof schema.LeaderResponse> {
  const { header, kvs } = await firstOf(name, call);
  const kv = kvs?.[0];
  if (kv === undefined) throw new EtcdError(GRPC.UNKNOWN, 'election: no leader');
  return { header, kv };
}

/**
 * Sends the value of the election's current winner, and again whenever the winner or its value changes. Runs until the
 * client cancels the call.
 */
export async function observe(
  requests: AsyncIterable<MessageOf<typeof schema.LeaderRequest>>,
  send: (response: Draft<MessageOf<typeof schema.LeaderResponse>>) => Promise<void>,
  call: Call,
): Promise<void> {
  for await (const { name } of requests) {
    for (;;) await observeOne(name, send, call);
  }
}

/**
 * Sends the value of the election's current (or next) winner and each update of that value. Resolves when the winner's
 * key is deleted.
 */
async function observeOne(
  name: Uint8Array,
  send: (response: Draft<MessageOf<typeof schema.LeaderResponse>>) => Promise<void>,
  call: Call,
): Promise<void> {
  const { header, kvs } = await firstOf(name, call);
  const kv = kvs?.[0];
  if (kv !== undefined) await send({ header, kv });
  let key = kv?.key;
  const { start, end } = rangeOfLine(name);
  const range = key === undefined ? rangeOrNothing(start, end) : { start: key, end: null };
  for await (const event of changes(range, (header?.revision ?? 0) + 1, call)) {
    if (event.type === 'delete') {
      if (key !== undefined && Buffer.compare(event.key, key) === 0) return;
      continue;
    }
    key ??= event.record.key;
    if (Buffer.compare(event.record.key, key) !== 0) continue;
    const { modRevision: revision } = event.record;
    await send({ header: headerOf(call, { revision, term: call.node.term() }), kv: keyValue(event.record) });
  }
}

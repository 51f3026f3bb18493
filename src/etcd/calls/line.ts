/**
 * The lines of locks and elections, exactly as etcd's Go package `concurrency` makes them, so that its users and those of
 * `v3lockpb` and `v3electionpb` wait for each other.
 *
 *   NAME/694d8257011f3310   created at revision 12   first
 *   NAME/694d8257011f3315   created at revision 15   waits until the one before it is deleted
 */
import type { Bytes } from '../../kv/contract/operation.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { Draft, MessageOf } from '../protobuf/message.ts';
import { KeyValue, RangeRequest, type RangeResponse } from '../schema/kv.ts';
import type { Call } from '../contract/call.ts';
import { EtcdError, GRPC } from '../contract/status.ts';
import { changes } from '../link/changes.ts';
import { execute } from './kv/kv.ts';
import { grant } from './leases.ts';
import { readRange } from './kv/range.ts';

/** In seconds: what a place lasts if its client has no lease. */
const LEASE_TTL = 60;

export interface Place {
  readonly name: Bytes;
  readonly key: Bytes;
  /** The revision that has created the key. */
  readonly rev: number;
  readonly lease: bigint;
}

export type Found = Draft<MessageOf<typeof KeyValue>>;

/** Joins the line. If the lease already has a place in it, returns that place and its stored value. */
export async function enter(
  { name, lease: given, value }: { readonly name: Bytes; readonly lease: bigint; readonly value: Bytes },
  call: Call,
): Promise<{ readonly place: Place; readonly value: Bytes }> {
  const lease = given === 0n ? ((await grant({ TTL: LEASE_TTL, ID: 0n }, call)).ID ?? 0n) : given;
  const key = Buffer.concat([name, Buffer.from(`/${lease.toString(16)}`)]);
  const target = { start: key, end: null };
  const { results, revision } = await execute(
    'txn',
    {
      type: 'txn',
      when: [{ target, operator: '=', operand: { type: 'createRevision', number: 0 } }],
      do: [{ type: 'put', key, value, conditions: [], returnPrevious: false, lease }],
      otherwise: [
        { type: 'scan', range: target, limit: 1, reverse: false, keysOnly: false, countOnly: false },
      ],
    },
    call,
  );
  const [result] = results;
  const known = result?.type === 'scan' ? result.records[0] : undefined;
  const place = { name, key, rev: known?.createRevision ?? revision, lease };
  return { place, value: known?.value ?? value };
}

/** Resolves when the place is the first one. If it rejects, the place is given up. */
export async function untilFirst(place: Place, call: Call): Promise<Draft<RangeResponse>> {
  try {
    for (;;) {
      const found = await inLine(place.name, { order: 'DESCEND', most: 2, newest: place.rev }, call);
      const [own, previous] = found.kvs ?? [];
      if (own?.create_revision !== place.rev) throw new EtcdError(GRPC.UNKNOWN, 'mutex: session is expired');
      if (previous?.key === undefined) return found;
      await untilDeleted(previous.key, (found.header?.revision ?? 0) + 1, call);
    }
  } catch (error) {
    await leaveAfterwards(place, call);
    throw error;
  }
}

/** Returns the first place in the line, if there is one. */
export async function firstOf(name: Bytes, call: Call): Promise<Draft<RangeResponse>> {
  return await inLine(name, { order: 'ASCEND', most: 1, newest: 0 }, call);
}

/** The keys of the line: from `NAME/` to `NAME0`. */
export function rangeOfLine(name: Bytes): { readonly start: Bytes; readonly end: Bytes } {
  return { start: Buffer.concat([name, Buffer.from('/')]), end: Buffer.concat([name, Buffer.from('0')]) };
}

interface Part {
  readonly order: 'ASCEND' | 'DESCEND';
  readonly most: number;
  /** Later places are left out; 0 for none. */
  readonly newest: number;
}

async function inLine(name: Bytes, { order, most, newest }: Part, call: Call): Promise<Draft<RangeResponse>> {
  const { start: key, end } = rangeOfLine(name);
  const sort = { sort_target: 'CREATE', sort_order: order, limit: most } as const;
  return await readRange(
    { ...RangeRequest.decode(new Uint8Array(0)), key, range_end: end, ...sort, max_create_revision: newest },
    call,
  );
}

async function untilDeleted(key: Bytes, from: number, call: Call): Promise<void> {
  try {
    for await (const { type } of changes({ start: key, end: null }, from, call))
      if (type === 'delete') return;
  } catch (error) {
    // Look at the line again.
    if (!QuorateError.is(error) || error.code !== 'COMPACTED') throw error;
  }
}

/** Leaves the line. Does nothing if the place is no longer that of this client. */
export async function leave(
  { key, rev }: Pick<Place, 'key' | 'rev'>,
  call: Call,
): Promise<{ readonly revision: number; readonly term: number }> {
  const target = { start: key, end: null };
  return await execute(
    'txn',
    {
      type: 'txn',
      when: [{ target, operator: '=', operand: { type: 'createRevision', number: rev } }],
      do: [{ type: 'delete', target, conditions: [], returnPrevious: false }],
      otherwise: [],
    },
    call,
  );
}

/** The client may be gone, and its link closed. If this fails, the place lasts until the lease ends. */
async function leaveAfterwards(place: Place, call: Call): Promise<void> {
  const link = call.link.another();
  await leave(place, { ...call, link }).catch(() => {});
  link.close();
}

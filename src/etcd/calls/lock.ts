/** Implements etcd's methods `Lock.Lock` and `Lock.Unlock`. */
import type { Draft, MessageOf } from '../protobuf/message.ts';
import type * as schema from '../schema/lock.ts';
import type { Call } from '../contract/call.ts';
import { deleteRange } from './kv/kv.ts';
import { enter, untilFirst } from './line.ts';

export async function lock(
  request: MessageOf<typeof schema.LockRequest>,
  call: Call,
): Promise<Draft<MessageOf<typeof schema.LockResponse>>> {
  const { place } = await enter({ ...request, value: new Uint8Array(0) }, call);
  const { header } = await untilFirst(place, call);
  return { header, key: place.key };
}

export async function unlock(
  { key }: MessageOf<typeof schema.UnlockRequest>,
  call: Call,
): Promise<Draft<MessageOf<typeof schema.UnlockResponse>>> {
  const { header } = await deleteRange({ key, range_end: new Uint8Array(0), prev_kv: false }, call);
  return { header };
}

/** Implements etcd's methods `Lock.Lock` and `Lock.Unlock`. */

import type { CallContext } from '../contract/call-context.ts';
import type { MessageOf, PartialMessage } from '../protobuf/message.ts';
import type * as schema from '../schema/lock.ts';
import { deleteRange } from './kv/put-delete-compact.ts';
import { joinQueue, waitUntilFirst } from './wait-queue.ts';

export async function lock(
  request: MessageOf<typeof schema.LockRequest>,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof schema.LockResponse>>> {
  const joined = await joinQueue({ ...request, value: new Uint8Array(0) }, call);
  return { header: await waitUntilFirst(joined, call), key: joined.waiter.key };
}

export async function unlock(
  { key }: MessageOf<typeof schema.UnlockRequest>,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof schema.UnlockResponse>>> {
  const { header } = await deleteRange({ key, range_end: new Uint8Array(0), prev_kv: false }, call);
  return { header };
}

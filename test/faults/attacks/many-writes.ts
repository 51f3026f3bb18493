/** Sends many writes at once, without the limits that the SDK keeps. */
import { setTimeout as pause } from 'node:timers/promises';

import type { Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import { encodeClientMessages } from '../../../src/wire/messages/client-codec.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import type { AttackContext } from './attack.ts';
import { connectRaw } from './raw-client.ts';

const TIMEOUT_MS = 30_000;
/** The number of unanswered requests per connection. */
const MAX_EACH = 1_000;
const REST_MS = 50;

/** Returns a frame with these writes, whose ids begin at `firstId`. */
export function frameOf(operations: readonly Operation[], firstId = 1, session = 0n): Uint8Array {
  return encodeClientMessages(
    operations.map((operation, at) => ({
      type: 'write',
      id: firstId + at,
      timeoutMs: TIMEOUT_MS,
      session,
      sequence: session === 0n ? 0 : at + 1,
      operation: encodeOperation(operation),
    })),
  );
}

/**
 * Sends each operation once. Then keeps the connections open for `lingerMs`, so that the node can process
 * all of them.
 */
export async function writeAll(
  { leader, localAddress, signal }: Pick<AttackContext, 'leader' | 'localAddress' | 'signal'>,
  operations: readonly Operation[],
  lingerMs: number,
): Promise<void> {
  const sockets = [];
  for (let from = 0; from < operations.length && !signal.aborted; from += MAX_EACH) {
    const socket = await connectRaw(leader.client, localAddress);
    socket.send(frameOf(operations.slice(from, from + MAX_EACH)));
    sockets.push(socket);
    await pause(REST_MS);
  }
  await pause(lingerMs);
  for (const socket of sockets) socket.terminate();
}

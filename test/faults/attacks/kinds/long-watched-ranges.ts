import { setTimeout as pause } from 'node:timers/promises';

import type { Attack } from '../attack.ts';
import { connectRaw, pack, pingRoundTrip } from '../raw-client.ts';

interface Size {
  readonly connections: number;
}

const WATCHES = 1_024;
/** The number of watches that fit into a frame. */
const TOGETHER = 128;
const KEY_BYTES = 4_096;
/** A revision that is never reached, so the watches have no events. */
const FROM_REVISION = 2 ** 31;
const LINGER_MS = 1_000;

/** JSON needs six characters for each byte of such a key. */
function keyAt(place: number) {
  const key = Buffer.alloc(KEY_BYTES, 1);
  key.writeUInt32BE(place, KEY_BYTES - 4);
  return key;
}

function watch(id: number, place: number) {
  const filter = 0;
  const previous = false;
  const progressMs = 0;
  const credit = 1_000_000;
  return [
    5,
    id,
    [keyAt(2 * place), keyAt(2 * place + 1)],
    FROM_REVISION,
    filter,
    previous,
    progressMs,
    credit,
  ];
}

export const attack: Attack<Size> = {
  title: 'watches of long ranges',
  full: { connections: 236 },
  small: { connections: 8 },
  nodeArgs: ['--client-memory-bytes', String(48 * 1024 * 1024)],
  async run({ leader, size, localAddress, signal }) {
    for (let connection = 0; connection < size.connections && !signal.aborted; connection += 1) {
      const socket = await connectRaw(leader.client, localAddress);
      for (let from = 0; from < WATCHES; from += TOGETHER) {
        const ids = Array.from({ length: TOGETHER }, (_, at) => from + at + 1);
        socket.send(pack(ids.map((id) => watch(id, connection * WATCHES + id))));
      }
      await pingRoundTrip(socket);
    }
    await pause(LINGER_MS);
  },
};

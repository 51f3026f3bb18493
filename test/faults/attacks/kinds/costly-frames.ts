import { setTimeout as pause } from 'node:timers/promises';

import type { Attack } from '../attack.ts';
import { connectRaw, pack, pingRoundTrip, uint, type Wire } from '../raw-client.ts';

interface Size {
  readonly rounds: number;
  readonly connections: number;
}

const TIMEOUT_MS = 5_000;
const REST_MS = 100;
const LINEARIZABLE = 0;
const GET = 1;
const TXN = 4;

/**
 * A transaction that compares the version of one key 128 times and has no operations
 * (src/wire/operations/txn-codec.ts).
 */
const COMPARE = Buffer.concat([Buffer.of(2, 1, 0), uint(1, 2), Buffer.from('a'), uint(0, 8)]);
const COMPARES = Buffer.concat([
  Buffer.of(1, 5, 0, 0),
  uint(128, 2),
  ...Array(128).fill(COMPARE),
  uint(0, 4),
]);

function reads(count: number, query: Wire) {
  return pack(Array.from({ length: count }, (_, at) => [2, at + 1, TIMEOUT_MS, LINEARIZABLE, 0, query]));
}

const emptyKeys = (count: number) => Array.from({ length: count }, () => new Uint8Array(0));
const someKeys = Array.from({ length: 1_000 }, () => Uint8Array.of(97));

export const attack: Attack<Size> = {
  title: 'frames of two megabytes whose requests run for one second',
  full: { rounds: 20, connections: 8 },
  small: { rounds: 1, connections: 4 },
  async run({ leader, size, localAddress, signal }) {
    const frames = [
      reads(1_000, [TXN, COMPARES]),
      reads(1, [GET, emptyKeys(130_000)]),
      reads(100, [GET, someKeys]),
    ];
    for (let round = 0; round < size.rounds && !signal.aborted; round += 1) {
      for (const frame of frames) {
        const sockets = await Promise.all(
          Array.from({ length: size.connections }, () => connectRaw(leader.client, localAddress)),
        );
        for (const socket of sockets) socket.send(frame);
        await pause(REST_MS);
        await Promise.all(sockets.map(pingRoundTrip));
        for (const socket of sockets) socket.terminate();
      }
    }
  },
};

import { setTimeout as pause } from 'node:timers/promises';

import { encodeClientMessages } from '../../../../src/wire/messages/client-codec.ts';
import { Random } from '../../../support/random.ts';
import type { Attack } from '../attack.ts';
import { costlyRequest } from '../costly-requests.ts';
import { connectRaw } from '../raw-client.ts';

interface Size {
  readonly forMs: number;
  readonly connections: number;
  /** The seed of the random input, or null for a new seed in each run. */
  readonly seed: number | null;
}

const PAUSE_MS = 20;
/** The share of connections that never read their responses. */
const DEAF_SHARE = 0.3;

export const attack: Attack<Size> = {
  title: 'random valid requests at the limits for length, size and number',
  full: { forMs: 60_000, connections: 100, seed: null },
  // With twice as many, two processors and one disk are too little for what three nodes have to copy and
  // sync.
  small: { forMs: 8_000, connections: 8, seed: 1 },
  async run({ cluster, size, localAddress, signal }) {
    const seed = size.seed ?? Math.floor(Math.random() * 2 ** 32);
    process.stderr.write(`seed ${seed}\n`);
    const until = performance.now() + size.forMs;
    const client = async (place: number) => {
      const random = new Random(seed + place);
      while (performance.now() < until && !signal.aborted) {
        const socket = await connectRaw(random.of(cluster.nodes).client, localAddress).catch(() => null);
        if (socket !== null) {
          if (random.next() < DEAF_SHARE) socket.pause();
          for (let id = 1; socket.readyState === socket.OPEN && performance.now() < until; id += 1) {
            socket.send(encodeClientMessages([costlyRequest(random, id)]));
            await pause(PAUSE_MS);
          }
          socket.terminate();
        }
        await pause(PAUSE_MS);
      }
    };
    await Promise.all(Array.from({ length: size.connections }, (_, place) => client(place)));
  },
};

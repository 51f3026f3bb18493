import { readFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { WebSocket } from 'ws';

import { Random } from '../../../support/random.ts';
import type { Attack } from '../attack.ts';
import { mutatedFrame, mutatedRequest } from '../mutations.ts';

interface Size {
  readonly forMs: number;
  /** The seed of the random input, or null for a new seed in each run. */
  readonly seed: number | null;
}

const RECORDED = new URL('../../../unit/wire/golden-v1.json', import.meta.url);
const SUBPROTOCOLS = { client: 'quorate.client.v1', peer: 'quorate.peer.v9' };
const LANES = 8;
const FRAMES_EACH = 20;
/** If a node has not closed a connection after this time, it has ignored the message. */
const RESPONSE_MS = 50;

export const attack: Attack<Size> = {
  title: 'recorded messages with parts of them changed at random',
  full: { forMs: 60_000, seed: null },
  small: { forMs: 5_000, seed: 1 },
  async run({ leader, size, localAddress, signal }) {
    const seed = size.seed ?? Math.floor(Math.random() * 2 ** 32);
    process.stderr.write(`seed ${seed}\n`);
    const frames = await recordedFrames();
    const until = performance.now() + size.forMs;
    const lane = async (place: number) => {
      const random = new Random(seed + place);
      while (performance.now() < until && !signal.aborted) {
        const kind = random.of(['client', 'client', 'peer', 'http'] as const);
        if (kind === 'http') await sendRequests(random, leader.client, localAddress);
        else await sendFrames(random, kind, leader[kind], localAddress, frames[kind]);
      }
    };
    await Promise.all(Array.from({ length: LANES }, (_, place) => lane(place)));
  },
};

/** One frame of each message type, starting with hello. */
async function recordedFrames() {
  const recorded: Record<string, string> = JSON.parse(await readFile(RECORDED, 'utf8'));
  const of = (side: string) =>
    Object.entries(recorded)
      .filter(([name]) => name.startsWith(`${side} `))
      .map(([, hex]) => Buffer.from(hex, 'hex'));
  return { client: of('client'), peer: of('peer') };
}

async function sendFrames(
  random: Random,
  kind: 'client' | 'peer',
  address: string,
  localAddress: string,
  frames: readonly Buffer[],
) {
  const socket = new WebSocket(`ws://${address}`, SUBPROTOCOLS[kind], { localAddress });
  const ended = new Promise((resolve) => {
    socket.on('close', resolve);
  });
  socket.on('error', () => {});
  socket.on('open', () => {
    const [hello] = frames;
    if (hello !== undefined && random.below(10) > 0) socket.send(hello);
    for (let count = 0; count < FRAMES_EACH; count += 1) socket.send(mutatedFrame(random, random.of(frames)));
  });
  await Promise.race([ended, pause(RESPONSE_MS)]);
  socket.terminate();
}

async function sendRequests(random: Random, address: string, localAddress: string) {
  const [host = '', port] = address.split(':');
  const socket = connect({ host, port: Number(port), localAddress });
  const ended = new Promise((resolve) => {
    socket.on('close', resolve);
  });
  socket.on('error', () => {});
  socket.resume();
  for (let count = 0; count < 3; count += 1) socket.write(mutatedRequest(random, address));
  await Promise.race([ended, pause(RESPONSE_MS)]);
  socket.destroy();
}

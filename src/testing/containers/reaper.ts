/**
 * `node reaper.js SCOPE DIRECTORY` removes the containers, network, volumes and directory of a cluster when
 * its standard input ends, which happens however the cluster's process exits. It replaces Ryuk of
 * testcontainers, whose image needs a registry.
 */
import { rm } from 'node:fs/promises';
import { text } from 'node:stream/consumers';

import { systemClock } from '../../base/system-clock.ts';
import { sleep } from '../../base/wait.ts';
import { connectToDocker, removeScope } from './docker.ts';

const ROUND_MS = 250;
/**
 * The engine completes the requests of a dead client, so a container can appear after a round that found
 * nothing.
 */
const EMPTY_ROUNDS = 8;
/** Terminates this process if the engine keeps failing. */
const MAX_ROUNDS = 120;

const [scope, dir] = process.argv.slice(2);
if (scope === undefined || dir === undefined) throw new Error('usage: node reaper.js SCOPE DIRECTORY');

// A supervisor may signal all processes of a job. This one must outlive the cluster's process.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => {});
await text(process.stdin).catch(() => {});

try {
  const { dockerode } = (await connectToDocker()).client.container;
  for (let round = 0, empty = 0; round < MAX_ROUNDS && empty < EMPTY_ROUNDS; round += 1) {
    const removed = await removeScope(dockerode, scope).catch(() => null);
    empty = removed === 0 ? empty + 1 : 0;
    await sleep(systemClock, ROUND_MS);
  }
} finally {
  await rm(dir, { recursive: true, force: true });
}

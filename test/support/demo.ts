import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

import { record } from '../tidy/manifest.ts';
import { isFree } from './harness/free-ports.mjs';
import { Leftovers } from './harness/leftovers.mjs';

/** Runs `quorate demo --no-shell` until disposal. */
export interface Demo extends AsyncDisposable {
  /** `host:port` of each node's client listener. */
  readonly endpoints: readonly string[];
}

/** `firstPort` is the client port of the first node. By default, the demo uses free ports. */
export async function startDemo(quorate: string, cwd: string, firstPort?: number): Promise<Demo> {
  const port = firstPort ?? (await freeDemoPort());
  const leftovers = new Leftovers();
  const child = spawn(quorate, ['demo', '--no-shell', '--port', String(port)], {
    cwd,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  leftovers.addProcess(child.pid);
  const stderrLines: string[] = [];
  createInterface({ input: child.stderr }).on('line', (line) => stderrLines.push(line));
  const exit = new Promise<void>((resolve) => child.once('close', () => resolve()));
  const stop = async (): Promise<void> => {
    child.kill('SIGTERM');
    await exit;
    leftovers.removeProcess(child.pid);
    await leftovers.close();
  };
  for await (const line of createInterface({ input: child.stdout })) {
    const { event, nodes } = record(JSON.parse(line));
    if (event !== 'ready' || !Array.isArray(nodes)) continue;
    const endpoints = nodes.map((node) => String(record(node)['client']));
    return { endpoints, [Symbol.asyncDispose]: stop };
  }
  await stop();
  throw new Error(`demo ended before it was ready:\n${stderrLines.join('\n')}`);
}

/** Node i uses port + 10 i for clients, and the next port for peers. */
async function freeDemoPort(): Promise<number> {
  for (let port = 21_000; port < 31_000; port += 100) {
    const offsets = [0, 1, 10, 11, 20, 21];
    const free = await Promise.all(offsets.map((offset) => isFree(port + offset)));
    if (free.every(Boolean)) return port;
  }
  throw new Error('no free ports for a demo');
}

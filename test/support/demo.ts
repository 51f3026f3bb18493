import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

import { assertPortsFree, assignPorts } from '../../src/cli/commands/demo/ports.ts';
import { record } from '../tidy/manifest.ts';
import { freePorts, isFree } from './harness/free-ports.ts';
import { Leftovers } from './harness/leftovers.ts';
import { waitFor } from './harness/wait-for.ts';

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

/** Returns a value for `--port` from which all ports of a demo are free. */
export async function freeDemoPort(nodes = 3): Promise<number> {
  return await waitFor('a free range of ports', async () => {
    const [base = 0] = await freePorts(1);
    return await assertPortsFree(assignPorts(nodes, base), isFree).then(
      () => base,
      () => undefined,
    );
  });
}

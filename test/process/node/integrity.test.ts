/** @module-tag long */
import { existsSync } from 'node:fs';
import { open, readdir, readFile, rename } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import type { NodeStatus } from '../../../src/server/index.ts';
import type { RunningNode } from '../../../src/server/node/node.ts';
import { Nodes, until } from '../../support/in-process-nodes.ts';

/**
 * Changes a bit in the middle of the value. A wrong length outside of it could crash the process
 * (read-database.ts).
 */
async function flipBitOf(value: Uint8Array, dataDir: string): Promise<void> {
  const dir = path.join(dataDir, 'log');
  for (const name of await readdir(dir)) {
    const bytes = name.endsWith('.ldb') ? await readFile(path.join(dir, name)) : Buffer.of();
    const begin = bytes.indexOf(value);
    if (begin === -1) continue;
    const at = begin + (value.length >> 1);
    const file = await open(path.join(dir, name), 'r+');
    await file.write(Buffer.of((bytes[at] ?? 0) ^ 0x10), 0, 1, at);
    return await file.close();
  }
  throw new Error(`no table in ${dir} has the value`);
}

/** Makes the node's state wrong from the next entry on. */
function makeWrong(node: RunningNode): void {
  const machine = node.runtime?.machine ?? expect.unreachable();
  const begin = machine.begin.bind(machine);
  machine.begin = (position, batch, isAwaited) =>
    begin(position, { ...batch, clusterTimeMs: batch.clusterTimeMs + 60_000 }, isAwaited);
}

test('a node detects a flipped bit in a LevelDB table by itself, and its log is replaced', async () => {
  await using nodes = await Nodes.start();
  await using db = await connect(nodes.plan.endpoints);
  const put = (): Promise<unknown> => db.put('key', crypto.getRandomValues(new Uint8Array(2_000)));
  const value = crypto.getRandomValues(new Uint8Array(2_000));
  await db.put('spoilt', value);
  for (let puts = 0; puts < 20; puts += 1) await put();
  // When LevelDB opens, it moves the content of its own log to a table.
  await nodes.all.find(({ id }) => id === 'n1')?.stop();
  const node = await nodes.start('n1');
  await flipBitOf(value, nodes.plan.nodes[0]?.dataDir ?? '');
  await until('the corruption found', () => node.status().integrity.corrupt.length > 0);
  expect(node.status().integrity.corrupt.join()).toMatch(/^the log at index \d+$/);
  await until('the log replaced', async () => {
    await put();
    return node.status().integrity.corrupt.length === 0;
  });
  expect(node.status().phase).toBe('serving');
});

// Guarantees: SAFETY-8
test('a node with a wrong state in memory is not ready, logs the reason, and soon has the correct state', async () => {
  await using nodes = await Nodes.start();
  await using db = await connect(nodes.plan.endpoints);
  await db.put('key', 'right');
  const { id } = nodes.all.find((node) => node.status().role !== 'leader') ?? expect.unreachable();
  await nodes.all.find((node) => node.id === id)?.stop();
  // Reads the status immediately, because the repair takes less time than a write may take.
  const found: NodeStatus[] = [];
  const wrong = await nodes.launch(id, (message) => {
    if (message.startsWith('its state at')) found.push(wrong.status());
  });
  await wrong.ready;
  makeWrong(wrong);
  await until('a wrong state found', async () => {
    await db.put('key', 'right');
    return found.length > 0;
  });
  expect(found[0]).toMatchObject({
    phase: 'repairing',
    waitingFor: expect.stringMatching(/^its state at index \d+ differs from that of n\d and n\d; /),
  });
  await until('the right state', () => {
    const [first, ...others] = nodes.all.map((node) => node.status());
    return (
      others.every((each) => each.phase === 'serving' && each.digest === first?.digest) &&
      first?.phase === 'serving'
    );
  });
});

// Guarantees: LIMIT-3
test('while two nodes have different states, a third node gets neither, and later it gets the remaining one', async () => {
  await using nodes = await Nodes.start();
  await using db = await connect(nodes.plan.endpoints);
  const put = (): Promise<unknown> => db.put('key', crypto.getRandomValues(new Uint8Array(20_000)));
  await put();
  const leader = nodes.all.find((node) => node.status().role === 'leader') ?? expect.unreachable();
  const [wrong, away] = nodes.all.filter((node) => node !== leader);
  if (wrong === undefined || away === undefined) expect.unreachable('three nodes have two followers');
  const { lastIndex } = away.status();
  await away.stop();
  makeWrong(wrong);
  await until('two states, and a log without what the third node lacks', async () => {
    await put();
    const { integrity, logBaseIndex } = leader.status();
    return integrity.undecided !== null && logBaseIndex > lastIndex + 1;
  });

  const said: string[] = [];
  const back = await nodes.launch(away.id, (message) => said.push(message));
  await until('the third node asks for a snapshot', () => back.status().isCatchingUp);
  for (let puts = 0; puts < 20; puts += 1) await put();
  expect(said).not.toContain('fetching a snapshot');
  await wrong.stop();
  await back.ready;
  expect(said).toContain('fetching a snapshot');
  await until('the same state', () => back.status().digest === leader.status().digest);
});

test('a node recovers that has a wrong state and is an older copy at the same time', async () => {
  await using nodes = await Nodes.start();
  await using db = await connect(nodes.plan.endpoints);
  await db.put('key', 'right');
  const leader = nodes.all.find((node) => node.status().role === 'leader') ?? expect.unreachable();
  const { id } = nodes.all.find((node) => node !== leader) ?? expect.unreachable();
  await nodes.all.find((node) => node.id === id)?.stop();
  const said: string[] = [];
  const node = await nodes.launch(id, (message) => {
    said.push(message);
    if (message.startsWith('its state at')) {
      queueMicrotask(() => runtime.onLogRegressed('its log was longer'));
    }
  });
  await node.ready;
  const runtime = node.runtime ?? expect.unreachable();
  makeWrong(node);
  await until('both found', async () => {
    await db.put('key', 'right');
    return said.some((message) => message.includes('is an older copy'));
  });
  await until('it serves', async () => {
    await db.put('key', 'right');
    return node.status().phase === 'serving';
  });
  // Without writes, because a follower applies each write slightly later than its client gets the response.
  await until('the right state', () => node.status().digest === leader.status().digest);
});

test('a ready node deletes its former data once that proves to be redundant', async () => {
  await using nodes = await Nodes.start();
  const { id } = nodes.all.find((node) => node.status().role !== 'leader') ?? expect.unreachable();
  const { dataDir } = nodes.plan.nodes.find((node) => node.id === id) ?? expect.unreachable();
  const lost = path.join(dataDir, 'lost');
  const identity = path.join(lost, 'quorate.identity');
  await nodes.all.find((node) => node.id === id)?.stop();
  await rename(dataDir, `${dataDir}.former`);
  await (await nodes.start(id)).stop();
  await rename(`${dataDir}.former`, lost);
  await rename(identity, `${dataDir}.identity`);
  const node = await nodes.start(id);
  expect(node.status().retainedDirectories).toMatchObject([{ path: lost }]);

  await rename(`${dataDir}.identity`, identity);
  await until('the directory is deleted', () => !existsSync(lost));
});

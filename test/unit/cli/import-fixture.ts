/** What the tests of `quorate import` share. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach } from 'vitest';

import { runCli } from '../../../src/cli/program.ts';
import { connect, type Db } from '../../../src/client/index.ts';
import { StoreNode } from '../client/store-node.ts';
import { fakeIo } from './fake-io.ts';

export let store: StoreNode;
export let db: Db;
export let dir: string;

/** Gives each test of the calling file a new store, client and directory. */
export function useImportFixture(): void {
  beforeEach(async () => {
    store = await StoreNode.start();
    store.maxPageRecords = 1_000;
    db = await connect(store.node.url);
    dir = await mkdtemp(path.join(tmpdir(), 'quorate-import-'));
  });

  afterEach(async () => {
    await db.close();
    await store[Symbol.asyncDispose]();
    await rm(dir, { recursive: true });
  });
}

export async function quorate(line: string, input = '') {
  const io = fakeIo({ env: { QUORATE_ENDPOINTS: store.node.url, XDG_CONFIG_HOME: dir }, input });
  const code = await runCli(line.split(' '), io);
  return { code, out: io.captured.out(), err: io.captured.err() };
}

export async function importFile(name: string, content: string | Buffer, flags = '--prefix app/') {
  await writeFile(path.join(dir, name), content);
  return await quorate(`import ${path.join(dir, name)} ${flags}`.trim());
}

export async function contents(prefix = 'app/'): Promise<Record<string, string>> {
  const entries = await Array.fromAsync(db.namespace(prefix).scan({ prefix: '' }));
  return Object.fromEntries(entries.map((entry) => [entry.key, entry.text()]));
}

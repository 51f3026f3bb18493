/**
 * Loading code is most of the processor time of a short command. These tests count files instead of time.
 * @module-tag long
 */
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { Cluster } from '../../support/harness/cluster.ts';
import { MAIN, quorate } from './cli-process.ts';

/** Node.js loads this to scan a CommonJS package that is imported instead of required: 80 ms for `ws`. */
const SCANNER = 'cjs-module-lexer';

let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.start({ nodes: 1 });
});

afterAll(async () => {
  await cluster?.dispose();
});

/** Runs a command, and returns its exit code and the URL of every script that V8 has run for it. */
async function scriptsOf(...args: readonly string[]): Promise<{ code: number | null; urls: string[] }> {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-loading-'));
  try {
    const { code } = await quorate(args, {
      env: { NODE_V8_COVERAGE: dir, QUORATE_ENDPOINTS: cluster.endpoints },
    });
    const [file = ''] = await readdir(dir);
    const { result }: { result: { url: string }[] } = JSON.parse(
      await readFile(path.join(dir, file), 'utf8'),
    );
    return { code, urls: result.map(({ url }) => url) };
  } finally {
    await rm(dir, { recursive: true });
  }
}

test('get loads only the entry, the bundle of the data commands, and ws', async () => {
  const { code, urls } = await scriptsOf('get', 'absent');
  const files = urls.filter((url) => url.startsWith('file:'));
  const names = files.map((url) => /node_modules\/([^/]+)/u.exec(url)?.[1] ?? path.basename(url));
  expect(code).toBe(3);
  expect(new Set(names)).toEqual(new Set(['quorate.js', 'main-data.js', 'ws']));
  expect(urls.filter((url) => url.includes(SCANNER) || url.includes('undici'))).toEqual([]);
});

test('that bundle contains no code of a node or of the other commands', async () => {
  // The bundler puts a comment with its path before the code of each file.
  const sources = (await readFile(path.join(MAIN, '../main-data.js'), 'utf8'))
    .split('\n')
    .filter((line) => line.startsWith('// dist/'));
  const dirs = sources.flatMap((source) => /dist\/((?:cli\/|server\/)?[^/]+)\//u.exec(source)?.[1] ?? []);
  const needed =
    /^(?:admin|base|cli|cli\/(?:cluster|command|data|fence|keys|lease|session|terminal|txn|watch)|client|ops|server|server\/host|wire)$/u;
  expect(dirs).toContain('client');
  expect(dirs.filter((dir) => !needed.test(dir))).toEqual([]);
});

test('start does not load the other commands', async () => {
  const { urls } = await scriptsOf('start', '--help');
  expect(urls.map((url) => path.basename(url)).filter((name) => name.startsWith('main-'))).toEqual([
    'main-start.mjs',
  ]);
});

test('the other commands require their CommonJS packages instead of importing them', async () => {
  const { code, urls } = await scriptsOf('locks', '--name', 'free');
  expect({ code, hasWs: urls.some((url) => url.includes('/ws/')) }).toEqual({ code: 0, hasWs: true });
  expect(urls.filter((url) => url.includes(SCANNER))).toEqual([]);
});

test('only the commands of the migration load the library for gRPC', async () => {
  const lines = ['status', 'import etcd --from 127.0.0.1:1 --idle-timeout 1s'];
  const runs = await Promise.all(lines.map((line) => scriptsOf(...line.split(' '))));
  expect(runs.map(({ urls }) => urls.some((url) => url.includes('/@grpc/')))).toEqual([false, true]);
});

test('help succeeds, also for a group of commands', async () => {
  for (const args of [['help'], ['member', 'help']]) {
    expect(await quorate(args)).toMatchObject({ code: 0, out: expect.stringContaining('Usage:'), err: '' });
  }
});

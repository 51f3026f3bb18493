/**
 * Loading code is most of the processor time of a short command. These tests count files instead of time.
 * @module-tag long
 */
import { isAscii } from 'node:buffer';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { Cluster } from '../../support/harness/cluster.ts';
import { MAIN, quorate } from './cli-process.ts';

/** A script in the coverage report of V8. */
interface CoveredScript {
  readonly url: string;
  readonly functions: readonly { functionName: string; ranges: readonly { count: number }[] }[];
}

interface Loaded {
  readonly code: number | null;
  /** Every script that V8 has run. */
  readonly urls: readonly string[];
  /** The functions that were called. In a bundle, each module is a function that is named by its path. */
  readonly called: readonly string[];
}

let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.start({ nodes: 1 });
});

afterAll(async () => {
  await cluster?.dispose();
});

async function scriptsOf(...args: readonly string[]): Promise<Loaded> {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-loading-'));
  try {
    const { code } = await quorate(args, {
      env: { NODE_V8_COVERAGE: dir, NODE_DISABLE_COMPILE_CACHE: '1', QUORATE_ENDPOINTS: cluster.endpoints },
    });
    // The watchdog of `lock` is killed, and so writes no report.
    const [file = ''] = await readdir(dir);
    const { result }: { result: CoveredScript[] } = JSON.parse(await readFile(path.join(dir, file), 'utf8'));
    const called = result
      .flatMap(({ functions }) => functions)
      .filter(({ ranges }) => ranges[0]?.count !== 0);
    return { code, urls: result.map(({ url }) => url), called: called.map((each) => each.functionName) };
  } finally {
    await rm(dir, { recursive: true });
  }
}

function filesOf(urls: readonly string[]): Set<string> {
  const files = urls.filter((url) => url.startsWith('file:'));
  return new Set(files.map((url) => /.*node_modules\/([^/]+)/u.exec(url)?.[1] ?? path.basename(url)));
}

test.each(['get absent', 'put a b', 'status', 'lock a -- true', 'queue list', '--version'])(
  '%s loads only the entry and the program of the client commands',
  async (line) => {
    const { code, urls } = await scriptsOf(...line.split(' '));
    expect(code).toBe(line === 'get absent' ? 3 : 0);
    expect(filesOf(urls)).toEqual(new Set(['quorate.js', 'main-client.js']));
  },
);

test('get loads no module of Node.js that it does not call', async () => {
  const { urls } = await scriptsOf('get', 'absent');
  const unused = /^node:(?:child_process|dns|https|readline|tls|zlib)$|undici/u;
  expect(urls).toContain('node:http');
  expect(urls.filter((url) => unused.test(url))).toEqual([]);
});

test('a table loads string-width only for text that is not ASCII', async () => {
  await quorate(['put', 'wide', '東京'], { env: { QUORATE_ENDPOINTS: cluster.endpoints } });
  const lines = ['status -o table', 'scan wide -o table'];
  const runs = await Promise.all(lines.map((line) => scriptsOf(...line.split(' '))));
  expect(runs.map(({ called }) => called.includes('node_modules/string-width/index.js'))).toEqual([
    false,
    true,
  ]);
});

test('the program of the client commands contains no code of a node or of the other commands', async () => {
  // The bundler puts a comment with its path before the code of each file.
  const sources = (await readFile(path.join(MAIN, '../main-client.js'), 'utf8'))
    .split('\n')
    .filter((line) => line.startsWith('// dist/'));
  const dirs = sources.flatMap(
    (source) => /dist\/((?:cli\/commands\/|cli\/|server\/)?[^/]+)\//u.exec(source)?.[1] ?? [],
  );
  const needed =
    /^(?:admin|base|cli|cli\/(?:arguments|cluster|terminal)|cli\/commands\/(?:data|fence|keys|lease|lock|queue|session|status|txn|watch)|client|health|input|network|ops|server|server\/host|wire)$/u;
  expect(dirs).toContain('client');
  expect(dirs.filter((dir) => !needed.test(dir))).toEqual([]);
});

test('the programs are ASCII, which V8 stores with one byte per character', async () => {
  for (const name of ['main-client.js', 'main-start.js', 'main-all.js']) {
    expect(isAscii(await readFile(path.join(MAIN, '..', name))), name).toBe(true);
  }
});

test('start does not load the other commands', async () => {
  const { urls } = await scriptsOf('start', '--help');
  expect([...filesOf(urls)].filter((name) => name.startsWith('main-'))).toEqual(['main-start.js']);
});

test('the help loads no package and runs no code of a node', async () => {
  const { urls, called } = await scriptsOf('--help');
  expect(filesOf(urls)).toEqual(new Set(['quorate.js', 'main-all.js']));
  expect(called).toContain('dist/wire/errors.js');
  expect(
    called.filter((name) => /^dist\/(?:etcd|raft|server\/node|storage|transport)\//u.test(name)),
  ).toEqual([]);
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

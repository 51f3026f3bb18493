import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { builtinModules } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createContext, runInContext } from 'node:vm';
import { gzipSync } from 'node:zlib';
import { type BuildResult, build, transform } from 'esbuild';
import { afterEach, beforeAll, expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';

import type { connect } from '../../../src/client/index.browser.ts';
import { getResponse, putResponse, record, ScriptedNode } from '../../unit/client/scripted-node.ts';

/** About a tenth above the actual size, to catch accidents such as bundled server code. Not a budget. */
const MAX_GZIP_KIB = 112;

interface Sdk {
  readonly connect: typeof connect;
}

/** The globals of Jest 30 with jsdom 26 that the SDK uses, in addition to JavaScript itself. */
const JSDOM_GLOBALS = {
  URL,
  AbortController,
  AbortSignal,
  DOMException,
  btoa,
  clearTimeout,
  crypto,
  performance,
  process,
  queueMicrotask,
  setTimeout,
};

let result: BuildResult<{ metafile: true; write: false }>;
let code = '';

beforeAll(async () => {
  result = await build({
    entryPoints: ['src/client/index.browser.ts'],
    bundle: true,
    platform: 'browser',
    format: 'esm',
    target: 'es2022',
    minify: true,
    metafile: true,
    write: false,
    logLevel: 'silent',
  });
  code = result.outputFiles[0]?.text ?? '';
});

afterEach(() => {
  vi.unstubAllGlobals();
});

test('the bundle contains nothing of Node.js, ws or the server, and only croner and msgpackr as packages', () => {
  const inputs = Object.keys(result.metafile.inputs);
  const foreign = inputs.filter(
    (name) =>
      !/^(?:src\/(?:base|client|input|network|ops|wire)|node_modules\/(?:croner|msgpackr))\//u.test(name),
  );
  expect(foreign).toEqual([]);
  expect(result.warnings).toEqual([]);
  const imports = Object.values(result.metafile.inputs).flatMap((input) =>
    input.imports.map((each) => each.path),
  );
  const builtins = new Set(builtinModules.flatMap((name) => [name, `node:${name}`]));
  expect(imports.filter((name) => builtins.has(name))).toEqual([]);
  expect(/\brequire\(/u.exec(code)?.[0]).toBeUndefined();
});

test('the bundle does not contain the decoders that only nodes need, such as the one for operations', () => {
  const sizes = Object.values(result.metafile.outputs).flatMap(({ inputs }) =>
    ['txn-room', 'field-readers'].map((name) => inputs[`src/wire/operations/${name}.ts`]?.bytesInOutput ?? 0),
  );
  expect(sizes).toEqual([0, 0]);
});

function kib(bytes: number): string {
  return `${(bytes / 1024).toFixed(1)} KiB`;
}

test('the bundle is small enough for a page', () => {
  const packed = gzipSync(code).length;
  process.stdout.write(`browser bundle: ${kib(code.length)} minified, ${kib(packed)} with gzip\n`);
  expect(packed).toBeLessThan(MAX_GZIP_KIB * 1024);
});

test('the bundle reads and writes with the WebSocket of a browser', async () => {
  vi.stubGlobal('WebSocket', WebSocket);
  await using node = await ScriptedNode.start({
    write: (message, to) => to.send(putResponse(message.id, 7)),
    read: (message, to) => to.send(getResponse(message, [record('a', 'b')])),
  });
  const sdk = await loaded();
  await using db = await sdk.connect(node.url);
  expect(await db.put('a', 'b')).toMatchObject({ revision: 7 });
  const [first, second] = await Promise.all([db.get('a'), db.get('a')]);
  expect([first?.text(), second?.key]).toEqual(['b', 'a']);
  expect(node.connections[0]?.frames.map((frame) => frame.length)).toEqual([1, 1, 2]);
  await expect(sdk.connect('quorate://127.0.0.1:1', { timeoutMs: 200 })).rejects.toMatchObject({
    code: 'UNAVAILABLE',
  });
});

test('a page sends its token as a subprotocol and only over TLS, and gets a close code if it is rejected', async () => {
  const dialed: (readonly [string, readonly string[]])[] = [];
  class Rejecting extends EventTarget {
    constructor(url: string, protocols: string[]) {
      super();
      dialed.push([url, protocols]);
      const closed = Object.assign(new Event('close'), {
        code: 3000,
        reason: 'UNAUTHENTICATED: not known here',
      });
      queueMicrotask(() => this.dispatchEvent(closed));
    }
    close(): void {}
  }
  vi.stubGlobal('WebSocket', Rejecting);
  const sdk = await loaded();
  const call = sdk.connect('quorate://10.0.0.1:7400', { accessToken: 'a-b_c' });
  await expect(call).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
  expect(dialed).toEqual([['wss://10.0.0.1:7400', ['quorate.client.v1', 'quorate.token.a-b_c']]]);
});

test('the bundle reads and writes in Jest with jsdom, which has no TextDecoder', async () => {
  await using node = await ScriptedNode.start({
    write: (message, to) => to.send(putResponse(message.id, 7)),
    read: (message, to) => to.send(getResponse(message, [record('a', 'Grüße')])),
  });
  const { code: commonJs } = await transform(code, { format: 'cjs' });
  const simulated = createContext({ ...JSDOM_GLOBALS, WebSocket, module: {} });
  runInContext(commonJs, simulated);
  const sdk: Sdk = runInContext('module.exports', simulated);
  const db = await sdk.connect(node.url);
  expect(await db.put('Grüße', 'Grüße'.repeat(20))).toMatchObject({ revision: 7 });
  expect((await db.get('a'))?.text()).toBe('Grüße');
  await db.close();
});

/** Imports the bundle from a separate file, as a page does. */
async function loaded(): Promise<Sdk> {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-bundle-'));
  try {
    const file = path.join(dir, 'quorate.mjs');
    await writeFile(file, code);
    return await import(/* @vite-ignore */ file);
  } finally {
    await rm(dir, { recursive: true });
  }
}

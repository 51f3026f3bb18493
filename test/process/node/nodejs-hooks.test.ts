/** Each case changes a private or experimental part of Node.js before a node starts, as a later version of Node.js might. */
import path from 'node:path';
import { expect, test } from 'vitest';

import { systemClock } from '../../../src/base/system-clock.ts';
import { findBrokenHooks } from '../../../src/transport/index.ts';
import { startCluster } from '../../support/cluster.ts';
import { MAIN, quorate } from '../cli/cli-process.ts';

const PRELUDE = `
  import http from 'node:http';
  import net from 'node:net';
  const handlePrototypeWith = (name, object = process.stdout._handle) =>
    Object.hasOwn(object, name) ? object : handlePrototypeWith(name, Object.getPrototypeOf(object));
  const afterEvent = (name, change) => {
    http.Server.prototype.emit = function (event, value, ...rest) {
      const result = net.Server.prototype.emit.call(this, event, value, ...rest);
      if (event === name) change(value);
      return result;
    };
  };`;

/** Keeps the value of a property, whatever is assigned to it. */
const ignoreWrites = (object: string, name: string): string =>
  `{ const kept = ${object}.${name}; Object.defineProperty(${object}, '${name}', { get: () => kept, set() {}, configurable: true }); }`;

const renumber = (slot: string): string =>
  `afterEvent('connection', ({ parser }) => { parser.constructor = { ...parser.constructor, ${slot}: parser.constructor.kOnHeaders }; });`;

test('all hooks work in this Node.js', async () => {
  expect(await findBrokenHooks(systemClock)).toEqual([]);
});

test.for([
  [
    'stopping the HTTP parser',
    `afterEvent('connection', (socket) => { const { parser } = socket; ${ignoreWrites('parser', 'onIncoming')} socket.prependOnceListener('close', () => delete parser.onIncoming); });`,
  ],
  ['limiting small HTTP chunks', renumber('kOnBody')],
  ['limiting small TLS records of HTTP/1.1', renumber('kOnExecute')],
  ['limiting small TLS records of WebSocket and gRPC', ignoreWrites('net.Socket.prototype', 'push')],
  ['denial-of-service protection', `handlePrototypeWith('readStop').readStop = () => 0;`],
  ['accepting gRPC without TLS', ignoreWrites('Error.prototype', 'rawPacket')],
  ['logging to a blocked terminal', `delete handlePrototypeWith('setBlocking').setBlocking;`],
] as const)(
  'the log and the doctor report a Node.js that breaks %s',
  { tags: ['long'] },
  async ([purpose, change]) => {
    const preload = dataUrl(PRELUDE + change);
    await using cluster = await startCluster({
      nodes: 1,
      env: { NODE_OPTIONS: `--import=${preload}` },
    });
    const [node = expect.unreachable('one node')] = cluster.nodes;
    expect(node.tail(100)).toContain(`"broken":"${purpose}"`);
    const { code, out } = await quorate(['doctor', '-o', 'json', '--endpoints', node.client]);
    expect(out).toContain(`does not support ${purpose}:`);
    expect(code).toBe(7);
  },
);

/** Returns the URL of a copy of a built-in module without one export, so that a named import fails to link. */
async function moduleWithout(specifier: string, removed: string): Promise<string> {
  const original: object = await import(specifier);
  const names = Object.keys(original).filter((name) => name !== removed && name !== 'default');
  return dataUrl(`
    const { ${removed}, ...rest } = process.getBuiltinModule('${specifier}');
    export default rest;
    export const { ${names.join()} } = rest;`);
}

function dataUrl(code: string): string {
  return `data:text/javascript;base64,${btoa(code)}`;
}

test('the ES modules of a node link on a Node.js that lacks the optional experimental APIs', async () => {
  const urls = {
    'node:async_hooks': await moduleWithout('node:async_hooks', 'createHook'),
    'node:vm': await moduleWithout('node:vm', 'measureMemory'),
  };
  const resolve = `(name, context, next) => next(${JSON.stringify(urls)}[name] ?? name, context)`;
  const preload = dataUrl(`process.getBuiltinModule('node:module').registerHooks({ resolve: ${resolve} });`);
  // The bundles are CommonJS. An embedded node loads these modules.
  const main = path.join(MAIN, '../../cli/main.js');
  await using cluster = await startCluster({ nodes: 1, main, env: { NODE_OPTIONS: `--import=${preload}` } });
  const [node = expect.unreachable('one node')] = cluster.nodes;
  expect(await quorate(['put', 'key', 'value', '--endpoints', node.client])).toMatchObject({ code: 0 });
});

test('a node starts on a Node.js that lacks the optional experimental APIs', async () => {
  const preload = dataUrl(`
    delete process.getBuiltinModule('node:async_hooks').createHook;
    delete process.getBuiltinModule('node:vm').measureMemory;`);
  const env = { NODE_OPTIONS: `--no-experimental-ffi --import=${preload}` };
  await using cluster = await startCluster({ nodes: 1, env });
  const [node = expect.unreachable('one node')] = cluster.nodes;
  expect(await quorate(['put', 'key', 'value', '--endpoints', node.client])).toMatchObject({ code: 0 });
});

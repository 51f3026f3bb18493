/** Each case changes a private part of Node.js before a node starts, as a later version of Node.js might. */
import { expect, test } from 'vitest';

import { findBrokenHooks, systemClock } from '../../../src/transport/index.ts';
import { startCluster } from '../../support/cluster.ts';
import { quorate } from '../cli/cli-process.ts';

const PRELUDE = `
  import http from 'node:http';
  import net from 'node:net';
  const { HTTPParser } = process.binding('http_parser');
  const { LibuvStreamWrap } = process.binding('stream_wrap');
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
  `HTTPParser.prototype.constructor = { ...HTTPParser, ${slot}: HTTPParser.kOnHeaders };`;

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
  ['suspending reads during an attack', 'LibuvStreamWrap.prototype.readStop = () => 0;'],
  ['accepting gRPC without TLS', ignoreWrites('Error.prototype', 'rawPacket')],
  ['logging to a halted terminal', 'delete LibuvStreamWrap.prototype.setBlocking;'],
] as const)(
  'the log and the doctor report a Node.js that breaks %s',
  { tags: ['long'] },
  async ([purpose, change]) => {
    const preload = `data:text/javascript;base64,${btoa(PRELUDE + change)}`;
    await using cluster = await startCluster({
      nodes: 1,
      env: { NODE_OPTIONS: `--no-deprecation --import=${preload}` },
    });
    const [node = expect.unreachable('one node')] = cluster.nodes;
    expect(node.lines.join('\n')).toContain(`"broken":"${purpose}"`);
    const { code, out } = await quorate(['doctor', '-o', 'json', '--endpoints', node.client]);
    expect(out).toContain(`does not support ${purpose}:`);
    expect(code).toBe(7);
  },
);

import { getEventListeners } from 'node:events';
import type { Socket } from 'node:net';
import { expect, test } from 'vitest';

import { connect, QuorateError } from '../../../src/client/index.ts';
import { encodeServerMessages } from '../../../src/wire/messages/client-codec.ts';
import type { ServerMessage, Topology } from '../../../src/wire/messages/client-protocol.ts';
import { ignoreStalls } from '../../support/ignore-stalls.ts';
import { testOverTrials } from '../../support/trials/trials.ts';
import {
  failedResponse,
  getResponse,
  putResponse,
  record,
  type Script,
  ScriptedNode,
} from './scripted-node.ts';

const answering: Script = {
  write: (message, to) => to.send(putResponse(message.id)),
  read: (message, to) => to.send(getResponse(message, [null])),
};

interface Pair extends AsyncDisposable {
  readonly one: ScriptedNode;
  readonly two: ScriptedNode;
  readonly url: string;
}

/** Two nodes of one cluster that know each other. The first one is the leader. */
async function pair(first: Script, second: Script): Promise<Pair> {
  const nodes: ScriptedNode[] = [];
  const topology = (): Topology => ({
    term: 1,
    leader: 'n1',
    membersIndex: 0,
    isDiskDegraded: false,
    members: nodes.map((node) => ({ id: node.nodeId, client: node.address })),
  });
  const one = await ScriptedNode.start({ nodeId: 'n1', topology, ...first });
  const two = await ScriptedNode.start({ nodeId: 'n2', topology, ...second });
  nodes.push(one, two);
  return {
    one,
    two,
    url: `${one.url},${two.address}`,
    async [Symbol.asyncDispose]() {
      await Promise.all(nodes.map((node) => node[Symbol.asyncDispose]()));
    },
  };
}

test('calls that are made in the same tick are sent in one frame', async () => {
  await using node = await ScriptedNode.start(answering);
  await using db = await connect(node.url, { sessions: false });
  await Promise.all([db.put('a', '1'), db.put('b', '2'), db.get('a')]);
  expect(node.connections[0]?.frames.map((frame) => frame.map(({ type }) => type))).toEqual([
    ['hello'],
    ['write', 'write', 'read'],
  ]);
});

test('many reads of one tick are sent in frames of 64, so that the node can begin', async () => {
  ignoreStalls();
  await using node = await ScriptedNode.start(answering);
  await using db = await connect(node.url, { sessions: false });
  await Promise.all(Array.from({ length: 150 }, () => db.get('a')));
  expect(node.connections[0]?.frames.map(({ length }) => length)).toEqual([1, 64, 64, 22]);
});

test('frames to Quorate nodes have a mask of zeros and no compression', async () => {
  const seen: Buffer[] = [];
  await using node = await ScriptedNode.start(answering);
  const offers: (string | undefined)[] = [];
  node.onRequest((headers, tcp) => {
    offers.push(headers['sec-websocket-extensions']);
    tcp.on('data', (data: Buffer) => seen.push(data));
  });
  await using db = await connect(node.url);
  await db.put('a', '1');
  expect(offers).toEqual([undefined]);
  // RFC 6455 §5.2: binary and final, masked with a length below 126, then the mask.
  const first = seen[0];
  expect([first?.[0], (first?.[1] ?? 0) & 0x80]).toEqual([0x82, 0x80]);
  expect(first?.subarray(2, 6)).toEqual(Buffer.alloc(4));
});

test('a node whose large response is still arriving is not considered unresponsive, and no other node is asked', async () => {
  ignoreStalls();
  let line: Socket | null = null;
  const slowly: Script = {
    read: (message) => {
      const response = encodeServerMessages([getResponse(message, [record('a', 'x'.repeat(100))])]);
      // RFC 6455 §5.2: binary and final, a length of 16 bits.
      const frame = Buffer.from([0x82, 126, response.length >> 8, response.length & 0xff, ...response]);
      // Longer than a second in total.
      const pieces = Array.from({ length: 9 }, (_, at) =>
        frame.subarray(at * 20, at === 8 ? undefined : (at + 1) * 20),
      );
      pieces.forEach((piece, at) => setTimeout(() => line?.write(piece), 150 * at));
    },
  };
  await using nodes = await pair(slowly, answering);
  nodes.one.onRequest((_, tcp) => {
    line = tcp;
  });
  await using db = await connect(nodes.url);
  await nodes.two.waitForMessage('hello');
  expect((await db.get('a', { timeoutMs: 9_000 }))?.text()).toHaveLength(100);
  expect(nodes.two.reads).toEqual([]);
});

test('if the connection breaks, a write in a session is completed by another node', async () => {
  const cutter: Script = { write: (_, to) => to.destroy() };
  await using nodes = await pair(cutter, answering);
  await using db = await connect(nodes.url);
  expect(await db.put('a', 'b')).toMatchObject({ revision: 2 });
  const [first, second] = [...nodes.one.writes, ...nodes.two.writes];
  expect(second).toMatchObject({ session: first?.session, sequence: first?.sequence });
});

test('if the connection breaks, a write without a session is unknown, and the read is served by another node', async () => {
  const cutter: Script = { write: (_, to) => to.destroy() };
  await using nodes = await pair(cutter, answering);
  const { one, two, url } = nodes;
  await using db = await connect(url, { sessions: false });
  const [write, read] = await Promise.allSettled([db.put('a', 'b'), db.get('a')]);
  expect(write).toMatchObject({ reason: { code: 'UNAVAILABLE', outcome: 'unknown' } });
  expect(read).toEqual({ status: 'fulfilled', value: undefined });
  expect(one.writes).toHaveLength(1);
  expect(two.writes).toHaveLength(0);
});

test('if the leader hangs with open sockets, reads are served by other nodes before their deadline', async () => {
  ignoreStalls();
  await using nodes = await pair({ pongs: false }, answering);
  const { one, url } = nodes;
  await using db = await connect(url);
  await expect(db.get('a', { timeoutMs: 3_000 })).resolves.toBeUndefined();
  expect(one.reads).toHaveLength(1);
});

test('a call to a slow node times out, and the late response does not affect the next call', async () => {
  let late: (() => void) | undefined;
  await using node = await ScriptedNode.start({
    write: (message, to) => {
      if (late === undefined) late = () => to.send(putResponse(message.id));
      else to.send(putResponse(message.id, 5));
    },
  });
  await using db = await connect(node.url, { sessions: false, timeoutMs: 60_000 });
  // The client's timeout exceeds that of the test, so only the call's own can end it.
  await expect(db.put('a', 'b', { timeoutMs: 100 })).rejects.toMatchObject({
    code: 'TIMEOUT',
    outcome: 'unknown',
  });
  late?.();
  await expect(db.put('a', 'b')).resolves.toMatchObject({ revision: 5 });
});

test.each([
  ['bytes that are no MessagePack', Uint8Array.of(0xc1)],
  ['a text frame', 'hello'],
  ['a message that nobody knows', Uint8Array.of(0x91, 0x91, 0x7f)],
  ['nothing', new Uint8Array(0)],
])('%s: the connection is closed, and a read is retried on the next one', async (_, data) => {
  let reads = 0;
  await using node = await ScriptedNode.start({
    read: (message, to) => {
      reads += 1;
      if (reads === 1) to.sendRaw(data);
      else to.send(getResponse(message, [null]));
    },
  });
  await using db = await connect(node.url);
  await expect(db.get('a')).resolves.toBeUndefined();
  expect(node.connections).toHaveLength(2);
});

test('a response of the wrong type fails with FRAME_INVALID, and with retry: false a rejection is returned unchanged', async () => {
  await using node = await ScriptedNode.start({
    write: ({ id }, to) =>
      to.send({
        type: 'writeResponse',
        id,
        term: 1,
        response: { type: 'increment', revision: 2, value: 1n },
      }),
    read: ({ id }, to) => to.send(failedResponse(id, 'SHUTTING_DOWN')),
  });
  await using db = await connect(node.url, { retry: false });
  await expect(db.put('a', 'b')).rejects.toMatchObject({ code: 'FRAME_INVALID', outcome: 'unknown' });
  await expect(db.get('a')).rejects.toMatchObject({ code: 'SHUTTING_DOWN', outcome: 'not-applied' });
});

test('a node that stops under load causes no client errors', async () => {
  await using nodes = await pair(answering, answering);
  const { one, two, url } = nodes;
  await using db = await connect(url);
  let done = 0;
  const lane = async (): Promise<void> => {
    for (; done < 400; done += 1) {
      await db.put('a', 'b');
      if (done === 200) {
        one.script = {
          ...one.script,
          write: (message, to) => to.send(failedResponse(message.id, 'SHUTTING_DOWN')),
        };
        for (const connection of one.connections) connection.send({ type: 'goodbye' });
      }
    }
  };
  await Promise.all(Array.from({ length: 8 }, lane));
  expect(two.writes.length).toBeGreaterThan(100);
});

test('without a listening server, connect rejects with UNAVAILABLE within its deadline, and names the endpoint', async () => {
  ignoreStalls();
  const node = await ScriptedNode.start();
  const { address } = node;
  await node[Symbol.asyncDispose]();
  const failure = await connect(`quorate://${address}`, { timeoutMs: 300 }).catch((error: unknown) => error);
  expect(failure).toMatchObject({ code: 'UNAVAILABLE', outcome: 'not-applied', retryable: true });
  expect(String(failure)).toContain(`${address}: connect ECONNREFUSED`);
});

testOverTrials(
  'a server that accepts the connection and sends nothing does not delay connect beyond its deadline',
  {},
  async (bound) => {
    await using node = await ScriptedNode.start({ topology: null });
    const startedAt = performance.now();
    await expect(connect(node.url, { timeoutMs: 200 })).rejects.toMatchObject({ code: 'UNAVAILABLE' });
    bound(() => expect(performance.now() - startedAt).toBeLessThan(1_500));
  },
);

test('one working endpoint is sufficient, whatever the others do', async () => {
  await using mute = await ScriptedNode.start({ nodeId: 'n9', topology: null });
  await using node = await ScriptedNode.start(answering);
  await using db = await connect(`${mute.url},127.0.0.1:1,${node.address}`);
  await expect(db.put('a', 'b')).resolves.toMatchObject({ revision: 2 });
});

test('a node of another cluster is rejected with WRONG_CLUSTER long before the deadline', async () => {
  await using node = await ScriptedNode.start({ clusterId: 'theirs' });
  await expect(connect(node.url, { clusterId: 'mine', timeoutMs: 60_000 })).rejects.toMatchObject({
    code: 'WRONG_CLUSTER',
  });
  expect(node.hellos[0]).toMatchObject({ clusterId: 'mine', minProtocol: 1, maxProtocol: 1 });
});

test('a node without a common protocol version causes a specific error', async () => {
  const rejection: ServerMessage = failedResponse(0, 'PROTOCOL_MISMATCH');
  await using node = await ScriptedNode.start({ hello: (_, to) => to.send(rejection) });
  await expect(connect(node.url, { timeoutMs: 60_000 })).rejects.toMatchObject({ code: 'PROTOCOL_MISMATCH' });
});

test('a lazy client connects with its first call', async () => {
  await using node = await ScriptedNode.start(answering);
  await using db = await connect(node.url, { lazy: true });
  expect(db.status().endpoints[0]?.state).toBe('disconnected');
  await db.put('a', 'b');
  expect(db.status().endpoints[0]?.state).toBe('connected');
});

test('an abort rejects with its reason as the cause, and leaves no listener on the signal', async () => {
  await using node = await ScriptedNode.start({
    read: (message, to) => to.send(getResponse(message, [null])),
  });
  await using db = await connect(node.url, { sessions: false });
  const giveUp = new AbortController();
  const { signal } = giveUp;
  const write = db.put('a', 'b', { signal });
  await db.get('a', { signal });
  giveUp.abort(new Error('changed my mind'));
  await expect(write).rejects.toMatchObject({
    code: 'ABORTED',
    outcome: 'unknown',
    cause: { message: 'changed my mind' },
  });
  expect(getEventListeners(signal, 'abort')).toEqual([]);
  await expect(db.put('a', 'b', { signal })).rejects.toMatchObject({
    code: 'ABORTED',
    outcome: 'not-applied',
  });
  expect(node.writes).toHaveLength(1);
});

test('a signal that never aborts is left unchanged', async () => {
  await using node = await ScriptedNode.start(answering);
  await using db = await connect(node.url);
  const { signal } = new AbortController();
  await Promise.all([db.get('a', { signal }), db.put('a', 'b', { signal })]);
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

test('any number of calls with the same signal share one listener', async () => {
  await using node = await ScriptedNode.start();
  await using db = await connect(node.url);
  const giveUp = new AbortController();
  const { signal } = giveUp;
  const calls = Array.from({ length: 50 }, () => db.get('a', { signal }));
  const settled = Promise.allSettled(calls);
  await node.waitForMessage('read');
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  giveUp.abort();
  const codes = (await settled).map((each) => each.status === 'rejected' && each.reason.code);
  expect(new Set(codes)).toEqual(new Set(['ABORTED']));
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

test('close rejects open calls, rejects later ones, and closes the sockets', async () => {
  await using node = await ScriptedNode.start();
  const db = await connect(node.url);
  const write = db.put('a', 'b');
  const read = db.get('a');
  const settled = Promise.allSettled([write, read]);
  await node.waitForMessage('write');
  await Promise.all([db.close(), db.close()]);
  expect(await settled).toMatchObject([
    { reason: { code: 'CLOSED', outcome: 'unknown' } },
    { reason: { code: 'CLOSED', outcome: 'not-applied' } },
  ]);
  await expect(db.get('a')).rejects.toMatchObject({ code: 'CLOSED' });
  await node.waitForDisconnects();
});

testOverTrials('closing does not wait for a node that hangs', {}, async (bound) => {
  await using node = await ScriptedNode.start();
  const db = await connect(node.url);
  node.freeze();
  const startedAt = performance.now();
  await db.close();
  bound(() => expect(performance.now() - startedAt).toBeLessThan(1_500));
});

test('every failure is a QuorateError that another copy of the package recognizes', async () => {
  const failure: unknown = await connect('http://localhost').catch((error: unknown) => error);
  expect(QuorateError.is(failure)).toBe(true);
  expect(failure).toMatchObject({ code: 'INVALID_ARGUMENT', name: 'QuorateError' });
});

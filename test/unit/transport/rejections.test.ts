import { pack } from 'msgpackr';
import { expect, test } from 'vitest';

import { listen } from '../../../src/transport/listener/listener.ts';
import type { PeerIdentity } from '../../../src/transport/peers/handshake.ts';
import type { ErrorCode } from '../../../src/wire/errors.ts';
import { CLIENT_SUBPROTOCOL } from '../../../src/wire/http/handshake.ts';
import type { Genesis } from '../../../src/wire/messages/peer-protocol.ts';
import { FakePeer } from './fake-peer.ts';
import { clusterId, genesisOf, hello, incarnationOf, joinRequest } from './hellos.ts';
import { ManualClock } from './manual-clock.ts';
import { readIndexRequest } from './messages.ts';
import { addressesOf, drainSockets, HEARTBEAT_MS, TestNode, until } from './test-node.ts';

interface Case {
  readonly what: string;
  readonly code: ErrorCode;
  readonly n1?: { readonly self?: Partial<PeerIdentity>; readonly genesis?: Genesis };
  readonly n2?: { readonly self?: Partial<PeerIdentity>; readonly genesis?: Genesis };
}

const wiped = (id: string): Partial<PeerIdentity> => ({ incarnation: incarnationOf(id, 1) });

const CASES: readonly Case[] = [
  { what: 'another cluster name', code: 'WRONG_CLUSTER', n1: { self: { clusterName: 'other' } } },
  {
    what: 'another cluster of the same name',
    code: 'WRONG_CLUSTER',
    n1: { genesis: genesisOf(1) },
    n2: { genesis: genesisOf(2) },
  },
  { what: 'other voters', code: 'WRONG_CLUSTER', n2: { self: { voters: ['n1', 'n2'] } } },
  { what: 'the address of another node', code: 'WRONG_NODE', n2: { self: { nodeId: 'n3' } } },
  {
    what: 'a wiped directory that dials',
    code: 'MEMBER_UNKNOWN',
    n1: { self: wiped('n1') },
    n2: { genesis: genesisOf(1) },
  },
  {
    what: 'a wiped directory that is dialed',
    code: 'MEMBER_UNKNOWN',
    n1: { genesis: genesisOf(1) },
    n2: { self: wiped('n2') },
  },
  { what: 'other feature levels', code: 'FORMAT_UNSUPPORTED', n2: { self: { minLevel: 4, maxLevel: 4 } } },
  {
    what: 'another value of what must be equal',
    code: 'CONFIG_INVALID',
    n1: { self: { settings: { heartbeatMs: '500' } } },
  },
];

test.each(CASES)(
  '$what fails with $code on both sides and without a link',
  async ({ code, n1: one, n2: two }) => {
    const clock = new ManualClock();
    await using n1 = await TestNode.open('n1', { clock, ...one });
    await using n2 = await TestNode.open('n2', { clock, ...two });
    n2.join({});
    n1.join({ n2: n2.listener.address });
    await until('both warnings', () => n1.warnings.length > 0 && n2.warnings.length > 0);
    await drainSockets();
    expect([...n1.warnings, ...n2.warnings].map((warning) => warning.code)).toEqual([code, code]);
    expect(new Set([n1.warnings[0]?.kind, n2.warnings[0]?.kind])).toEqual(
      new Set(['rejected', 'rejectedByPeer']),
    );
    expect(n1.warnings[0]?.message).toBe(n2.warnings[0]?.message);
    expect([n1.eventSummaries, n2.eventSummaries]).toEqual([[], []]);

    // The connection is tried repeatedly, but reported only once.
    const attempts = n1.stats('n2').dialAttempts;
    for (let turn = 0; turn < 20; turn += 1) {
      clock.advance(HEARTBEAT_MS);
      await drainSockets();
    }
    expect(n1.stats('n2').dialAttempts).toBeGreaterThan(attempts);
    expect([n1.warnings, n2.warnings].map((warnings) => warnings.length)).toEqual([1, 1]);
  },
);

test('a peer that rejects the hello of this node gets no messages, and is never reported as connected', async () => {
  await using n2 = await TestNode.open('n2', { clock: new ManualClock() });
  n2.join({});
  using n1 = await FakePeer.open(n2);
  n1.send(hello('n1', 'n2'));
  await until('its hello', () => n1.received.length === 1);
  expect(n2.links.isUp('n1')).toBe(false);
  expect(n2.links.send('n1', readIndexRequest(1))).toBe(false);
  n1.send({ type: 'reject', code: 'WRONG_CLUSTER', message: 'not you' });
  await until('the end', () => n1.isClosed);
  expect(n2.eventSummaries).toEqual([]);
  expect(n2.warnings).toEqual([
    { kind: 'rejectedByPeer', peer: 'n1', code: 'WRONG_CLUSTER', message: 'not you' },
  ]);
});

test('messages that arrive with a rejected hello are not delivered', async () => {
  await using n2 = await TestNode.open('n2', { clock: new ManualClock() });
  n2.join({});
  using n1 = await FakePeer.open(n2);
  n1.send(hello('n1', 'n2', { clusterName: 'other' }), readIndexRequest(1));
  await until('the end', () => n1.isClosed);
  expect(n1.received.map((message) => (message.type === 'reject' ? message.code : message.type))).toEqual([
    'WRONG_CLUSTER',
  ]);
  expect(n1.closedWith).toBe(1008);
  expect(n2.eventSummaries).toEqual([]);
});

test('once a node has a genesis, it closes its links to non-members only, and sends the cluster id in its hello', async () => {
  await using n1 = await TestNode.open('n1');
  await using n2 = await TestNode.open('n2');
  await using n3 = await TestNode.open('n3', { self: wiped('n3') });
  const nodes = [n1, n2, n3];
  for (const node of nodes) node.join(addressesOf(...nodes));
  await until('all links', () => nodes.every((node) => node.eventSummaries.length === 2));
  n1.links.setGenesis(genesisOf(1));
  await until('the end of one link', () => n3.eventSummaries.includes('down n1 rejected'));
  expect(n1.eventSummaries.filter((each) => each.startsWith('down'))).toEqual(['down n3 rejected']);
  expect(n1.links.isUp('n2')).toBe(true);
  expect(n3.warnings[0]).toMatchObject({ kind: 'rejectedByPeer', peer: 'n1', code: 'MEMBER_UNKNOWN' });

  using late = await FakePeer.open(n2);
  n2.links.setGenesis(genesisOf(1));
  late.send(hello('n1', 'n2'));
  await until('its hello', () => late.received.length === 1);
  expect(late.received[0]).toMatchObject({ type: 'hello', clusterId: clusterId(1) });
});

test('a difference in a non-critical setting causes a warning on both sides, and the link stays open', async () => {
  await using n1 = await TestNode.open('n1', { self: { settings: { maxKeyBytes: '1024' } } });
  await using n2 = await TestNode.open('n2', { self: { settings: { maxKeyBytes: '4096' } } });
  n2.join({});
  n1.join({ n2: n2.listener.address });
  await until('a link', () => n1.links.isUp('n2') && n2.links.isUp('n1'));
  expect(n1.warnings).toEqual([
    {
      kind: 'settings',
      peer: 'n2',
      code: 'CONFIG_INVALID',
      message: 'maxKeyBytes is 1024 on n1 and 4096 on n2',
    },
  ]);
  expect(n2.warnings.map((warning) => warning.kind)).toEqual(['settings']);
  expect(n1.links.settingMismatches).toEqual(['maxKeyBytes is 1024 on n1 and 4096 on n2']);
  await n2.links.close();
  await until('the end of the link', () => !n1.links.isUp('n2'));
  expect(n1.links.settingMismatches).toEqual([]);
});

test('the error for an address that is not a peer port names that address', async () => {
  await using n1 = await TestNode.open('n1', { clock: new ManualClock() });
  const other = await listen({
    host: '127.0.0.1',
    port: 0,
    subprotocol: CLIENT_SUBPROTOCOL,
    maxFrameBytes: 1_000,
    maxConnections: 1,
    allowedHosts: [],
    allowedOrigins: [],
    onConnection: (socket) => socket.terminate(),
  });
  n1.join({ n2: other.address });
  await until('the warning', () => n1.warnings.length > 0);
  expect(n1.warnings[0]).toMatchObject({ kind: 'wrongServer', peer: 'n2', code: 'WRONG_NODE' });
  expect(n1.warnings[0]?.message).toContain('HTTP status 400');
  await other.close();
});

test('a peer with the certificate of n2 cannot use another name, in a hello or in a request to be admitted', async () => {
  await using n3 = await TestNode.open('n3', { certified: 'n2', genesis: genesisOf(1) });
  n3.join({});
  using other = await FakePeer.open(n3);
  other.send(hello('n1', 'n3', { clusterId: clusterId(1) }));
  using newcomer = await FakePeer.open(n3);
  newcomer.send(joinRequest('n1'));
  const rejected = {
    type: 'reject',
    code: 'WRONG_NODE',
    message: expect.stringContaining('a certificate issued to n2'),
  };
  for (const peer of [other, newcomer]) {
    await until('the end', () => peer.isClosed);
    expect(peer.received).toEqual([rejected]);
  }
  using itself = await FakePeer.open(n3);
  itself.send(hello('n2', 'n3', { clusterId: clusterId(1) }));
  await until('its hello', () => itself.received.length > 0);
  expect(itself.received).toMatchObject([{ type: 'hello', nodeId: 'n3' }]);
});

test.each([
  ['an older hello', [10, 1, 2, 'other fields'], 'FORMAT_UNSUPPORTED'],
  ['a newer hello', [10, 98, 99, ['other fields']], 'FORMAT_UNSUPPORTED'],
  ['an older join request', [33, 'other fields', 2, 2], 'FORMAT_UNSUPPORTED'],
  ['a hello of a supported level', [10, 1, 99, 'other fields'], 'FRAME_INVALID'],
])('%s with the fields %j gets %s', async (_, message, code) => {
  await using n2 = await TestNode.open('n2', { clock: new ManualClock() });
  n2.join({});
  using n1 = await FakePeer.open(n2);
  n1.socket.send(pack([message]));
  await until('the end', () => n1.isClosed);
  expect(n2.warnings).toMatchObject([{ code }]);
  expect(n1.received).toMatchObject(code === 'FRAME_INVALID' ? [] : [{ type: 'reject', code }]);
});

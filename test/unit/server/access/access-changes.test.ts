/**
 * Changes the files and the rules of a running node, and checks which connections stay open and which are
 * rejected.
 */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { request } from 'node:https';
import type { Socket } from 'node:net';
import { connect as connectPlain } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';

import type { Authenticator } from '../../../../src/server/access/authentication/authenticator.ts';
import { newToken } from '../../../../src/server/access/authentication/tokens.ts';
import { NodeCertificates } from '../../../../src/server/access/certificates/node-certificates.ts';
import { resolveSettings } from '../../../../src/server/config/resolve.ts';
import type { Logger } from '../../../../src/server/host/logger.ts';
import { bindPorts } from '../../../../src/server/node/listeners.ts';
import { TlsDialer } from '../../../../src/transport/sockets/tls-dialer.ts';
import { createPeerTlsContext, type TlsKeys } from '../../../../src/transport/sockets/tls-keys.ts';
import {
  CLIENT_SUBPROTOCOL,
  PEER_SUBPROTOCOL,
  TOKEN_SUBPROTOCOL,
} from '../../../../src/wire/http/handshake.ts';
import type { Endpoint } from '../../../../src/wire/names/endpoints.ts';
import { accessStateOf } from '../../../support/access-rules.ts';
import { authenticatorWith, tokenLines } from '../../../support/authenticator.ts';
import { TestAuthority, writeKeys } from '../../../support/test-authority.ts';
import { ManualClock } from '../../transport/manual-clock.ts';
import { until } from '../../transport/test-node.ts';

const SILENT: Logger = { error: () => {}, warn: () => {}, info: () => {}, debug: () => {} };
const DAY_MS = 24 * 60 * 60 * 1_000;
const ours = new TestAuthority();
const theirs = new TestAuthority();
const { ca } = ours.keys('n1');
const token = newToken();
const clock = new ManualClock();
let dir = '';

beforeAll(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'quorate-access-'));
});
afterAll(() => rm(dir, { recursive: true }));

/** Returns the reason why an upgrade is rejected, which follows the status. */
async function rejection({ host, port }: Endpoint, subprotocol: string, shown: object): Promise<string> {
  const socket = new WebSocket(`wss://${host}:${port}`, subprotocol, { ca, ...shown });
  socket.on('error', () => {});
  const [, { statusCode, statusMessage }] = await once(socket, 'unexpected-response');
  socket.terminate();
  return `${statusCode} ${statusMessage}`;
}

/** A node with its own TLS files and rules, which the test changes. */
async function openPorts(name: string, log: Logger = SILENT): Promise<Ports> {
  const tls = await writeKeys(path.join(dir, name), ours.keys('n1'));
  const settings = resolveSettings({
    flags: { id: 'n1', data: dir, cluster: 'test', peers: 'n1=127.0.0.1:2', client: '127.0.0.1:1', tls },
  });
  const free = { ...settings.clientListen, port: 0 };
  const certificates = await NodeCertificates.open({ id: 'n1', tls }, log);
  const authenticator = authenticatorWith(tokenLines('ci', token), { log });
  const received: string[] = [];
  const bound = await bindPorts(
    { ...settings, clientListen: free, peerListen: free },
    {
      onClient: (socket) => void socket.on('message', (frame) => received.push(String(frame))),
      onPeer: () => {},
      onHttp: (_request, response) => void response.write('a part'),
      isOriginAllowed: () => false,
    },
    authenticator,
    certificates,
    clock,
  );
  return {
    tls,
    certificates,
    authenticator,
    received,
    client: bound.client.address,
    peer: bound.peer.address,
    [Symbol.asyncDispose]: async () => {
      await Promise.all([bound.client.close(), bound.peer.close()]);
    },
  };
}

interface Ports extends AsyncDisposable {
  readonly tls: string;
  readonly certificates: NodeCertificates;
  readonly authenticator: Authenticator;
  /** The frames that clients have sent. */
  readonly received: readonly string[];
  readonly client: Endpoint;
  readonly peer: Endpoint;
}

async function opened(
  { host, port }: Endpoint,
  shown: Partial<TlsKeys>,
  subprotocols: readonly string[] = [CLIENT_SUBPROTOCOL],
): Promise<WebSocket> {
  const socket = new WebSocket(`wss://${host}:${port}`, [...subprotocols], { ca, ...shown });
  await once(socket, 'open');
  return socket;
}

function serialOf({ cert }: TlsKeys): string {
  return new X509Certificate(cert).serialNumber;
}

/** Waits until the files have been read again and the condition is true. */
async function afterNextLook(what: string, isSo: () => boolean): Promise<void> {
  await until(what, () => {
    clock.advance(1_000);
    return isSo();
  });
}

test('the client port accepts a WebSocket that presents a node certificate together with an access token', async () => {
  await using node = await openPorts('node-as-client');
  const offered = [CLIENT_SUBPROTOCOL, `${TOKEN_SUBPROTOCOL}${token}`];
  const socket = await opened(node.client, ours.keys('n2'), offered);
  socket.terminate();
});

test('revoking a client or node certificate closes its WebSockets and unfinished HTTP responses immediately', async () => {
  await using node = await openPorts('revoking');
  const app = ours.keys('app', 'client');
  const other = ours.keys('other', 'client');
  const n2 = ours.keys('n2');
  const n3 = ours.keys('n3');
  const sockets = [
    await opened(node.client, app),
    await opened(node.peer, n2, [PEER_SUBPROTOCOL]),
    await opened(node.client, other),
    await opened(node.peer, n3, [PEER_SUBPROTOCOL]),
  ];
  const download = request({ ...node.client, path: '/v1/snapshot', ...app, agent: false }).end();
  const [response] = await once(download, 'response');
  const cut = once(response, 'error');
  node.authenticator.access.update(accessStateOf(`revoked ${serialOf(app)}\nrevoked ${serialOf(n2)}`));
  await afterNextLook(
    'they end',
    () => sockets.filter((each) => each.readyState !== WebSocket.OPEN).length > 1,
  );
  expect(sockets.map((each) => each.readyState === WebSocket.OPEN)).toEqual([false, false, true, true]);
  await cut;
  expect(await rejection(node.client, CLIENT_SUBPROTOCOL, app)).toMatch(/^401 .*has been revoked/u);
  expect(await rejection(node.peer, PEER_SUBPROTOCOL, n2)).toMatch(/^401 .*has been revoked/u);
  for (const socket of sockets) socket.terminate();
});

test('connections close if the CA of their certificate is replaced', async () => {
  await using node = await openPorts('replacing');
  const socket = await opened(node.client, ours.keys('app', 'client'));
  const closed = once(socket, 'close');
  await writeKeys(node.tls, theirs.keys('n1'));
  await afterNextLook('it ends', () => socket.readyState !== WebSocket.OPEN);
  expect(String((await closed)[1])).toContain('are no longer valid');
});

test("after its token is revoked, a client's messages are ignored, also if it never closes", async () => {
  await using node = await openPorts('talking');
  const { host, port } = node.client;
  const offer = [CLIENT_SUBPROTOCOL, `${TOKEN_SUBPROTOCOL}${token}`];
  const socket = new WebSocket(`wss://${host}:${port}`, offer, { ca });
  const [[{ socket: tcp }]] = await Promise.all([once(socket, 'upgrade'), once(socket, 'open')]);
  socket.send('before');
  await until('it is heard', () => node.received.length === 1);
  // A client that ignores close frames and continues to write to the TCP connection.
  const isClosed = once(tcp, 'close');
  tcp.removeAllListeners('data');
  let said = 0;
  tcp.on('data', (bytes: Buffer) => {
    said += bytes.length;
  });
  node.authenticator.access.update(accessStateOf(''));
  await afterNextLook('it is told', () => said > 0);
  socket.send('after');
  await afterNextLook('it is cut off', () => tcp.destroyed);
  await isClosed;
  expect(node.received).toEqual(['before']);
});

// Guarantees: ENV-34
test('a connection closes when its client certificate expires, but not when its node certificate expires', async () => {
  await using node = await openPorts('expiring');
  const sockets = [
    await opened(node.client, ours.keys('app', 'client', 20)),
    await opened(node.client, ours.keys('app', 'client')),
    await opened(node.peer, ours.keys('n2', 'node', 20), [PEER_SUBPROTOCOL]),
  ];
  for (const socket of sockets) socket.send('here');
  await until('they are heard', () => node.received.length === 2);
  vi.setSystemTime(Date.now() + 21 * DAY_MS);
  try {
    await afterNextLook('it ends', () => sockets[0]?.readyState !== WebSocket.OPEN);
    expect(sockets.map((each) => each.readyState === WebSocket.OPEN)).toEqual([false, true, true]);
  } finally {
    vi.useRealTimers();
  }
  for (const socket of sockets) socket.terminate();
});

test('an outgoing connection closes when the certificate of the other node is revoked', async () => {
  await using node = await openPorts('dialed');
  const revoked = new Set<string>();
  const dials = new TlsDialer({
    context: () => createPeerTlsContext(ours.keys('n2')),
    verifyChain: ([shown]) => (revoked.has(shown?.serialNumber ?? '') ? 'CERT_REVOKED' : null),
  });
  const socket = dials.dial(node.peer, 1_024, 'n1');
  await new Promise<void>((resolve) => socket.on('open', resolve));
  const closed = new Promise<void>((resolve) => socket.on('close', resolve));
  dials.recheckCertificates();
  revoked.add(new X509Certificate(node.certificates.keysOf('peer').cert).serialNumber);
  dials.recheckCertificates();
  await closed;
  const again = dials.dial(node.peer, 1_024, 'n1');
  const error = await new Promise((resolve) => again.on('error', resolve));
  expect(error).toMatchObject({
    code: 'UNAUTHENTICATED',
    message: expect.stringContaining('has been revoked'),
  });
});

test('a client certificate that expires soon is logged once', async () => {
  const said: string[] = [];
  await using node = await openPorts('ending', { ...SILENT, warn: (_data, message) => said.push(message) });
  for (let time = 0; time < 2; time += 1) {
    const socket = await opened(node.client, ours.keys('app', 'client', 20));
    socket.terminate();
  }
  expect(said).toEqual([expect.stringMatching(/^the certificate of the client app expires soon/u)]);
});

test('wrong credentials are counted, and many of them cause one log line', async () => {
  const said: object[] = [];
  await using node = await openPorts('counting', { ...SILENT, warn: (data) => said.push(data) });
  const headers = { authorization: `Bearer ${newToken()}` };
  for (let count = 0; count < 20; count += 1) {
    await rejection(node.client, CLIENT_SUBPROTOCOL, { headers });
  }
  await rejection(node.client, CLIENT_SUBPROTOCOL, { ...theirs.keys('app', 'client'), ca });
  await afterNextLook('it is told', () => said.length > 0);
  await rejection(node.client, CLIENT_SUBPROTOCOL, {});
  for (let second = 0; second < 3; second += 1) clock.advance(1_000);
  expect(said).toEqual([
    { rejected: 21, last: expect.stringMatching(/^127\.0\.0\.1: .*not signed by the trusted CA/u) },
  ]);
  expect(Object.fromEntries(node.authenticator.failures.counts)).toEqual({
    token: 20,
    certificate: 1,
    none: 1,
  });
});

test('300 idle connections to a node with TLS do not block health checks', { tags: ['linux'] }, async () => {
  await using node = await openPorts('idle');
  const idle: Socket[] = [];
  for (let count = 0; count < 300; count += 1) {
    idle.push(connectPlain({ ...node.client, localAddress: '127.0.0.2' }).on('error', () => {}));
  }
  await Promise.all(idle.map((socket) => once(socket, 'connect')));
  for (let check = 0; check < 55; check += 1) {
    const [response] = await once(
      request({ ...node.client, path: '/livez', ca, agent: false }).end(),
      'response',
    );
    expect(response.statusCode).toBe(200);
    response.destroy();
  }
  for (const socket of idle) socket.destroy();
});

// Guarantees: ENV-15
test('a world-writable CA file is rejected, and a world-readable private key causes a warning', async () => {
  const tls = await writeKeys(path.join(dir, 'modes'), ours.keys('n1'));
  const said: string[] = [];
  const log: Logger = { ...SILENT, warn: (_data, message) => said.push(message) };
  const open = (): Promise<NodeCertificates> => NodeCertificates.open({ id: 'n1', tls }, log);
  await chmod(path.join(tls, 'tls.key'), 0o640);
  await open();
  expect(said).toEqual([]);
  await chmod(path.join(tls, 'tls.key'), 0o644);
  await open();
  expect(said).toEqual([expect.stringContaining("this node's private key is world-readable")]);
  await chmod(path.join(tls, 'ca.crt'), 0o646);
  await expect(open()).rejects.toMatchObject({
    message: expect.stringContaining('ca.crt is world-writable'),
  });
});

test('host names in the certificate of a node are accepted as its own, and other host names are not', async () => {
  const named = new TestAuthority(['127.0.0.1', 'quorate.internal', '*.nodes.internal', 'kv.test.']);
  const tls = await writeKeys(path.join(dir, 'named'), named.keys('n1'));
  const access = await NodeCertificates.open({ id: 'n1', tls }, SILENT);
  const hosts = ['quorate.internal', 'kv.test', 'n1.nodes.internal', 'evil.example.org', 'n1'];
  expect(hosts.map((host) => access.isOwnHost(host))).toEqual([true, true, true, false, false]);
});

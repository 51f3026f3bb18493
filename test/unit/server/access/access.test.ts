import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { get } from 'node:http';
import type { RequestOptions } from 'node:https';
import { Agent, request } from 'node:https';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';

import { connect } from '../../../../src/client/index.ts';
import { newToken } from '../../../../src/server/access/authentication/tokens.ts';
import { ExpiryWarnings } from '../../../../src/server/access/certificates/expiry-warnings.ts';
import { NodeCertificates } from '../../../../src/server/access/certificates/node-certificates.ts';
import { resolveSettings } from '../../../../src/server/config/resolve.ts';
import type { AuditRecord } from '../../../../src/server/host/audit.ts';
import type { BoundListeners } from '../../../../src/server/host/listening.ts';
import { bindPorts } from '../../../../src/server/node/listeners.ts';
import { ClientGate } from '../../../../src/server/protocols/client-gate.ts';
import { exchangePeerStatus } from '../../../../src/transport/peers/peer-status-exchange.ts';
import { TlsDialer } from '../../../../src/transport/sockets/tls-dialer.ts';
import { createPeerTlsContext, type TlsKeys } from '../../../../src/transport/sockets/tls-keys.ts';
import {
  CLIENT_SUBPROTOCOL,
  PEER_SUBPROTOCOL,
  TOKEN_SUBPROTOCOL,
} from '../../../../src/wire/http/handshake.ts';
import { type Endpoint, parseEndpoints } from '../../../../src/wire/names/endpoints.ts';
import { accessStateOf } from '../../../support/access-rules.ts';
import { authenticatorWith, tokenLines } from '../../../support/authenticator.ts';
import { freeAddresses } from '../../../support/harness/free-ports.ts';
import { TestAuthority, writeKeys } from '../../../support/test-authority.ts';
import { ScriptedNode } from '../../client/scripted-node.ts';
import { ManualClock } from '../../transport/manual-clock.ts';
import { until } from '../../transport/test-node.ts';
import { PEER_MESSAGES } from '../../wire/samples.ts';

const SILENT = { error: () => {}, warn: () => {}, info: () => {}, debug: () => {} };

const [clientPort = '', peerPort = ''] = await freeAddresses(2);
const ours = new TestAuthority(['127.0.0.1', ...[clientPort, peerPort].map((at) => at.replace(/:.*/u, ''))]);
const theirs = new TestAuthority();
const { ca } = ours.keys('n1');
/** The names in the certificates of connected peers. */
const peers: (string | undefined)[] = [];
let dir = '';
const token = newToken();
const authenticator = authenticatorWith(tokenLines('other', newToken()) + tokenLines('ci', token));
const clock = new ManualClock();
let ports: BoundListeners;

beforeAll(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'quorate-access-'));
  const tls = await writeKeys(path.join(dir, 'n1'), ours.keys('n1'));
  const settings = resolveSettings({
    flags: {
      id: 'n1',
      data: dir,
      cluster: 'test',
      peers: `n1=${peerPort}`,
      client: clientPort,
      tls,
      allowedOrigins: 'https://a.test',
    },
  });
  const certificates = await NodeCertificates.open({ id: 'n1', tls }, SILENT);
  const handlers = {
    onClient: () => {},
    onPeer: (_socket: unknown, certified?: { readonly name: string }) => void peers.push(certified?.name),
    onHttp: (_request: unknown, response: { end(said: string): void }) => response.end('served'),
    isOriginAllowed: () => false,
  };
  ports = await bindPorts(settings, handlers, authenticator, certificates, clock);
});

afterAll(async () => {
  agent.destroy();
  await Promise.all([ports.client.close(), ports.peer.close()]);
  await rm(dir, { recursive: true });
});

type Shown = Partial<TlsKeys> & Pick<RequestOptions, 'maxVersion' | 'headers'>;

/** Returns the response's status or the error's code, and the message. */
async function upgraded(at: Endpoint, subprotocol: string, shown: Shown, where = '/'): Promise<string> {
  const socket = new WebSocket(`wss://${at.host}:${at.port}${where}`, subprotocol, { ca, ...shown });
  return await new Promise((resolve) => {
    socket.on('open', () => {
      if (shown.headers === undefined) socket.terminate();
      else socket.on('close', (code, reason) => resolve(`${code} ${String(reason)}`));
      if (shown.headers === undefined) resolve('101');
    });
    socket.on('unexpected-response', (_, { statusCode, statusMessage }) => {
      resolve(`${statusCode} ${statusMessage}`);
      socket.terminate();
    });
    socket.on('error', ({ message }) => resolve(message));
  });
}

const agent = new Agent({ keepAlive: true, maxCachedSessions: 0 });

async function asked(where: string, shown: Shown): Promise<string> {
  const { host, port } = ports.client.address;
  const sent = request({ host, port, path: where, ca, agent, ...shown }).end();
  const [response] = await once(sent, 'response');
  const kept = response.headers.connection === 'keep-alive' ? ', and stays' : '';
  return `${response.statusCode} ${await text(response)}${kept}`;
}

const dialPeer = async (shown: Shown): Promise<string> =>
  await upgraded(ports.peer.address, PEER_SUBPROTOCOL, shown);
const dialClient = async (shown: Shown, where?: string): Promise<string> =>
  await upgraded(ports.client.address, CLIENT_SUBPROTOCOL, shown, where);

test('a peer needs the certificate of a node, and is identified by it', async () => {
  expect(await dialPeer(ours.keys('n2'))).toBe('101');
  expect(peers).toEqual(['n2']);
});

test.each([
  ['no certificate', {}, /^401 .*no certificate was sent$/],
  ['a client certificate', ours.keys('n2', 'client'), /^401 .*a client certificate was sent$/],
  ['a certificate of another CA', theirs.keys('n2'), /^401 .*is not signed by the trusted CA/],
  ['an expired certificate', ours.keys('n2', 'node', 41), /^401 .*has expired/],
  ['TLS 1.2', { ...ours.keys('n2'), maxVersion: 'TLSv1.2' }, /alert protocol version/],
] as const)('the peer port rejects a connection with %s', async (_what, shown, said) => {
  const before = peers.length;
  expect(await dialPeer({ ...shown, ca })).toMatch(said);
  expect(peers.length).toBe(before);
});

test('a client can connect with any certificate of the CA, also over TLS 1.2', async () => {
  expect(await dialClient(ours.keys('app', 'client'))).toBe('101');
  expect(await dialClient({ ...ours.keys('app', 'client'), maxVersion: 'TLSv1.2' })).toBe('101');
  expect(await asked('/v1/kv/a', ours.keys('app', 'client'))).toBe('200 served, and stays');
});

test('without credentials, only health checks and the console files are served, and WebSockets are rejected', async () => {
  for (const open of ['/livez', '/readyz?maxLagMs=5', '/startupz', '/leader', '/', '/console/page.js']) {
    expect(await asked(open, {})).toBe('200 served');
  }
  for (const closed of [
    '/v1/kv/livez',
    '/v1/events',
    '/v1/status',
    '/metrics',
    '/livez/../v1/kv/a',
    '/LIVEZ',
  ]) {
    expect(await asked(closed, {})).toMatch(/^401 .*UNAUTHENTICATED/);
  }
  expect(await dialClient({}, '/livez')).toMatch(/^401 /);
  expect(await asked('/v1/kv/a', { ...theirs.keys('app', 'client'), ca })).toMatch(
    /^401 .*not signed by the trusted CA/,
  );
  expect(await asked('/v1/kv/a', ours.keys('app', 'client', 41))).toMatch(/^401 .*has expired/);
});

test('a browser WebSocket without credentials gets the reason for its rejection as a close code', async () => {
  const said = await dialClient({ headers: { origin: 'https://a.test' } });
  expect(said).toMatch(/^3000 UNAUTHENTICATED: this cluster requires/);
});

test('a client can connect with a token, in a header or as a subprotocol, until the token is removed', async () => {
  const headers = { authorization: `Bearer ${token}` };
  expect(await asked('/v1/kv/a', { headers })).toBe('200 served, and stays');
  const wrong = await asked('/v1/kv/a', { headers: { authorization: `Bearer ${newToken()}` } });
  expect(wrong).toMatch(/^401 .*the token is unknown/);
  const { host, port } = ports.client.address;
  const offer = [CLIENT_SUBPROTOCOL, `${TOKEN_SUBPROTOCOL}${token}`];
  const socket = new WebSocket(`wss://${host}:${port}`, offer, { ca });
  await once(socket, 'open');
  expect(socket.protocol).toBe(CLIENT_SUBPROTOCOL);
  const closed = once(socket, 'close');
  authenticator.access.update(accessStateOf(tokenLines('other', newToken())));
  clock.advance(1_000);
  expect(await closed).toEqual([3000, expect.anything()]);
  expect(await asked('/v1/kv/a', { headers })).toMatch(/^401 /);
});

test('a client without TLS gets a response that the port requires TLS', async () => {
  for (const { address } of [ports.client, ports.peer]) {
    const [response] = await once(get({ ...address, agent: false }), 'response');
    expect(response.statusCode).toBe(426);
    expect(await text(response)).toContain('this port requires TLS');
  }
});

test('a survivor without TLS counts a peer that requires TLS as running', async () => {
  const peer = { id: 'n1', address: ports.peer.address };
  const outcome = await new Promise((resolve) => {
    exchangePeerStatus({ maxFrameBytes: 1_024 }, peer, PEER_MESSAGES.peerStatus, resolve);
  });
  expect(outcome).toBe('busy');
});

test.each([
  ['a plaintext node', true, 'busy'],
  ['the error of a proxy', false, 'silent'],
])('a survivor with TLS recognizes %s, and sends it no status', async (_name, isNode, expected) => {
  const address = parseEndpoints((await freeAddresses(1)).join())[0] ?? expect.unreachable();
  const server = new WebSocketServer({ ...address, verifyClient: (_info, done) => done(isNode, 502) });
  const onMessage = vi.fn<() => void>();
  server.on('connection', (socket) => socket.on('message', onMessage));
  await once(server, 'listening');
  const { dial } = new TlsDialer({
    context: () => createPeerTlsContext(ours.keys('n2')),
    verifyChain: () => null,
  });
  const outcome = await new Promise((resolve) => {
    exchangePeerStatus(
      { dial, maxFrameBytes: 1_024 },
      { id: 'n1', address },
      PEER_MESSAGES.peerStatus,
      resolve,
    );
  });
  server.close();
  await once(server, 'close');
  expect(outcome).toBe(expected);
  expect(onMessage).not.toHaveBeenCalled();
});

test('an outgoing connection that reaches the wrong node is closed before anything is sent', async () => {
  // Some platforms set this variable for all processes. It must not turn off the verification.
  vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0');
  const dials = new TlsDialer({
    context: () => createPeerTlsContext(ours.keys('n2')),
    verifyChain: () => null,
  });
  const socket = dials.dial(ports.peer.address, 1_024, 'n3');
  const error = await new Promise((resolve) => socket.on('error', resolve));
  expect(error).toMatchObject({
    code: 'WRONG_NODE',
    message: expect.stringContaining('issued to n1, not to n3'),
  });
});

test('the SDK reports immediately why a node rejects it, and stops trying', async () => {
  vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0');
  const { host, port } = ports.client.address;
  const at = `${host}:${port}`;
  const options = { timeoutMs: 60_000 };
  await expect(connect(`quorates://${at}`, { ...options, tls: { ca } })).rejects.toMatchObject({
    code: 'UNAUTHENTICATED',
    message: expect.stringContaining('no certificate was sent'),
  });
  const untrusted = connect(`quorates://${at}`, { ...options, tls: { ca: theirs.keys('n1').ca } });
  await expect(untrusted).rejects.toMatchObject({
    code: 'UNAUTHENTICATED',
    message: expect.stringContaining('not signed by the trusted CA'),
  });
  await expect(connect(`quorates://${at}`, { ...options, accessToken: token })).rejects.toMatchObject({
    code: 'UNAUTHENTICATED',
    message: expect.stringMatching(/signed by an unknown CA .*pass the cluster CA certificate \(ca\.crt\)/u),
  });
  await expect(connect(`quorate://${at}`, options)).rejects.toMatchObject({
    code: 'PROTOCOL_MISMATCH',
    message: expect.stringContaining('this port requires TLS'),
  });
  await using plain = await ScriptedNode.start({});
  await expect(connect(`quorates://${plain.address}`, options)).rejects.toMatchObject({
    code: 'PROTOCOL_MISMATCH',
    message: expect.stringContaining('the server does not use TLS'),
  });
});

test('the certificate of a node is not valid for a client', async () => {
  const node = ours.keys('n2');
  expect(await dialClient(node)).toMatch(
    /^401 .*the certificate of node n2 is for peer connections only.*quorate certs --clients NAME/u,
  );
  expect(await asked('/v1/kv/a', node)).toMatch(/^401 /u);
  expect(await asked('/readyz', node)).toBe('200 served');
});

test('a certificate that expires within 30 days is logged', async () => {
  const tls = path.join(dir, 'ending');
  const said: string[] = [];
  const log = { ...SILENT, warn: (_data: object, message: string) => void said.push(message) };
  for (const agoDays of [9, 11]) {
    await writeKeys(tls, ours.keys('n1', 'node', agoDays));
    const access = await NodeCertificates.open({ id: 'n1', tls }, log);
    access.watch(clock, () => {});
    access.stop();
  }
  expect(said).toEqual([expect.stringContaining('of this node or its CA expires soon; renew it')]);
});

test('an expiring certificate is logged once a day: as a warning before it expires, and as an error afterwards', () => {
  const told: string[] = [];
  const log = { ...SILENT, warn: () => void told.push('warn'), error: () => void told.push('error') };
  const ending = new ExpiryWarnings(log);
  const day = 86_400_000;
  for (const now of [0, 10 * day, 10 * day + 5_000, 11 * day, 40 * day, 40 * day + 5_000, 41 * day]) {
    ending.warnIfExpiring('n1', 40 * day, now);
  }
  expect(told).toEqual(['warn', 'warn', 'error', 'error']);
});

// Guarantees: ENV-14
test('a renewed certificate is used without a restart, and an invalid one is not', async () => {
  const renewing = await writeKeys(path.join(dir, 'renewing'), ours.keys('n1'));
  const warned: object[] = [];
  const access = await NodeCertificates.open(
    { id: 'n1', tls: renewing },
    { ...SILENT, warn: (data) => warned.push(data) },
  );
  const told: TlsKeys[] = [];
  access.watch(clock, () => told.push(access.keysOf('peer')));
  const next = ours.keys('n1');
  await writeKeys(renewing, next);
  // A change counts when it is found twice in a row.
  await until('it is read', () => {
    clock.advance(5_000);
    return told.length === 1;
  });
  expect(access.keysOf('peer').cert).toBe(next.cert);
  for (const bad of [
    ours.keys('n2'),
    theirs.keys('n1'),
    ours.keys('n1', 'node', 41),
    { ...next, cert: 'torn' },
  ]) {
    await writeKeys(renewing, { ...bad, ca });
    const before = warned.length;
    await until('the next look', () => {
      if (warned.length > before) return true;
      clock.advance(5_000);
      return false;
    });
  }
  expect(warned).toMatchObject([
    { reason: expect.stringContaining('was issued to n2, not to n1') },
    { reason: expect.stringContaining('is not signed by the CA') },
    { reason: expect.stringContaining('expired at') },
    { reason: expect.stringContaining('contains no PEM certificate') },
  ]);
  expect([access.keysOf('peer').cert, told.length]).toEqual([next.cert, 1]);
  access.stop();
});

test('a failed login behind a trusted proxy is audited with the address of the client', () => {
  const recorded: AuditRecord[] = [];
  const audit = { record: (record: AuditRecord): void => void recorded.push(record) };
  const gate = new ClientGate(authenticatorWith('', { audit }), null, ['10.0.0.1']);
  const headers = { 'x-forwarded-for': '203.0.113.7', authorization: `Bearer ${newToken()}` };
  for (const from of ['10.0.0.1', '10.0.0.2']) {
    const socket = Object.defineProperty(new Socket(), 'remoteAddress', { value: from });
    const rejection = gate.admit({ headers, socket, url: '/', method: 'GET' }, 'webSocket');
    expect(rejection).toMatchObject({ status: 401 });
  }
  expect(recorded).toMatchObject([
    { principal: 'address:203.0.113.7', address: '203.0.113.7' },
    { principal: 'address:10.0.0.2', address: '10.0.0.2' },
  ]);
});

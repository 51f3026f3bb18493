/**
 * Checks access over HTTP: every path and method of a node, for every kind of client. Add new paths here.
 *
 *                                        health, console   reads   changes
 *   no TLS   a program                   yes                 yes     yes
 *            a page of a member          GET                 GET     no
 *            any other page              no                  no      no       embedded resources: reads, if the browser does not mark them
 *   TLS      a program without anything  yes                 no      no
 *            with a token or certificate yes                 yes     yes
 *            a page of a member          GET                 GET     no       with its reader's token; without one only health
 *            any other page              no                  no      no       whatever credentials the reader's browser has
 */
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { type IncomingMessage, request, type ServerResponse } from 'node:http';
import { Agent, request as requestSecurely } from 'node:https';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createSecureContext } from 'node:tls';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';

import { ROUTES as TABLE } from '../../../../src/admin/routes.ts';
import { newToken } from '../../../../src/server/access/authentication/tokens.ts';
import { NodeCertificates } from '../../../../src/server/access/certificates/node-certificates.ts';
import { resolveSettings } from '../../../../src/server/config/resolve.ts';
import type { BoundListeners } from '../../../../src/server/host/listening.ts';
import { bindPorts } from '../../../../src/server/node/listeners.ts';
import { CONSOLE_PATHS } from '../../../../src/server/protocols/http/console-files.ts';
import { serveHttp } from '../../../../src/server/protocols/http/routes.ts';
import { authenticatorWith, tokenLines } from '../../../support/authenticator.ts';
import { freeAddresses } from '../../../support/harness/free-ports.ts';
import { httpParts, nodeAdmin } from '../../../support/node-admin.ts';
import { TestAuthority, writeKeys } from '../../../support/test-authority.ts';

const READ = ['GET', 'HEAD'];
const KEYS = ['GET', 'HEAD', 'PUT', 'POST', 'DELETE'];

/** The allowed methods by path. */
const OPEN: Readonly<Record<string, readonly string[]>> = {
  '/': READ,
  '/console/page.js': READ,
  '/console/style.css': READ,
  '/console/icon.svg': READ,
  '/livez': READ,
  '/readyz': READ,
  '/readyz/linearizable_read': READ,
  '/startupz': READ,
  '/leader': READ,
  '/health': READ,
  '/version': READ,
};
const GUARDED: Readonly<Record<string, readonly string[]>> = {
  '/metrics': READ,
  '/v1/status': READ,
  '/v1/next-start': READ,
  '/v1/events': READ,
  '/v1/clients': READ,
  '/v1/ages': READ,
  '/v1/permissions': READ,
  '/v1/snapshot': ['GET'],
  '/v1/log': ['GET'],
  '/v1/backup': ['POST'],
  '/v1/kv/': KEYS,
  '/v1/kv/a': KEYS,
  '/v1/access': ['GET', 'POST'],
  '/v1/import': ['POST'],
  '/v1/event-log': [...READ, 'POST'],
  '/v1/compact': ['POST'],
  '/v1/drill': ['POST'],
  '/v1/init': ['POST'],
  '/v1/recover': ['POST'],
  '/v1/members': [...READ, 'POST'],
  '/v1/placement': ['POST'],
  '/v1/transfer': ['POST'],
};
const ROUTES = { ...OPEN, ...GUARDED };
const METHODS = ['GET', 'HEAD', 'PUT', 'POST', 'DELETE', 'PATCH'];

const ALL = Object.keys(ROUTES).flatMap((where) => METHODS.map((method) => [where, method] as const));
const ASKED = ALL.filter(([where, method]) => ROUTES[where]?.includes(method));

/** Requests that need the header. */
const ORDERS = [
  'GET /v1/snapshot',
  'GET /v1/log',
  'POST /v1/backup',
  'GET /v1/access',
  'POST /v1/access',
  'POST /v1/import',
  'POST /v1/event-log',
  'POST /v1/compact',
  'POST /v1/drill',
  'POST /v1/init',
  'POST /v1/members',
  'POST /v1/placement',
  'POST /v1/recover',
  'POST /v1/transfer',
];

type May = (method: string, path: string) => boolean;
const everything: May = () => true;
const nothing: May = () => false;
const health: May = (_method, where) => where in OPEN;
/** The health checks and /version, which accept any host name (SECURITY.md). */
const probes: May = (_method, where) => /^\/(livez|readyz|startupz|leader|health|version)(\/|$)/u.test(where);
const withoutHeader: May = (method, where) => !ORDERS.includes(`${method} ${where}`);
const reading: May = (method, where) => method === 'GET' && withoutHeader(method, where);

const SILENT = { error: () => {}, warn: () => {}, info: () => {}, debug: () => {} };
const token = newToken();
const authorization = `Bearer ${token}`;
const PROGRAM = { 'quorate-request': '1' };
const MEMBER = 'https://10.0.0.2:7400';
const FOREIGN = 'https://foreign.test';
/** For example the request of an image, for which browsers send no origin. */
const EMBEDDED = { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'no-cors', 'sec-fetch-dest': 'image' };

interface Principal {
  readonly who: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly may: May;
  readonly certified?: true;
}

const WITHOUT_TLS: readonly Principal[] = [
  { who: 'a program', headers: PROGRAM, may: everything },
  { who: 'a request that any page could cause', headers: {}, may: withoutHeader },
  { who: 'a page of a member', headers: { origin: MEMBER }, may: reading },
  { who: 'a foreign page', headers: { origin: FOREIGN }, may: nothing },
  { who: 'a page without an address', headers: { origin: 'null' }, may: nothing },
  { who: 'what a foreign page embeds', headers: EMBEDDED, may: nothing },
  { who: 'a page whose name now points here', headers: { host: 'foreign.test' }, may: probes },
  {
    who: 'that page, when it sends its origin',
    headers: { host: 'foreign.test', origin: 'http://foreign.test' },
    may: nothing,
  },
];
const WITH_TLS: readonly Principal[] = [
  { who: 'a program without anything', headers: {}, may: health },
  { who: 'a program with a token', headers: { ...PROGRAM, authorization }, may: everything },
  { who: 'a program with a certificate', headers: PROGRAM, may: everything, certified: true },
  {
    who: 'a page of a member',
    headers: { origin: MEMBER },
    may: (...asked) => reading(...asked) && health(...asked),
  },
  { who: 'a page of a member with a token', headers: { origin: MEMBER, authorization }, may: reading },
  {
    who: 'a foreign page in a browser with a certificate',
    headers: { origin: FOREIGN },
    may: nothing,
    certified: true,
  },
  { who: 'what a foreign page embeds, with a certificate', headers: EMBEDDED, may: nothing, certified: true },
];

const audited: object[] = [];
const audit = {
  record: (record: object) => void audited.push(record),
  dropped: 0,
  adminWaitingBytes: null,
  stop: () => Promise.resolve(),
};
// test/process/cli/init.test.ts shows that the route of `init` itself rejects a token.
const node = httpParts(nodeAdmin({ audit }));

const addresses = await freeAddresses(4);
const authority = new TestAuthority(addresses.map((each) => each.replace(/:.*/u, '')));
const { ca } = authority.keys('n1');
const client = authority.keys('app', 'client');
let dir = '';
let plain: BoundListeners;
let secure: BoundListeners;

beforeAll(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'quorate-callers-'));
  const tls = await writeKeys(path.join(dir, 'n1'), authority.keys('n1'));
  const certificates = await NodeCertificates.open({ id: 'n1', tls }, SILENT);
  const [one = '', two = '', three = '', four = ''] = addresses;
  plain = await listening(one, two, null);
  secure = await listening(three, four, certificates);
});

afterAll(async () => {
  await Promise.all([plain, secure].flatMap((ports) => [ports.client.close(), ports.peer.close()]));
  await rm(dir, { recursive: true });
});

async function listening(
  clientPort: string,
  peer: string,
  certificates: NodeCertificates | null,
): Promise<BoundListeners> {
  const settings = resolveSettings({
    flags: { id: 'n1', data: dir, cluster: 'test', peers: `n1=${peer}`, client: clientPort },
  });
  const handlers = {
    onClient: () => {},
    onPeer: () => {},
    onHttp: (_asked: IncomingMessage, response: ServerResponse) => void serveHttp(response, node),
    isOriginAllowed: (origin: string) => origin === MEMBER,
  };
  const rules = `auth off\n${tokenLines('reader', token)}`;
  const authenticator = authenticatorWith(rules, { hasTls: certificates !== null });
  return await bindPorts(settings, handlers, authenticator, certificates);
}

/** Returns the requests that were not rejected because of the client's identity or because of the method. */
async function given(
  isSecure: boolean,
  { headers, certified }: Principal,
  asked: readonly (readonly [string, string])[] = ASKED,
): Promise<readonly string[]> {
  const found: string[] = [];
  const secureContext = createSecureContext(certified === true ? client : { ca });
  const agent = new Agent({ keepAlive: true, secureContext });
  onTestFinished(() => agent.destroy());
  for (const [where, method] of asked) {
    const { address } = (isSecure ? secure : plain).client;
    const options = { ...address, method, path: where, headers, agent: false } as const;
    const sent = isSecure ? requestSecurely({ ...options, agent }) : request(options);
    const [response] = await once(sent.end(), 'response');
    await once(response.resume(), 'close');
    if (![401, 403, 405].includes(response.statusCode)) found.push(`${method} ${where}`);
  }
  return found;
}

function allowed(may: May): readonly string[] {
  return ASKED.filter(([where, method]) => may(method, where)).map(([where, method]) => `${method} ${where}`);
}

test.each(WITHOUT_TLS)('without TLS, $who can use exactly the permitted routes', async (principal) => {
  expect(await given(false, principal)).toEqual(allowed(principal.may));
});

test.each(WITH_TLS)('with TLS, $who can use exactly the permitted routes', async (principal) => {
  expect(await given(true, principal)).toEqual(allowed(principal.may));
});

test('each path accepts only the HTTP methods that are listed for it', async () => {
  expect(await given(false, { who: '', headers: PROGRAM, may: everything }, ALL)).toEqual(
    allowed(everything),
  );
});

test('administrative requests are recorded in the audit log with target and outcome, unless they change nothing', async () => {
  audited.length = 0;
  const orders = [
    ['/v1/init', 'POST'],
    ['/v1/members?add=n4', 'POST'],
    ['/v1/transfer?to=n2', 'POST'],
    ['/v1/drill?fault=leader-pause&dryRun', 'POST'],
    ['/v1/drill?fault=leader-pause&dryRun=false', 'POST'],
    ['/v1/snapshot', 'GET'],
    ['/v1/log?after=7', 'GET'],
  ] as const;
  await given(false, { who: 'a program', headers: PROGRAM, may: everything }, orders);
  expect(audited).toMatchObject([
    { operation: 'init', code: 'UNAVAILABLE' },
    { operation: 'members', target: 'add n4', outcome: 'applied' },
    { operation: 'transfer', target: 'n2', code: 'INVALID_ARGUMENT' },
    { operation: 'drill', target: 'leader-pause', code: 'DRILL_REJECTED' },
    { operation: 'snapshot', target: 'all keys', code: 'UNAVAILABLE' },
    { operation: 'log', target: 'entries after 7', code: 'UNAVAILABLE' },
  ]);
});

test('the route table of these tests contains every HTTP path that the node serves', async () => {
  const paths = Object.values(TABLE).map((route) =>
    route.path.replace('KEY', 'a').replace('CHECK', 'linearizable_read'),
  );
  expect(new Set(Object.keys(ROUTES))).toEqual(new Set([...paths, ...CONSOLE_PATHS]));
});

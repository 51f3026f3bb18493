import { once } from 'node:events';
import { createServer } from 'node:http';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Drills } from '../../../../src/server/admin/drills.ts';
import { serveHttp } from '../../../../src/server/protocols/http/routes.ts';
import type { NodeStatus } from '../../../../src/server/status/node-status.ts';
import { DEFAULT_LIMITS } from '../../../../src/wire/defaults.ts';
import { httpBodies } from '../../../support/http-bodies.ts';
import type { HttpNode } from '../../../../src/server/admin/http-node.ts';

const PAST = { uptimeMs: 9, events: [], load: [], bucketsMs: [1] };
const nobody = (): never => {
  throw new Error('nobody asks');
};
const node: HttpNode = {
  limits: DEFAULT_LIMITS,
  bodies: httpBodies(),
  require: () => {},
  audit: () => {},
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the code under test uses nothing else
  status: () => ({ id: 'n1' }) as NodeStatus,
  eventsSince: (sinceMs) => ({ ...PAST, uptimeMs: sinceMs + 1 }),
  metrics: nobody,
  client: nobody,
  drills: new Drills({
    faults: undefined,
    status: nobody,
    core: nobody,
    client: { read: nobody, write: nobody },
  }),
  transfer: nobody,
  init: nobody,
  recover: nobody,
  catchUp: nobody,
  recordArchivedIndex: nobody,
  statusForProbe: nobody,
  changeMembers: nobody,
  principal: 'user:ci',
  credential: '',
  readAccess: nobody,
  accessSaved: nobody,
  clientUsage: () => [],
  ageOf: () => null,
  rights: () => [],
  isConsole: () => false,
  readLogbook: nobody,
  recordBackupTime: nobody,
  recordBackupFailure: nobody,
  takeSnapshot: nobody,
  readLog: nobody,
};
const server = createServer((asked, response) => void serveHttp(asked, response, node));
let base = '';

beforeAll(async () => {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  base = `http://127.0.0.1:${typeof address === 'object' && address !== null ? address.port : 0}`;
});

afterAll(() => void server.close());

async function statusOf(path: string): Promise<number> {
  return (await fetch(`${base}${path}`)).status;
}

test('a browser gets the console with a strict content security policy, and curl gets the list of routes', async () => {
  const page = await fetch(base, { headers: { accept: 'text/html,*/*;q=0.8' } });
  expect(page.headers.get('content-type')).toBe('text/html; charset=utf-8');
  const policy = page.headers.get('content-security-policy') ?? '';
  expect(policy).toContain("default-src 'none'; script-src 'self'; style-src 'self'");
  expect(policy).not.toContain('unsafe');
  const html = await page.text();
  expect(html).toContain('<title>Quorate</title>');
  // No inline code, which the policy would block, and nothing from other servers.
  expect(html).not.toMatch(/<script>|<style|\son\w+=|\sstyle=|https?:/u);
  expect(await (await fetch(base)).text()).toContain('GET    /v1/status');
});

test('only files of the console are served, whatever path is requested', async () => {
  expect(await statusOf('/console/style.css')).toBe(200);
  expect(await statusOf('/console/main.ts')).toBe(404);
  expect(await statusOf('/console/%2e%2e/server/node.ts')).toBe(404);
});

test('/v1/events returns the events since a given time, with a CORS header for the requesting page', async () => {
  const origin = 'http://10.0.0.1:7400';
  const response = await fetch(`${base}/v1/events?sinceMs=41`, { headers: { origin } });
  expect(response.headers.get('access-control-allow-origin')).toBe(origin);
  expect(await response.json()).toEqual({ ...PAST, uptimeMs: 42 });
  expect((await fetch(`${base}/v1/status`)).headers.get('access-control-allow-origin')).toBeNull();
  expect((await fetch(`${base}/v1/events?since=41`)).status).toBe(400);
});

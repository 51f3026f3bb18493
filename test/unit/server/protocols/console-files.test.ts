import { once } from 'node:events';
import { createServer } from 'node:http';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { serveHttp } from '../../../../src/server/protocols/http/routes.ts';
import { httpParts, nodeAdmin } from '../../../support/node-admin.ts';

const PAST = { uptimeMs: 9, events: [], load: [], bucketsMs: [1] };
const node = httpParts(nodeAdmin());
Object.assign(node.admin.node.events, { since: (sinceMs: number) => ({ ...PAST, uptimeMs: sinceMs + 1 }) });
const server = createServer((_asked, response) => void serveHttp(response, node));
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

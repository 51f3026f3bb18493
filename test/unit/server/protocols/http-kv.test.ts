import { once } from 'node:events';
import type { OutgoingHttpHeaders, Server } from 'node:http';
import { Agent, createServer, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { createStateMachine } from '../../../../src/kv/index.ts';
import { toInternalRequest } from '../../../../src/server/loop/writes/write-batches.ts';
import { serveHttp } from '../../../../src/server/protocols/http/routes.ts';
import { decodeEnvelope, encodeEnvelope } from '../../../../src/wire/log/envelope.ts';
import { DEFAULT_LIMITS } from '../../../../src/wire/node-defaults.ts';
import { decodeOperation, encodeOperation } from '../../../../src/wire/operations/operation-codec.ts';
import { machineClient } from '../../../support/machine-client.ts';
import { httpParts, nodeAdmin } from '../../../support/node-admin.ts';

const machine = createStateMachine();
const PAGE = { maxPageRecords: 2, maxPageBytes: 1_000 };

/** A real state machine without a cluster. */
const client = machineClient({
  term: 1,
  revision: () => machine.revision,
  query: (query) => machine.query(query, PAGE),
  apply: (operation) => {
    const decoded = decodeOperation(encodeOperation(operation), DEFAULT_LIMITS);
    if (!decoded.ok) throw new Error(decoded.message);
    const { requests } = decodeEnvelope(encodeEnvelope(0, [toInternalRequest(decoded.value)]));
    const [response] = machine.apply(machine.appliedIndex + 1, 0, requests);
    if (response === undefined) throw new Error('one request, one response');
    return response;
  },
});
const node = httpParts(Object.assign(nodeAdmin(), { clientFor: () => client }));

let server: Server;
let base = '';

beforeAll(async () => {
  server = createServer((_asked, response) => void serveHttp(response, node)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no port');
  base = `http://127.0.0.1:${address.port}/v1/kv/`;
  for (const key of ['a', 'b', 'b2', 'c', '%ff']) await call('PUT', key, key);
  await call('PUT', 'a', 'changed');
});

afterAll(() => {
  server.close();
});

async function call(method: string, path: string, body?: string): Promise<{ status: number; text: string }> {
  const response = await fetch(`${base}${path}`, { method, ...(body !== undefined && { body }) });
  return { status: response.status, text: await response.text() };
}

/** `fetch` normalizes some paths, so this sends them unchanged. */
async function sent(
  method: string,
  path: string,
  headers: OutgoingHttpHeaders = {},
): Promise<{ status: number; text: string }> {
  const { port } = new URL(base);
  const asked = request({ port, method, path, headers }).end(method === 'PUT' ? 'x' : undefined);
  const [response] = await once(asked, 'response');
  return { status: response.statusCode, text: await text(response) };
}

async function keysOf(query: string): Promise<unknown> {
  const response = await call('GET', `?${query}`);
  const page: unknown = JSON.parse(response.text);
  if (typeof page !== 'object' || page === null || !('records' in page) || !Array.isArray(page.records)) {
    return response.text;
  }
  return { ...page, records: page.records.map((record: { readonly key: string }) => record.key) };
}

test.each([
  ['PUT', 'a?ifRevison=3', 'a condition that is misspelled'],
  ['PUT', 'a?ifAbsent=no', 'a flag that is neither true nor false'],
  ['PUT', 'a?ifRevision=3&ifRevision=2', 'a repeated condition'],
  ['PUT', 'a?lease=0', 'the invalid lease id 0'],
  ['PUT', 'a?lease=3&keepLease', 'a lease together with keepLease'],
  ['PUT', 'a?ttlMs=0', 'a time to live of zero'],
  ['PUT', 'a?ttlMs=5&keepTtl', 'a time to live together with keepTtl'],
  ['PUT', 'a?ifVersion=9007199254740993', 'a version that is too large'],
  ['DELETE', 'a?prefix=b', 'a prefix together with a key'],
  ['DELETE', 'a?end=', 'a range end'],
  ['GET', 'a?atRevision=0', 'a revision below the first'],
  ['GET', 'a?minRevision=-1', 'a negative revision'],
  ['GET', '?limit=-1', 'a negative limit'],
  ['GET', '?limit=0', 'a limit of zero'],
  ['GET', 'a%zz', 'a key that is escaped wrongly'],
  ['POST', 'a', 'sending a value with POST instead of PUT'],
])('%s %s is rejected for %s, and changes nothing', async (method, path) => {
  const before = machine.digest();
  const response = await call(method, path, method === 'PUT' ? 'x' : undefined);
  expect(response.status).toBe(400);
  expect(JSON.parse(response.text)).toMatchObject({ code: 'INVALID_ARGUMENT', outcome: 'not-applied' });
  expect(machine.digest()).toBe(before);
});

test('a scan with more results says where to resume, and resumes in either direction and within a prefix', async () => {
  expect(await keysOf('')).toMatchObject({ records: ['a', 'b'], more: true, resume: 'b' });
  expect(await keysOf('after=b')).toMatchObject({ records: ['b2', 'c'], more: true, resume: 'c' });
  expect(await keysOf('after=c')).toMatchObject({ more: false });
  expect(await keysOf('reverse&after=b2')).toMatchObject({ records: ['b', 'a'], more: false });
  expect(await keysOf('prefix=b&after=a')).toMatchObject({ records: ['b', 'b2'], more: false });
  expect(await keysOf('prefix=b&reverse&after=c')).toMatchObject({ records: ['b2', 'b'], more: false });
});

test('a scan can filter by modification revision and read at an earlier revision', async () => {
  expect(await keysOf('minModRevision=7')).toMatchObject({ records: ['a'], more: false });
  expect(await keysOf('minModRevision=3&maxModRevision=3&atRevision=6')).toMatchObject({ records: ['b'] });
});

test('the next page must be requested with the revision of the first one', async () => {
  const page = await call('GET', '?atRevision=4');
  expect(JSON.parse(page.text)).toMatchObject({ revision: 4 });
});

test('keys can contain any bytes, and a missing lease causes a specific error', async () => {
  expect(await call('GET', '%ff')).toEqual({ status: 200, text: '%ff' });
  expect((await call('GET', '%fe')).status).toBe(404);
  const gone = await call('PUT', 'a?lease=88', 'x');
  expect(gone.status).toBe(404);
  expect(JSON.parse(gone.text)).toMatchObject({ code: 'LEASE_NOT_FOUND' });
});

test('a write with a stale fencing token is reported as a failed condition', async () => {
  const operation = {
    type: 'fenceSet',
    prefix: Buffer.from('f/'),
    waitQueue: Buffer.from('~lock/f#'),
  } as const;
  await client.write({ operation, timeoutMs: 1_000 });
  for (const method of ['PUT', 'DELETE']) {
    const rejected = await call(method, 'f/a', method === 'PUT' ? 'x' : undefined);
    expect(rejected.status).toBe(412);
    expect(JSON.parse(rejected.text)).toMatchObject({ code: 'FENCED' });
  }
});

test('keys that look like relative paths are used unchanged', async () => {
  for (const key of ['d/%2e%2e/b', 'd/../b', 'd\\b', 'd/./b', 'd//b']) {
    expect(await sent('PUT', `/v1/kv/${key}`)).toMatchObject({ status: 200 });
    expect(await sent('GET', `http://proxied${new URL(base).pathname}${key}`)).toEqual({
      status: 200,
      text: 'x',
    });
    expect((await sent('DELETE', `/v1/kv/${key}`)).text).toContain('"deleted":1');
  }
  expect((await call('GET', 'b')).text).toBe('b');
});

test('paging works with keys and prefixes that are not UTF-8', async () => {
  for (const key of ['%80a', '%81+b', '%82c']) await call('PUT', key, '');
  expect(await keysOf('after=%80a&limit=1')).toMatchObject({
    records: [{ b64: Buffer.from('\x81+b', 'latin1').toString('base64') }],
  });
  expect(await keysOf('prefix=%81')).toMatchObject({ count: 1 });
  for (const key of ['%80a', '%81+b', '%82c']) await call('DELETE', key);
});

test('a write with conditional or range headers is rejected', async () => {
  for (const header of ['if-match', 'if-none-match', 'content-range']) {
    expect(await sent('PUT', '/v1/kv/b', { [header]: '*' })).toMatchObject({ status: 400 });
  }
  expect((await call('GET', 'b')).text).toBe('b');
});

test.each([
  ['PATCH', '/v1/kv/b', 'GET, HEAD, PUT, POST, DELETE'],
  ['GET', '/v1/compact', 'POST'],
  ['GET', '/v1/transfer', 'POST'],
  ['HEAD', '/v1/snapshot', 'GET'],
  ['PUT', '/v1/status', 'GET, HEAD'],
])('%s %s returns the allowed methods', async (method, path, allowed) => {
  const { status, headers } = await fetch(new URL(path, base), { method });
  expect([status, headers.get('allow')]).toEqual([405, allowed]);
});

test('a value that is too large is rejected, and the connection can be used for the next request', async () => {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const ask = async (method: string, body: Uint8Array): Promise<unknown> => {
    const asked = request(`${base}b`, { method, agent }).end(body);
    const [response] = await once(asked, 'response');
    return [response.statusCode, (await text(response)).length > 0, asked.reusedSocket];
  };
  const tooLarge = new Uint8Array(2 * DEFAULT_LIMITS.maxRequestBytes);
  expect(await ask('PUT', tooLarge)).toEqual([413, true, false]);
  expect(await ask('PUT', tooLarge)).toEqual([413, true, true]);
  expect(await ask('GET', new Uint8Array(0))).toEqual([200, true, true]);
  agent.destroy();
});

test('GET and HEAD both return the byte length of the value in Content-Length', async () => {
  await call('PUT', 'é', 'häh');
  for (const method of ['GET', 'HEAD']) {
    const { headers } = await fetch(`${base}é`, { method });
    expect(headers.get('content-length')).toBe('4');
  }
  await call('DELETE', 'é');
});

test('a misspelled limit for readiness is rejected, so that a delayed node does not appear ready', async () => {
  expect((await sent('GET', '/readyz?maxLag=500')).text).toContain('allowed: maxLagMs');
});

test('a put and an increment take a time to live, and reads say what is left', async () => {
  await call('PUT', 'ttl/a?ttlMs=500', 'x');
  await call('PUT', 'ttl/a?keepTtl', 'y');
  expect((await fetch(`${base}ttl/a`)).headers.get('quorate-remaining-ms')).toBe('500');
  expect(JSON.parse((await call('POST', 'ttl/b?increment=1&ttlMs=600')).text)).toMatchObject({
    remainingMs: 600,
  });
  const { records } = JSON.parse((await call('GET', '?prefix=ttl/')).text);
  expect(records).toMatchObject([{ remainingMs: 500 }, { remainingMs: 600 }]);
});

import { channel } from 'node:diagnostics_channel';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { NodeMetrics } from '../../../src/server/runtime/metrics/node-metrics.ts';
import { readText } from '../../tidy/repository.ts';
import { ScriptedNode } from './scripted-node.ts';
import { StoreNode } from './store-node.ts';
import { LARGE_VALUE, MAX_LARGE_WRITES } from './engine-fixture.ts';

/** The part of `@opentelemetry/api` that the example uses. It records into a global array. */
const API = `
const spans = (globalThis.quorateSpans = []);
const startSpan = (name, { attributes }) => {
  const span = { name, ...attributes };
  return {
    setAttribute: (key, value) => (span[key] = value),
    setStatus: ({ code }) => (span.status = code),
    recordException: ({ code }) => (span.exception = code),
    end: () => spans.push(span),
  };
};
export const SpanKind = { CLIENT: 'client' };
export const SpanStatusCode = { ERROR: 'error' };
export const trace = { getTracer: () => ({ startSpan }) };`;

function span(operation: string, node: string | undefined, error?: string): object {
  const failure = error === undefined ? {} : { 'error.type': error, exception: error, status: 'error' };
  const attributes = { 'db.system.name': 'quorate', 'db.operation.name': operation, 'quorate.node': node };
  return { name: `quorate ${operation}`, ...attributes, ...failure };
}

test('the example of docs/guide/sdk.md creates a span with operation, node and error for each request', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-tracing-'));
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const [, example = ''] = /```javascript\n(.+?)```/su.exec(readText('docs/guide/sdk.md')) ?? [];
  const api = path.join(dir, 'node_modules/@opentelemetry/api');
  await mkdir(api, { recursive: true });
  await writeFile(path.join(api, 'package.json'), '{"type":"module","exports":"./index.js"}');
  await writeFile(path.join(api, 'index.js'), API);
  await writeFile(path.join(dir, 'tracing.mjs'), example);
  await db.put('before', 'it');
  await import(pathToFileURL(path.join(dir, 'tracing.mjs')).href);
  await db.put('key', 'value');
  await db.get('key', { signal: new AbortController().signal });
  await expect(db.get('key', { signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'ABORTED' });
  await expect(db.put('key', 'value', { ifAbsent: true })).rejects.toMatchObject({ code: 'CONFLICT' });
  await db.get('key', { atRevision: 2 });
  await rm(dir, { recursive: true });
  expect(Reflect.get(globalThis, 'quorateSpans')).toEqual([
    span('put', 'n1'),
    span('get', 'n1'),
    span('get', undefined, 'ABORTED'),
    span('put', 'n1', 'CONFLICT'),
    span('get', 'n1'),
  ]);
});

test('a node publishes completed and rejected requests on its diagnostics channel only while there is a subscriber', () => {
  const requests = channel('quorate.test.request');
  const meters = new NodeMetrics(() => 0, requests);
  const heard: unknown[] = [];
  const hear = (message: unknown): void => void heard.push(message);
  meters.recordResponse('read', 1);
  requests.subscribe(hear);
  meters.recordResponse('write', 2);
  meters.recordRejection('NO_QUORUM');
  requests.unsubscribe(hear);
  meters.recordResponse('read', 3);
  expect(heard).toEqual([{ kind: 'write', ms: 2 }, { code: 'NO_QUORUM' }]);
});

test('calls that the client rejects under overload are reported, each with its operation', async () => {
  await using node = await ScriptedNode.start({ write: () => {} });
  await using db = await connect(node.url, { sessions: false });
  const failed: unknown[] = [];
  const calls = channel('tracing:quorate.call:error');
  const hear = (message: unknown): void => void failed.push(message);
  const puts = Array.from({ length: MAX_LARGE_WRITES }, () => db.put('a', LARGE_VALUE));
  calls.subscribe(hear);
  try {
    for (const call of [db.put('a', '1'), db.get('a')])
      await expect(call).rejects.toMatchObject({ code: 'OVERLOADED' });
  } finally {
    calls.unsubscribe(hear);
  }
  expect(failed).toMatchObject([
    { operation: 'put', error: { code: 'OVERLOADED' } },
    { operation: 'get', error: { code: 'OVERLOADED' } },
  ]);
  const settled = Promise.allSettled(puts);
  await db.close();
  await settled;
});

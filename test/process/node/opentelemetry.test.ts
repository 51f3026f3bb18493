/** Runs the subscriber of examples/service with the OpenTelemetry SDK and a real node. */
import { once } from 'node:events';
import { SpanStatusCode, trace } from '@opentelemetry/api';
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node';
import { afterAll, expect, onTestFinished, test } from 'vitest';

import { traceQuorate } from '../../../examples/service/tracing.ts';
import { connect, type Job } from '../../../src/client/index.ts';
import { Cluster } from '../../support/harness/cluster.ts';

const exporter = new InMemorySpanExporter();
const provider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
provider.register();
const cluster = await Cluster.start({ nodes: 1 });
const db = await connect(cluster.endpoints);

afterAll(async () => {
  await db.close();
  await cluster.dispose();
  await provider.shutdown();
});

function record(options?: { includeKeys: boolean }): void {
  exporter.reset();
  onTestFinished(traceQuorate(options));
}

/** Returns a line for each span, with its resource name and error type. Children are indented. */
function tree(parent?: string): string[] {
  const children = exporter.getFinishedSpans().filter((span) => span.parentSpanContext?.spanId === parent);
  return children.flatMap((span) => {
    const error = span.status.code === SpanStatusCode.ERROR && span.attributes['error.type'];
    const words = [span.name.replace('quorate ', ''), span.attributes['quorate.name'], error];
    const nested = tree(span.spanContext().spanId).map((line) => `  ${line}`);
    return [words.filter(Boolean).join(' ')].concat(nested);
  });
}

function attribute(name: string): unknown[] {
  return exporter.getFinishedSpans().map((span) => span.attributes[name]);
}

test('a request has a span with its operation, node and error, and without its key', async () => {
  record();
  await db.put('secret', 'value');
  await db.get('secret', { signal: new AbortController().signal });
  await expect(db.get('secret', { signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'ABORTED' });
  await expect(db.put('secret', 'value', { ifAbsent: true })).rejects.toMatchObject({ code: 'CONFLICT' });
  await db.get('secret', { atRevision: 2 });
  expect(tree()).toEqual(['put', 'get', 'get ABORTED', 'put CONFLICT', 'get']);
  expect(attribute('quorate.node')).toEqual(['n1', 'n1', undefined, 'n1', 'n1']);
  const exported = exporter.getFinishedSpans().map((span) => [span.attributes, span.events, span.status]);
  expect(JSON.stringify(exported)).not.toContain('secret');
});

test('keys are exported on request', async () => {
  record({ includeKeys: true });
  const { revision } = await db.namespace('app/').put('a', '1');
  await db.getMany(['a', 'b'], { atRevision: revision });
  await db.count({ prefix: 'c/' });
  await db.txn({ when: [{ key: 'd', version: 0 }], do: [{ increment: 'd' }, { delete: { prefix: 'e/' } }] });
  expect(attribute('quorate.keys')).toEqual([['app/a'], ['a', 'b'], ['c/'], ['d', 'e/']]);
});

test('a request that takes a lock and pushes jobs is one trace', async () => {
  record();
  const mails = db.queue('mails');
  await trace.getTracer('test').startActiveSpan('request', async (span) => {
    const result = await db.namespace('app/').withLock('orders', async () => {
      await db.transact(async (tx) => tx.push(mails, (await tx.get('to'))?.text() ?? 'nobody'));
      await mails.push('hello');
      return 17;
    });
    expect(result).toBe(17);
    span.end();
  });
  expect(tree()).toEqual([
    'request',
    '  withLock app/orders',
    '    lock app/orders',
    '    transact',
    '      get',
    '      txn',
    '    queue.push mails',
    '    release app/orders',
  ]);
});

const fail = (): Promise<never> => Promise.reject(new RangeError('from the callback'));

test('coordination calls have their own names and errors, and hide their requests', async () => {
  const held = await db.lock('l');
  const election = db.election('e');
  const queue = db.queue('q');
  const calls: [() => Promise<unknown>, ...string[]][] = [
    [() => db.lock('l', { timeoutMs: 200 }), 'lock l TIMEOUT'],
    [() => db.tryLock('l'), 'tryLock l'],
    [() => db.lockStatus('l'), 'lockStatus l'],
    [() => db.forceRelease('l', held.token), 'forceRelease l'],
    [() => db.withLock('l', fail), 'withLock l RangeError', '  lock l', '  release l'],
    [() => db.transact(fail), 'transact RangeError'],
    [async () => await (await db.semaphore('s', 2).acquire()).release(), 'acquire s', 'release s'],
    [
      () => election.lead('a', (leader) => leader.proclaim('b').then(() => leader.resign())),
      'campaign e',
      'proclaim e',
      'release e',
    ],
    [() => election.leader(), 'leader e'],
    [() => queue.push('a', { fence: held }), 'queue.push q FENCED'],
    [() => queue.take({ timeoutMs: 50 }), 'queue.take q TIMEOUT'],
    [() => queue.counts(), 'queue.counts q'],
    [() => queue.get('1'), 'queue.get q'],
    [() => queue.retry('1'), 'queue.retry q'],
    [() => queue.remove('1'), 'queue.remove q'],
  ];
  record();
  for (const [call] of calls) await Promise.allSettled([call()]);
  expect(tree()).toEqual(calls.flatMap(([, ...spans]) => spans));
});

test.each<[string, (job: Job) => unknown, string[]]>([
  ['returns', () => db.put('a', '1'), ['queue.job returns', '  put']],
  ['commits', (job) => db.transact((tx) => tx.complete(job)), ['queue.job commits', '  transact', '    txn']],
  ['throws', () => Promise.reject(new RangeError('no')), ['queue.job throws RangeError']],
  ['fails', (job) => job.fail(new TypeError('no')), ['queue.job fails TypeError']],
  ['hangs', (job) => once(job.lost, 'abort'), ['queue.job hangs TIMEOUT']],
  ['loses its job', (job) => db.delete(job.waitQueue), ['queue.job loses its job FENCED', '  delete']],
])('a job attempt whose handler %s has a span', async (name, handle, spans) => {
  const queue = db.queue(name);
  const { id } = await queue.push('a', { type: 'mail' });
  const stop = new AbortController();
  const handleOnce = (job: Job): unknown => {
    stop.abort();
    return handle(job);
  };
  record();
  const jobTimeoutMs = name === 'hangs' ? 10 : undefined;
  await queue.work(handleOnce, { signal: stop.signal, jobTimeoutMs, onError: () => {} });
  expect(tree()).toEqual(spans);
  expect(['id', 'type', 'attempt'].map((field) => attribute(`quorate.job.${field}`).at(-1))).toEqual([
    id,
    'mail',
    1,
  ]);
});

test('renewals, cache checks, an idle worker and closing have no spans', async () => {
  await using client = await connect(cluster.endpoints);
  await client.lease({ ttlMs: 600 });
  await client.lock('background', { ttlMs: 600 });
  await client.cache({ prefix: 'background/' }, { confirmMs: 100 });
  // This key expires after several renewals and checks.
  const { revision } = await client.put('timer', '', { ttlMs: 600 });
  record();
  const working = client.queue('idle').work(() => {}, { ttlMs: 600 });
  const timer = client.watch('timer', { from: revision + 1 });
  await timer[Symbol.asyncIterator]().next();
  await client.close();
  await working;
  expect(tree()).toEqual([]);
});

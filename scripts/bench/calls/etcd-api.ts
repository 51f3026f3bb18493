/** etcd's API over gRPC and over the JSON gateway. Quorate and etcd get the same requests from one client. */
import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';

import type { PartialMessage } from '../../../src/etcd/protobuf/message.ts';
import * as rpcs from '../../../test/support/etcd/methods.ts';
import type { Clients } from './clients.ts';
import { type Attempt, type Call, fixed, type Input, type Need, sized } from './contract.ts';
import { assertValues, TTL_MS } from './steps.ts';

interface Transport {
  readonly call: <In, Out>(rpc: rpcs.Rpc<In, Out>, request: PartialMessage<In>) => Promise<Out>;
  /** Sends one request, and yields the responses until the generator is closed. */
  readonly stream: <In, Out>(
    rpc: rpcs.Rpc<In, Out>,
    request: PartialMessage<In>,
  ) => AsyncGenerator<Out, void>;
}

interface Given extends Transport, Pick<Input, 'items' | 'timed'> {
  readonly key: Buffer;
  readonly value: Buffer;
  /** The keys of `items`. */
  readonly range: { readonly key: Buffer; readonly range_end: Buffer };
}

type Row = [define: typeof fixed, name: string, needs: readonly Need[], run: (given: Given) => Promise<void>];

const TTL = TTL_MS / 1_000;

const ROWS: readonly Row[] = [
  [
    sized,
    'put',
    ['put'],
    async ({ call, key, value, timed }) => {
      await timed(() => call(rpcs.PUT, { key, value }));
      assertBytes((await call(rpcs.RANGE, { key })).kvs[0]?.value, value);
    },
  ],
  [
    sized,
    'get',
    ['get'],
    async ({ call, key, value, timed }) => {
      await call(rpcs.PUT, { key, value });
      assertBytes((await timed(() => call(rpcs.RANGE, { key }))).kvs[0]?.value, value);
    },
  ],
  [
    sized,
    'range',
    ['get'],
    async ({ call, items, range, timed }) => {
      await call(rpcs.TXN, { success: putsOf(items) });
      const { kvs } = await timed(() => call(rpcs.RANGE, range));
      assertValues(
        kvs.map(({ value }) => Buffer.from(value).toString()),
        items,
      );
    },
  ],
  [
    sized,
    'delete a range',
    ['commit'],
    async ({ call, items, range, timed }) => {
      await call(rpcs.TXN, { success: putsOf(items) });
      assert.equal((await timed(() => call(rpcs.DELETE, range))).deleted, items.length);
    },
  ],
  [
    sized,
    'txn',
    ['put'],
    async ({ call, key, items, range, timed }) => {
      const success = putsOf(items);
      await timed(() => call(rpcs.TXN, { compare: [{ key, target: 'VERSION', version: 0 }], success }));
      assert.equal((await call(rpcs.RANGE, { ...range, count_only: true })).count, items.length);
    },
  ],
  [
    sized,
    'put, until a watch has it',
    ['put'],
    async ({ call, stream, key, value, timed }) => {
      await using watch = stream(rpcs.WATCH, { create_request: { key } });
      assert.ok((await watch.next()).value?.created);
      const [response] = await timed(() => Promise.all([watch.next(), call(rpcs.PUT, { key, value })]));
      assertBytes(response.value?.events[0]?.kv?.value, value);
    },
  ],
  [
    fixed,
    'lease grant and revoke',
    ['commit', 'commit'],
    async ({ call, timed }) => {
      const ID = await timed(async () => {
        const lease = await call(rpcs.GRANT, { TTL });
        await call(rpcs.REVOKE, { ID: lease.ID });
        return lease.ID;
      });
      assert.equal((await call(rpcs.TIME_TO_LIVE, { ID })).TTL, -1);
    },
  ],
  [
    fixed,
    'lease keep-alive',
    ['commit'],
    async ({ call, stream, timed }) => {
      const { ID } = await call(rpcs.GRANT, { TTL });
      await using renewals = stream(rpcs.KEEP_ALIVE, { ID });
      assert.equal((await timed(() => renewals.next())).value?.TTL, TTL);
    },
  ],
  [
    fixed,
    'lease time to live',
    ['read'],
    async ({ call, timed }) => {
      const { ID } = await call(rpcs.GRANT, { TTL });
      assert.equal((await timed(() => call(rpcs.TIME_TO_LIVE, { ID }))).grantedTTL, TTL);
    },
  ],
  [
    fixed,
    'lock',
    ['commit'],
    async ({ call, key: name, timed }) => {
      const { ID: lease } = await call(rpcs.GRANT, { TTL });
      const { key } = await timed(() => call(rpcs.LOCK, { name, lease }));
      assert.equal((await call(rpcs.RANGE, { key })).kvs[0]?.lease, lease);
    },
  ],
  [
    fixed,
    'campaign',
    ['commit'],
    async ({ call, key: name, value, timed }) => {
      const { ID: lease } = await call(rpcs.GRANT, { TTL });
      await timed(() => call(rpcs.CAMPAIGN, { name, lease, value }));
      assertBytes((await call(rpcs.LEADER, { name })).kv?.value, value);
    },
  ],
  [
    fixed,
    'proclaim',
    ['commit'],
    async ({ call, key: name, value, timed }) => {
      const { ID: lease } = await call(rpcs.GRANT, { TTL });
      const { leader } = await call(rpcs.CAMPAIGN, { name, lease });
      await timed(() => call(rpcs.PROCLAIM, { leader, value }));
      assertBytes((await call(rpcs.LEADER, { name })).kv?.value, value);
    },
  ],
];

export const GRPC: readonly Call[] = callsOver(({ grpc }) => ({
  call: (rpc, request) => grpc.call(rpc, request),
  async *stream(rpc, request) {
    const stream = grpc.open(rpc);
    stream.send(request);
    try {
      yield* stream.responses;
    } finally {
      stream.cancel();
    }
  },
}));

export const GATEWAY: readonly Call[] = callsOver(({ http, send }) => ({
  async call(rpc, request) {
    const answer = await http('POST', `/v3${rpc.gateway}`, JSON.stringify(rpc.request.toJson(request)));
    return rpc.response.fromJson(JSON.parse(answer));
  },
  async *stream(rpc, request) {
    const input = await send('POST', `/v3${rpc.gateway}`, JSON.stringify(rpc.request.toJson(request)));
    try {
      for await (const line of createInterface({ input })) {
        yield rpc.response.fromJson(JSON.parse(line).result);
      }
    } finally {
      input.on('error', () => {}).destroy();
    }
  },
}));

function callsOver(transportOf: (clients: Clients) => Transport) {
  return ROWS.map(([define, name, needs, run]) => {
    const attempt: Attempt = (given) =>
      run({
        ...given,
        ...transportOf(given),
        key: Buffer.from(given.key),
        value: Buffer.from(given.value),
        range: { key: Buffer.from(`${given.key}/`), range_end: Buffer.from(`${given.key}0`) },
      });
    return define(name, needs, attempt, attempt);
  });
}

function putsOf(items: Input['items']) {
  return items.map(({ key, value }) => ({
    request_put: { key: Buffer.from(key), value: Buffer.from(value) },
  }));
}

function assertBytes(actual: Uint8Array | undefined, expected: Buffer) {
  assert.ok(actual !== undefined && expected.equals(actual), 'the value differs');
}

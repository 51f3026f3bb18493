import { expect, test } from 'vitest';

import type { PartialMessage } from '../../src/etcd/protobuf/message.ts';
import type { RangeRequest, RangeResponse } from '../../src/etcd/schema/kv.ts';
import { startCluster } from '../support/cluster.ts';
import { EtcdConnection, Rejection } from '../support/etcd/connection.ts';
import { COMPACT, DELETE, PUT, RANGE, RANGE_STREAM, TXN } from '../support/etcd/methods.ts';
import { keys, ops, put } from './support/requests.ts';

const OPTIONS = [
  ...[0, -1, 1, 10, 20, 23, 24, 25].map((limit) => ({ limit })),
  ...[-1, 1, 2, 99].map((revision) => ({ revision })),
  { keys_only: true },
  { count_only: true, limit: 1 },
  { serializable: true, sort_order: 'ASCEND' },
] as const;
const REQUESTS = [['k', 'l'], ['\0', '\0'], ['k001'], ['none'], ['x', 'y'], ['l', 'k'], ['']].flatMap(
  ([key = '', end]) => OPTIONS.map((options) => keys(key, end, options)),
);

async function fill(connection: EtcdConnection): Promise<void> {
  await connection.call(TXN, { success: ops.puts(25, 'k') });
  await connection.call(PUT, put('k001', 'changed'));
  await connection.call(DELETE, keys('k002'));
  // At revision 2, the pages of these keys are empty.
  await connection.call(TXN, { success: ops.puts(25, 'm') });
  await connection.call(COMPACT, { revision: 2 });
}

/** Checks each response of a stream, and returns them merged. Calls `onFirst` when the first has arrived. */
async function merged(
  connection: EtcdConnection,
  request: PartialMessage<RangeRequest>,
  onFirst?: () => Promise<unknown>,
): Promise<PartialMessage<RangeResponse>> {
  const stream = connection.open(RANGE_STREAM);
  stream.send(request);
  stream.end();
  const parts: RangeResponse[] = [];
  for await (const { range_response: part = expect.unreachable('a part') } of stream.responses) {
    if (parts.push(part) === 1) await onFirst?.();
  }
  const status = await stream.status;
  if (status.code !== 0) throw new Rejection(status);
  expect(parts.findIndex(({ header }) => header !== undefined)).toBe(parts.length - 1);
  for (const part of parts.slice(0, -1)) expect(part).toMatchObject({ more: false, count: 0 });
  // Kubernetes does not read a message that follows the last record.
  if (parts.length > 1) expect(parts.map(({ kvs }) => kvs.length)).not.toContain(0);
  return { ...parts.at(-1), kvs: parts.flatMap(({ kvs }) => kvs) };
}

/** Returns the error, or the response without the ids of its server. */
async function outcomeOf(call: Promise<PartialMessage<RangeResponse>>): Promise<unknown> {
  try {
    const response = await call;
    return RANGE.response.toJson({ ...response, header: { revision: response.header?.revision } });
  } catch (error) {
    if (error instanceof Rejection) return `${error.code} ${error.message}`;
    throw error;
  }
}

test('RangeStream returns what Range does, with the header in the last message that has records', async () => {
  await using cluster = await startCluster({ nodes: 1, args: ['--max-page-records', '10'] });
  using connection = new EtcdConnection((await cluster.leader()).client);
  await fill(connection);
  for (const request of REQUESTS) {
    expect(await outcomeOf(merged(connection, request)), JSON.stringify(request)).toEqual(
      await outcomeOf(connection.call(RANGE, request)),
    );
  }
  expect(await outcomeOf(merged(connection, keys('k', 'l', { sort_order: 'DESCEND' })))).toBe(
    '12 RangeStream does not support custom sort orders',
  );
  expect(await outcomeOf(merged(connection, keys('k', 'l', { min_mod_revision: 1 })))).toBe(
    '12 RangeStream does not support revision filters',
  );
});

test('a stream of five times the memory for clients shows one revision while its keys are deleted', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster({ nodes: 1, args: ['--client-memory-bytes', String(16 << 20)] });
  using connection = new EtcdConnection((await cluster.leader()).client);
  const db = await cluster.connect();
  for (let at = 0; at < 160; at += 1) await db.put(`k${at}`, new Uint8Array(512 << 10));
  const { header, kvs, count } = await merged(connection, keys('k', 'l'), () =>
    connection.call(DELETE, keys('k', 'l')),
  );
  expect([header?.revision, kvs?.length, count]).toEqual([161, 160, 160]);
});

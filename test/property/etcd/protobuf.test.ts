import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import type { MessageType } from '../../../src/etcd/protobuf/message.ts';
import { MalformedMessage } from '../../../src/etcd/protobuf/wire.ts';
import { TxnRequest, TxnResponse } from '../../../src/etcd/schema/kv.ts';
import { LeaseTimeToLiveResponse } from '../../../src/etcd/schema/lease.ts';
import { WatchRequest, WatchResponse } from '../../../src/etcd/schema/watch.ts';
import { corrupt, corruptions } from '../../support/corruption.ts';
import { anyRequests } from '../../support/etcd/arbitrary-calls.ts';
import { plainBytes } from '../../support/plain-bytes.ts';
import { runs } from '../../support/runs.ts';

const TYPES: readonly MessageType<unknown>[] = [
  TxnRequest,
  TxnResponse,
  WatchRequest,
  WatchResponse,
  LeaseTimeToLiveResponse,
];

/** Returns true if the bytes are a message, which then has the same value after it was written and read. */
function isMessage(type: MessageType<unknown>, data: Uint8Array): boolean {
  let decoded: unknown;
  try {
    decoded = type.decode(data);
  } catch (error) {
    expect(error).toBeInstanceOf(MalformedMessage);
    return false;
  }
  expect(plainBytes(type.decode(type.encode(Object(decoded))))).toEqual(plainBytes(decoded));
  return true;
}

test('any bytes are decoded to a message or rejected as malformed', async () => {
  let messages = 0;
  await fc.assert(
    fc.property(fc.constantFrom(...TYPES), fc.uint8Array({ maxLength: 60 }), (type, data) => {
      if (isMessage(type, data)) messages += 1;
    }),
    { numRuns: runs(20_000) },
  );
  expect(messages).toBeGreaterThan(0);
});

test('a transaction is unchanged by encoding and decoding, and a corrupt one is decoded or rejected', async () => {
  await fc.assert(
    fc.property(anyRequests(100).txn, corruptions, (txn, list) => {
      const data = TxnRequest.encode(txn);
      expect(isMessage(TxnRequest, data)).toBe(true);
      expect(TxnRequest.encode(TxnRequest.fromJson(TxnRequest.toJson(txn)))).toEqual(data);
      isMessage(TxnRequest, corrupt(data, list));
    }),
    { numRuns: runs(3_000) },
  );
});

/** Generates the rows of a snapshot. */

import type { Arbitrary } from 'fast-check';
import * as fc from 'fast-check';

import type { Principal } from '../../../src/kv/contract/principal.ts';
import type { StateRow } from '../../../src/kv/contract/state-row.ts';
import { response, storedRecord } from './responses.ts';
import { bytes, count, int64, key, orNull } from './values.ts';

const scalars: Arbitrary<StateRow> = fc.record({
  type: fc.constant('scalars' as const),
  appliedIndex: count,
  clusterTimeMs: count,
  revision: count,
  compactRevision: count,
  origin: fc.record({ revision: count, idOffset: int64 }),
});

const principal = fc.constantFrom<Principal[]>('node', 'user:app', 'address:10.0.0.7');

const otherRow: Arbitrary<StateRow> = fc.oneof(
  fc.record({
    type: fc.constant('lease' as const),
    id: int64,
    ttlMs: count,
    deadlineMs: count,
    isShared: fc.boolean(),
    isInherited: fc.boolean(),
    principal,
  }),
  fc.record({
    type: fc.constant('session' as const),
    id: int64,
    number: int64,
    ttlMs: count,
    deadlineMs: count,
    acknowledgedThrough: count,
    principal,
  }),
  fc.record({
    type: fc.constant('storedResponse' as const),
    session: int64,
    sequence: count,
    response: orNull(response),
  }),
  fc.record({ type: fc.constant('fence' as const), prefix: key, waitQueue: key, principal }),
  fc.record({ type: fc.constant('eventLog' as const), kind: count, atMs: count, details: bytes }),
  fc.record({
    type: fc.constant('login' as const),
    id: int64,
    userId: int64,
    expiresAtMs: count,
    deadlineMs: count,
  }),
  fc.record({ type: fc.constant('access' as const), revision: count, changes: bytes }),
  fc.record({ type: fc.constant('record' as const), record: storedRecord }),
  fc.record({ type: fc.constant('leaseLimit' as const), maxLeases: count }),
  fc.record({
    type: fc.constant('put' as const),
    revision: count,
    key,
    value: fc.oneof(bytes, fc.constant('keep' as const)),
    lease: fc.constant(0n),
    deadlineMs: count,
  }),
  fc.record({
    type: fc.constant('put' as const),
    revision: count,
    key,
    value: fc.oneof(bytes, fc.constant('keep' as const)),
    lease: int64,
  }),
  fc.record({ type: fc.constant('delete' as const), revision: count, key }),
);

/** In a valid order: scalars come first, and only there. */
export const stateRows: Arbitrary<readonly StateRow[]> = fc
  .tuple(scalars, fc.array(otherRow, { maxLength: 8 }))
  .map(([first, others]) => [first, ...others]);

/** Generates messages of the client protocol in both directions. */

import type { Arbitrary } from 'fast-check';
import * as fc from 'fast-check';

import type { ErrorDetails, Outcome } from '../../../src/wire/errors.ts';
import { ERROR_CODES, isErrorCode } from '../../../src/wire/errors.ts';
import type {
  ClientMessage,
  ReadLevel,
  RequestedReadLevel,
  ServerMessage,
  Topology,
} from '../../../src/wire/messages/client-protocol.ts';
import type { WireWatchEvent } from '../../../src/wire/messages/watch-events.ts';
import { keyRange, query } from './operations.ts';
import { kvRecord, queryResult, response } from './responses.ts';
import { bytes, count, int64, key, name, orNull } from './values.ts';

export const errorCode = fc.constantFrom(...Object.keys(ERROR_CODES).filter(isErrorCode));
export const outcome = fc.constantFrom<Outcome>('applied', 'not-applied', 'unknown');
const details: Arbitrary<ErrorDetails> = fc.record(
  {
    leader: name,
    retryAfterMs: count,
    currentRevision: count,
    limit: count,
    actual: count,
    hint: name,
    compactRevision: count,
    revision: count,
    at: name,
    ageMs: count,
  },
  { requiredKeys: [] },
);

const topology: Arbitrary<Topology> = fc.record({
  term: count,
  leader: orNull(name),
  membersIndex: count,
  isDiskDegraded: fc.boolean(),
  members: fc.array(fc.record({ id: name, client: name }), { maxLength: 3 }),
});

const requestId = fc.integer({ min: 1, max: 2 ** 32 - 1 });
const timeoutMs = fc.integer({ min: 0, max: 2 ** 31 - 1 });
const level = fc.constantFrom<ReadLevel>('linearizable', 'local', 'bounded');
const wantedLevel: Arbitrary<RequestedReadLevel> = fc.oneof(
  fc.constantFrom('linearizable' as const, 'local' as const),
  fc.record({ maxStalenessMs: fc.integer({ min: 1, max: 2 ** 31 - 1 }) }),
);

export const clientMessage: Arbitrary<ClientMessage> = fc.oneof(
  fc.record({
    type: fc.constant('hello' as const),
    minProtocol: count,
    maxProtocol: count,
    client: name,
    clusterId: orNull(name),
  }),
  fc.record({
    type: fc.constant('write' as const),
    id: requestId,
    timeoutMs,
    session: int64,
    sequence: count,
    operation: bytes,
  }),
  fc.record({
    type: fc.constant('read' as const),
    id: requestId,
    timeoutMs,
    level: wantedLevel,
    minRevision: count,
    query,
  }),
  fc.record({ type: fc.constant('cancel' as const), id: requestId }),
  fc.record({ type: fc.constant('ping' as const), nonce: count }),
  fc.record({
    type: fc.constant('watch' as const),
    id: requestId,
    range: keyRange,
    from: fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }),
    filter: fc.constantFrom('all' as const, 'puts' as const, 'deletes' as const),
    previous: fc.boolean(),
    progressMs: timeoutMs,
    creditBytes: count,
  }),
  fc.record({ type: fc.constant('credit' as const), id: requestId, bytes: count }),
);

export const serverMessage: Arbitrary<ServerMessage> = fc.oneof(
  fc.record({
    type: fc.constant('welcome' as const),
    originalClusters: fc.array(name, { maxLength: 2 }),
    protocol: count,
    clusterId: name,
    nodeId: name,
    topology,
    limits: fc.record({
      maxKeyBytes: count,
      maxValueBytes: count,
      maxRequestBytes: count,
      maxInFlight: count,
    }),
    revision: count,
  }),
  fc.record({ type: fc.constant('writeResponse' as const), id: requestId, term: count, response }),
  fc.record({
    type: fc.constant('readResponse' as const),
    id: requestId,
    term: count,
    revision: count,
    level,
    ageMs: fc.integer({ min: -1, max: 2 ** 40 }),
    result: queryResult,
  }),
  fc.record({
    type: fc.constant('failed' as const),
    id: fc.integer({ min: 0, max: 2 ** 32 - 1 }),
    code: errorCode,
    message: name,
    outcome,
    details,
  }),
  fc.record({ type: fc.constant('topology' as const), topology }),
  fc.constant({ type: 'goodbye' as const }),
  fc.record({ type: fc.constant('pong' as const), nonce: count, revision: count }),
  fc.record({ type: fc.constant('progress' as const), id: requestId, revision: count }),
  fc.record({
    type: fc.constant('events' as const),
    ids: fc.array(requestId),
    revision: count,
    more: fc.boolean(),
    events: bytes,
  }),
);

export const watchEvent: Arbitrary<WireWatchEvent> = fc.oneof(
  fc.record({ type: fc.constant('put' as const), record: kvRecord, previous: orNull(kvRecord) }),
  fc.record({ type: fc.constant('delete' as const), key, revision: count, previous: orNull(kvRecord) }),
);

/**
 * Encodes and decodes the messages between a client and a node. Each message type has one entry in the tables
 * below, which lists its fields in wire order. See docs/reference/protocol.md.
 */

import { MAX_CLIENT_FRAME_ELEMENTS } from '../defaults.ts';
import { QuorateError } from '../errors.ts';
import type { DecodeResult, FrameLimits } from '../frames/decoding.ts';
import { packFrame, unpackFrame } from '../frames/frame.ts';
import { IncrementalFrameDecoder } from '../frames/incremental-decoder.ts';
import type { Shape } from '../frames/shape.ts';
import {
  bool,
  bytes,
  enumShape,
  int64,
  integer,
  list,
  nullable,
  optionalTrailing,
  record,
  SchemaMismatchError,
  singleOrListShape,
  unionByTypeShape,
} from '../frames/shape.ts';
import type { WireReader } from '../frames/wire-reader.ts';
import { peekOperationType } from '../operations/header.ts';
import { MAX_TXN_ITEMS } from '../operations/txn-decode-budget.ts';
import { isRenewal } from '../operations/write-priority.ts';
import type {
  AnyQuery,
  ClientLimits,
  ClientMessage,
  InvalidRequest,
  ReadLevel,
  ReceivedMessage,
  RequestedReadLevel,
  ServerMessage,
  Topology,
  TopologyMember,
  WatchFilter,
} from './client-protocol.ts';
import {
  anyQuery,
  count,
  errorCode,
  errorDetails,
  freeText,
  keyRange,
  name,
  outcome,
  queryResult,
  queryToWire,
  response,
} from './shared-shapes.ts';

/**
 * The id of a request, from 1. In a `failed` message, a node also uses 0 to refer to the whole connection.
 */
const requestId = integer(1, 2 ** 32 - 1);
const timeoutMs = integer(0, 2 ** 31 - 1);
const level: Shape<ReadLevel> = enumShape<ReadLevel>('linearizable', 'local', 'bounded');
const plainLevel = enumShape<Extract<RequestedReadLevel, string>>('linearizable', 'local');
const bound = record<Exclude<RequestedReadLevel, string>>({ maxStalenessMs: integer(1, 2 ** 31 - 1) });
/**
 * The schema of a read's consistency level. `linearizable` and `local` are sent as numbers. A
 * bounded-staleness level is sent as a tuple that holds the maximum staleness.
 */
const requestedLevel: Shape<RequestedReadLevel> = {
  toWire: (value) => (typeof value === 'string' ? plainLevel.toWire(value) : bound.toWire(value)),
  read: (from) => (from.isAtList ? bound.read(from) : plainLevel.read(from)),
};

const topology: Shape<Topology> = record<Topology>({
  term: count,
  leader: nullable(name),
  membersIndex: count,
  members: list(record<TopologyMember>({ id: name, client: name })),
  isDiskDegraded: bool,
});

const limits: Shape<ClientLimits> = record<ClientLimits>({
  maxKeyBytes: count,
  maxValueBytes: count,
  maxRequestBytes: count,
  maxInFlight: count,
});

/** The tags of the messages that open a request. Their first field is its id. */
const REQUEST_TAGS = { write: 1, read: 2, watch: 5 } as const;

function clientMessageShape(query: Shape<AnyQuery>): Shape<ClientMessage> {
  return unionByTypeShape<ClientMessage>({
    hello: {
      tag: 0,
      fields: {
        minProtocol: count,
        maxProtocol: count,
        client: name,
        clusterId: nullable(name),
        isReconnecting: optionalTrailing(bool),
      },
    },
    write: {
      tag: REQUEST_TAGS.write,
      fields: { id: requestId, timeoutMs, session: int64, sequence: count, operation: bytes },
    },
    read: {
      tag: REQUEST_TAGS.read,
      fields: { id: requestId, timeoutMs, level: requestedLevel, minRevision: count, query },
    },
    cancel: { tag: 3, fields: { id: requestId } },
    ping: { tag: 4, fields: { nonce: count } },
    watch: {
      tag: REQUEST_TAGS.watch,
      fields: {
        id: requestId,
        range: keyRange,
        from: integer(1),
        filter: enumShape<WatchFilter>('all', 'puts', 'deletes'),
        previous: bool,
        progressMs: timeoutMs,
        creditBytes: count,
      },
    },
    credit: { tag: 6, fields: { id: requestId, bytes: count } },
    requestProgress: { tag: 7, fields: { id: requestId } },
  });
}

const clientMessageEncoder = clientMessageShape({
  toWire: queryToWire,
  read: () => {
    throw new SchemaMismatchError('this schema only encodes client messages');
  },
});
/**
 * The schema for decoding client messages. Only nodes need it. The call is marked as pure, so that a
 * bundler can drop the operation decoders from a browser build.
 */
const clientMessageDecoder = /* @__PURE__ */ clientMessageShape(anyQuery);

const serverMessage: Shape<ServerMessage> = unionByTypeShape<ServerMessage>({
  welcome: {
    tag: 0,
    fields: {
      protocol: count,
      clusterId: name,
      nodeId: name,
      topology,
      limits,
      revision: count,
      originalClusters: list(name),
    },
  },
  writeResponse: { tag: 1, fields: { id: requestId, term: count, response } },
  readResponse: {
    tag: 2,
    fields: { id: requestId, term: count, revision: count, level, ageMs: integer(-1), result: queryResult },
  },
  failed: {
    tag: 3,
    fields: {
      id: integer(0, 2 ** 32 - 1),
      code: errorCode,
      message: freeText,
      outcome,
      details: errorDetails,
    },
  },
  topology: { tag: 4, fields: { topology } },
  goodbye: { tag: 5, fields: {} },
  pong: { tag: 6, fields: { nonce: count, revision: count } },
  progress: { tag: 7, fields: { id: requestId, revision: count } },
  events: {
    tag: 8,
    fields: { ids: singleOrListShape(requestId), revision: count, more: bool, events: bytes },
  },
});

export function encodeClientMessages(messages: readonly ClientMessage[]): Uint8Array {
  return packFrame(messages, clientMessageEncoder);
}

/**
 * Decodes all messages of a client's frame. On failure, returns the reason; the connection must then be
 * closed.
 */
export function decodeClientFrame(
  frame: Uint8Array,
  frameLimits: FrameLimits,
): DecodeResult<ClientMessage[]> {
  return unpackFrame(frame, clientMessageDecoder, withDefaultElementLimit(frameLimits));
}

/**
 * Opens a client's frame for decoding in parts, so that a large frame does not block the node. A request with
 * an invalid field becomes an `InvalidRequest`, and the frame's other messages are decoded as usual.
 */
export function createClientFrameDecoder(
  frame: Uint8Array,
  frameLimits: FrameLimits,
): DecodeResult<IncrementalFrameDecoder<ReceivedMessage>> {
  return IncrementalFrameDecoder.open(
    frame,
    { read: readClientMessage },
    withDefaultElementLimit(frameLimits),
    estimateDecodeCost,
  );
}

function readClientMessage(from: WireReader): ReceivedMessage {
  const { at, elements, depth } = from;
  try {
    return clientMessageDecoder.read(from);
  } catch (error) {
    from.rewind(at, elements, depth);
    const tag = from.enterList() >= 2 ? from.read() : null;
    if (!Object.values(REQUEST_TAGS).some((each) => each === tag)) throw error;
    const id = requestId.read(from);
    from.rewind(at, elements, depth);
    from.skip();
    return invalidRequest(id, error);
  }
}

function invalidRequest(id: number, error: unknown): InvalidRequest {
  const { message, cause } = Error.isError(error) ? error : new Error(String(error));
  return { type: 'invalid', id, code: QuorateError.is(cause) ? cause.code : 'INVALID_ARGUMENT', message };
}

/**
 * Constants for estimating the cost of decoding a transaction from its size. `TXN_ITEM_BYTES` is the typical
 * encoded size of one comparison or step. `TXN_ITEM_COST` is the time to decode and check one of them, in
 * units of the time to decode one MessagePack list element.
 */
const TXN_ITEM_BYTES = 16;
const TXN_ITEM_COST = 6;
const ID_BYTES = 8;
/** The time to throw and catch the error of an invalid request, in the same unit. */
const INVALID_COST = 128;

function estimateDecodeCost(message: ReceivedMessage, length: number): number {
  const txnCost = TXN_ITEM_COST * Math.min(MAX_TXN_ITEMS, length / TXN_ITEM_BYTES);
  if (message.type === 'invalid') return INVALID_COST + txnCost;
  if (message.type === 'read') return message.query.type === 'txn' ? txnCost : 0;
  if (message.type !== 'write') return 0;
  if (isRenewal(message.operation)) return length / ID_BYTES;
  return peekOperationType(message.operation) === 'txn' ? txnCost : 0;
}

function withDefaultElementLimit({
  maxFrameBytes,
  maxElements = MAX_CLIENT_FRAME_ELEMENTS,
}: FrameLimits): FrameLimits {
  return { maxFrameBytes, maxElements };
}

export function encodeServerMessages(messages: readonly ServerMessage[]): Uint8Array {
  return packFrame(messages, serverMessage);
}

export function decodeServerFrame(
  frame: Uint8Array,
  frameLimits: FrameLimits,
): DecodeResult<ServerMessage[]> {
  return unpackFrame(frame, serverMessage, frameLimits);
}

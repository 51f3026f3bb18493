/**
 * Encodes and decodes the messages between a client and a node. Each message type has one entry in the tables below,
 * which lists its fields in wire order. See docs/protocol.md.
 */
import type {
  AnyQuery,
  ClientLimits,
  ClientMessage,
  InvalidRequest,
  ReadLevel,
  ReceivedMessage,
  ServerMessage,
  Topology,
  TopologyMember,
  WantedLevel,
  WatchFilter,
} from './client-protocol.ts';
import { CLIENT_FRAME_ELEMENTS_MAX } from '../defaults.ts';
import { QuorateError } from '../errors.ts';
import { typeOf } from '../operations/header.ts';
import { isRenewal } from '../operations/write-priority.ts';
import { packFrame, unpackFrame } from '../frames/frame.ts';
import type { FrameLimits, Result } from '../frames/frame.ts';
import { OpenFrame } from '../frames/open-frame.ts';
import {
  bool,
  bytes,
  int64,
  integer,
  list,
  Malformed,
  nullable,
  oneOf,
  oneOrMore,
  record,
  variants,
} from '../frames/shape.ts';
import type { Shape } from '../frames/shape.ts';
import type { WireReader } from '../frames/wire-reader.ts';
import {
  count,
  decodeReadTxn,
  errorCode,
  errorDetails,
  keyRange,
  name,
  outcome,
  queryResult,
  queryShape,
  reply,
  sentence,
} from './shared-shapes.ts';
import { TXN_ITEMS_READ_MAX } from '../operations/txn-room.ts';

/** The id of a request, from 1. In a `failed` message, a node also uses 0 to refer to the whole connection. */
const requestId = integer(1, 2 ** 32 - 1);
const timeoutMs = integer(0, 2 ** 31 - 1);
const level: Shape<ReadLevel> = oneOf<ReadLevel>('linearizable', 'local', 'bounded');
const plainLevel = oneOf<Extract<WantedLevel, string>>('linearizable', 'local');
const bound = record<Exclude<WantedLevel, string>>({ maxStalenessMs: integer(1, 2 ** 31 - 1) });
/**
 * The schema of a read's consistency level. `linearizable` and `local` are sent as numbers. A bounded-staleness level
 * is sent as a tuple that holds the maximum staleness.
 */
const wantedLevel: Shape<WantedLevel> = {
  toWire: (value) => (typeof value === 'string' ? plainLevel.toWire(value) : bound.toWire(value)),
  read: (from) => (from.isAtList ? bound.read(from) : plainLevel.read(from)),
};

const topology: Shape<Topology> = record<Topology>({
  term: count,
  leader: nullable(name),
  membersIndex: count,
  members: list(record<TopologyMember>({ id: name, client: name })),
});

const limits: Shape<ClientLimits> = record<ClientLimits>({
  keyBytesMax: count,
  valueBytesMax: count,
  requestBytesMax: count,
  inFlightMax: count,
});

/** The tags of the messages that open a request. Their first field is its id. */
const REQUEST_TAGS = { write: 1, read: 2, watch: 5 } as const;

function clientMessage(query: Shape<AnyQuery>): Shape<ClientMessage> {
  return variants<ClientMessage>({
    hello: {
      tag: 0,
      fields: { protocolMin: count, protocolMax: count, client: name, clusterId: nullable(name) },
    },
    write: {
      tag: REQUEST_TAGS.write,
      fields: { id: requestId, timeoutMs, session: int64, sequence: count, operation: bytes },
    },
    read: {
      tag: REQUEST_TAGS.read,
      fields: { id: requestId, timeoutMs, level: wantedLevel, minRevision: count, query },
    },
    cancel: { tag: 3, fields: { id: requestId } },
    ping: { tag: 4, fields: { nonce: count } },
    watch: {
      tag: REQUEST_TAGS.watch,
      fields: {
        id: requestId,
        range: keyRange,
        from: integer(1),
        filter: oneOf<WatchFilter>('all', 'puts', 'deletes'),
        previous: bool,
        progressMs: timeoutMs,
        creditBytes: count,
      },
    },
    credit: { tag: 6, fields: { id: requestId, bytes: count } },
    askProgress: { tag: 7, fields: { id: requestId } },
  });
}

const sent = clientMessage(
  queryShape(() => {
    throw new Malformed('what is sent is not read here');
  }),
);
/**
 * The schema for decoding client messages. Only nodes need it. The calls are marked as pure, so that a bundler can drop
 * the operation decoders from a browser build.
 */
const received = /* @__PURE__ */ clientMessage(/* @__PURE__ */ queryShape(decodeReadTxn));

const serverMessage: Shape<ServerMessage> = variants<ServerMessage>({
  welcome: { tag: 0, fields: { protocol: count, clusterId: name, nodeId: name, topology, limits } },
  written: { tag: 1, fields: { id: requestId, term: count, reply } },
  answer: {
    tag: 2,
    fields: { id: requestId, term: count, revision: count, level, ageMs: integer(-1), result: queryResult },
  },
  failed: {
    tag: 3,
    fields: {
      id: integer(0, 2 ** 32 - 1),
      code: errorCode,
      message: sentence,
      outcome,
      details: errorDetails,
    },
  },
  topology: { tag: 4, fields: { topology } },
  goodbye: { tag: 5, fields: {} },
  pong: { tag: 6, fields: { nonce: count } },
  progress: { tag: 7, fields: { id: requestId, revision: count } },
  events: { tag: 8, fields: { ids: oneOrMore(requestId), revision: count, more: bool, events: bytes } },
});

export function encodeClientMessages(messages: readonly ClientMessage[]): Uint8Array {
  return packFrame(messages, sent);
}

/** Decodes all messages of a client's frame. On failure, returns the reason; the connection must then be closed. */
export function decodeClientFrame(frame: Uint8Array, frameLimits: FrameLimits): Result<ClientMessage[]> {
  return unpackFrame(frame, received, withElementsMax(frameLimits));
}

/**
 * Opens a client's frame for decoding in parts, so that a large frame does not block the node. A request with an
 * invalid field becomes an `InvalidRequest`, and the frame's other messages are decoded as usual.
 */
export function openClientFrame(
  frame: Uint8Array,
  frameLimits: FrameLimits,
): Result<OpenFrame<ReceivedMessage>> {
  return OpenFrame.open(frame, { read: readReceived }, withElementsMax(frameLimits), costOfItems);
}

function readReceived(from: WireReader): ReceivedMessage {
  const { at, elements, depth } = from;
  try {
    return received.read(from);
  } catch (error) {
    from.rewind(at, elements, depth);
    const tag = from.enter() >= 2 ? from.read() : null;
    if (!Object.values(REQUEST_TAGS).some((each) => each === tag)) throw error;
    const id = requestId.read(from);
    from.rewind(at, elements, depth);
    from.skip();
    return invalidRequest(id, error);
  }
}

function invalidRequest(id: number, error: unknown): InvalidRequest {
  const { message, cause } = error instanceof Error ? error : new Error(String(error));
  return { type: 'invalid', id, code: QuorateError.is(cause) ? cause.code : 'INVALID_ARGUMENT', message };
}

/**
 * Constants for estimating the cost of decoding a transaction from its size. `TXN_ITEM_BYTES` is the typical encoded
 * size of one comparison or step. `TXN_ITEM_COST` is the time to decode and check one of them, in units of the time to
 * decode one MessagePack list element.
 */
const TXN_ITEM_BYTES = 16;
const TXN_ITEM_COST = 6;
const ID_BYTES = 8;
/** The time to throw and catch the error of an invalid request, in the same unit. */
const INVALID_COST = 128;

function costOfItems(message: ReceivedMessage, length: number): number {
  const txnCost = TXN_ITEM_COST * Math.min(TXN_ITEMS_READ_MAX, length / TXN_ITEM_BYTES);
  if (message.type === 'invalid') return INVALID_COST + txnCost;
  if (message.type === 'read') return message.query.type === 'txn' ? txnCost : 0;
  if (message.type !== 'write') return 0;
  if (isRenewal(message.operation)) return length / ID_BYTES;
  return typeOf(message.operation) === 'txn' ? txnCost : 0;
}

function withElementsMax(frameLimits: FrameLimits): FrameLimits {
  return { elementsMax: CLIENT_FRAME_ELEMENTS_MAX, ...frameLimits };
}

export function encodeServerMessages(messages: readonly ServerMessage[]): Uint8Array {
  return packFrame(messages, serverMessage);
}

export function decodeServerFrame(frame: Uint8Array, frameLimits: FrameLimits): Result<ServerMessage[]> {
  return unpackFrame(frame, serverMessage, frameLimits);
}

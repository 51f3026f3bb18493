/**
 * Encodes and decodes the messages between nodes. Each message type has one entry in the tables below, which
 * lists its fields in wire order.
 */

import type { Principal } from '../../kv/contract/principal.ts';
import type { Entry } from '../../raft/contract/entry.ts';
import type { AppendRejected, AppendResponse, Message, NodeHealth } from '../../raft/contract/message.ts';
import type { ClusterTimeReading, LogOutline, LogPosition, TermRun } from '../../raft/contract/types.ts';
import { allocateUnsafe } from '../bytes/allocate.ts';
import type { DecodeResult, FrameLimits } from '../frames/decoding.ts';
import { packFrame, packTransientFrame, readFrameHeader, tryDecode, unpackFrame } from '../frames/frame.ts';
import {
  bool,
  bytes,
  enumShape,
  int64,
  isAscending,
  list,
  nullable,
  optionalTrailing,
  record,
  refine,
  SchemaMismatchError,
  type Shape,
  text,
  throwMismatch,
  unionByTypeShape,
} from '../frames/shape.ts';
import { peekFirstElement } from '../frames/wire-reader.ts';
import { decodeEntries, encodeEntries } from '../log/entry-codec.ts';
import type { EncodedRequest } from '../log/envelope.ts';
import { isPrincipal } from '../names/principals.ts';
import { MAX_INITIAL_RULES_BYTES } from '../node-defaults.ts';
import type { VersionRange } from '../versions.ts';
import { adminResult, adminTask, ids, memberId, membership, zoneName } from './membership-shapes.ts';
import type {
  ClusterInitRejection,
  ForwardResult,
  Genesis,
  InheritedLog,
  InitialVoter,
  LogTail,
  NamedAddress,
  PeerMessage,
  PeerStatus,
  RecoveryOrigin,
  SnapshotManifest,
} from './peer-protocol.ts';
import { STORAGE_RESOURCE_KINDS } from './peer-protocol.ts';
import { count, errorCode, freeText, name, outcome, principal as principalShape } from './shared-shapes.ts';

const PIECE_TAG = 30;

const position: Shape<LogPosition> = record<LogPosition>({ index: count, term: count });

/**
 * Log entries, sent as one field of bytes in the format of entry-codec.ts. They are encoded once for all
 * followers.
 */
const entries: Shape<readonly Entry[]> = {
  toWire: (value) => (value.length === 0 ? null : bytes.toWire(encodeEntriesCached(value))),
  read: (from) => {
    if (from.skipNil()) return [];
    const decoded = decodeEntries(bytes.read(from));
    if (decoded === null) throw new SchemaMismatchError('malformed entries in append message');
    return decoded;
  },
};

/**
 * Cache of encoded log entries, keyed by the array of entries. Raft passes the same array for all followers
 * that are at the same log position, so the entries are encoded once. The bytes are garbage collected with
 * the array.
 */
const encodedSlices = new WeakMap<readonly Entry[], Uint8Array>();

function encodeEntriesCached(slice: readonly Entry[]): Uint8Array {
  return encodedSlices.getOrInsertComputed(slice, encodeEntries);
}

const rejected = record<Omit<AppendRejected, 'accepted'>>({ prevLogIndex: count, hint: position });

/**
 * The schema of a follower's response to an append. Success is sent as the match index. A rejection is sent
 * as the tuple [prevLogIndex, hint], where `hint` is the log position from which the leader should retry.
 */
const appendResult: Shape<AppendResponse['result']> = {
  toWire: (result) => (result.accepted ? result.matchIndex : rejected.toWire(result)),
  read: (from) =>
    from.isAtList
      ? { accepted: false, ...rejected.read(from) }
      : { accepted: true, matchIndex: count.read(from) },
};

const clusterTime: Shape<ClusterTimeReading> = record<ClusterTimeReading>({ term: count, ms: count });

const health = record<NodeHealth>({ isCaughtUp: bool, isDiskDegraded: bool, writeLatencyMs: count });

const head = { from: memberId, to: memberId, term: count };

const raftMessage: Shape<Message> = unionByTypeShape<Message>({
  preVote: { tag: 1, fields: { ...head, lastLog: position } },
  preVoteResponse: { tag: 2, fields: { ...head, granted: bool, ahead: nullable(position) } },
  vote: {
    tag: 3,
    fields: {
      ...head,
      lastLog: position,
      reason: enumShape<'election' | 'transfer'>('election', 'transfer'),
    },
  },
  voteResponse: { tag: 4, fields: { ...head, granted: bool, clusterTime: nullable(clusterTime) } },
  append: {
    tag: 5,
    fields: {
      ...head,
      prevLog: position,
      entries,
      leaderCommit: count,
      readSeq: count,
      sentAt: count,
      clusterTimeMs: count,
      quorumWriteLatencyMs: count,
    },
  },
  appendResponse: {
    tag: 6,
    fields: { ...head, result: appendResult, readSeq: count, sentAt: count, health },
  },
  timeoutNow: { tag: 7, fields: { ...head, lastLog: position } },
  pull: { tag: 8, fields: { ...head, after: position } },
  pullResponse: { tag: 9, fields: { ...head, after: position, prevLog: position, entries } },
  installSnapshot: { tag: 10, fields: { ...head, base: position, readSeq: count, sentAt: count } },
});

const SNAPSHOT_ID = /^\d{1,16}-[0-9a-f]{8}$/;

/** A 128-bit id or digest, as 32 lower-case hex digits. */
const hexId: Shape<string> = {
  toWire: (id) => id,
  read: (from) => {
    const wire = from.read();
    if (typeof wire === 'string' && /^[0-9a-f]{32}$/.test(wire)) return wire;
    throw new SchemaMismatchError('ID must be 32 hex digits');
  },
};

const initialMembers = list(record<InitialVoter>({ id: name, incarnation: hexId }));

const runs = list(record<TermRun>({ from: count, term: count, id: count }));

const recoveryOrigin = record<RecoveryOrigin>({
  originalClusters: list(hexId),
  lastIndex: count,
  revision: count,
  terms: runs,
  earlier: list(record<InheritedLog>({ lastIndex: count, revision: count, terms: runs })),
  survivors: list(name),
  formerPeers: list(record<NamedAddress>({ id: name, address: name })),
});

const firstRules = text(Math.ceil(MAX_INITIAL_RULES_BYTES / 3) * 4);

/**
 * The schema of a genesis record: [cluster id, name, voters], followed by the succession if there is one, or
 * by nil and the first rules.
 */
const genesis: Shape<Genesis> = {
  toWire: (value) => [
    value.clusterId,
    value.clusterName,
    initialMembers.toWire(value.voters),
    ...(value.recoveryOrigin === undefined ? [] : [recoveryOrigin.toWire(value.recoveryOrigin)]),
    ...(value.firstRules === undefined ? [] : [null, firstRules.toWire(value.firstRules)]),
  ],
  read: (from) => {
    const length = from.enterList();
    if (length < 3 || length > 5) throw new SchemaMismatchError('a bootstrap record must have 3 to 5 fields');
    const bootstrapping = {
      clusterId: hexId.read(from),
      clusterName: name.read(from),
      voters: initialMembers.read(from),
    };
    if (length === 5 && nullable(recoveryOrigin).read(from) !== null) {
      throw new SchemaMismatchError('a recovered cluster cannot have initial access rules');
    }
    const value = {
      ...bootstrapping,
      ...(length === 4 ? { recoveryOrigin: recoveryOrigin.read(from) } : {}),
      ...(length === 5 ? { firstRules: firstRules.read(from) } : {}),
    };
    from.leaveList();
    return value;
  },
};

const initObjection = record<ClusterInitRejection>({
  reason: enumShape<ClusterInitRejection['reason']>('cluster', 'unlinked', 'young'),
  nodes: list(name),
});

const settingPairs = list(record<{ setting: string; printed: string }>({ setting: name, printed: freeText }));

/** A node's settings, sent as pairs of name and value, sorted by name and without duplicates. */
const settings: Shape<Readonly<Record<string, string>>> = {
  toWire: (value) =>
    settingPairs.toWire(
      Object.entries(value)
        .map(([setting, printed]) => ({ setting, printed }))
        .toSorted((a, b) => (a.setting < b.setting ? -1 : 1)),
    ),
  read: (from) => {
    const pairs = settingPairs.read(from);
    if (!isAscending(pairs.map(({ setting }) => setting))) {
      throw new SchemaMismatchError('settings are not in order');
    }
    return Object.fromEntries(pairs.map(({ setting, printed }) => [setting, printed]));
  },
};

/**
 * The requests that a follower forwards to the leader. Within one message, each client's identity is sent
 * only once, and later requests refer to it by index.
 */
const forwardedRequests: Shape<readonly EncodedRequest[]> = {
  toWire: (requests) => requestListShape(internedPrincipalShape()).toWire(requests),
  read: (from) => requestListShape(internedPrincipalShape()).read(from),
};

/**
 * The id of a credential. It must be ASCII without spaces, because the log counts its characters as bytes.
 */
const credential: Shape<string> = {
  toWire: (value) => value,
  read: (from) => {
    const wire = from.read();
    return typeof wire === 'string' && /^[!-~]{0,800}$/u.test(wire)
      ? wire
      : throwMismatch('a credential', wire);
  },
};

function requestListShape(principal: Shape<Principal>): Shape<readonly EncodedRequest[]> {
  return list(
    record<EncodedRequest>({
      session: int64,
      sequence: count,
      principal,
      credential,
      operation: bytes,
    }),
  );
}

/**
 * Returns a stateful schema for the client identities in one message. It sends an identity as a string the
 * first time, and as an index after that.
 */
function internedPrincipalShape(): Shape<Principal> {
  const indexes = new Map<Principal, number>();
  const named: Principal[] = [];
  const add = (principal: Principal): void => {
    indexes.set(principal, named.length);
    named.push(principal);
  };
  return {
    toWire: (principal) => {
      const index = indexes.get(principal);
      if (index !== undefined) return index;
      add(principal);
      return principal;
    },
    read: (from) => {
      const wire = from.read();
      const known = typeof wire === 'number' ? named[wire] : undefined;
      if (known !== undefined) return known;
      if (typeof wire !== 'string' || !isPrincipal(wire) || indexes.has(wire)) {
        return throwMismatch('a principal', wire);
      }
      add(wire);
      return wire;
    },
  };
}

type ForwardAccepted = Extract<ForwardResult, { accepted: true }>;
type ForwardRejected = Extract<ForwardResult, { accepted: false }>;

const accepted = record<Omit<ForwardAccepted, 'accepted'>>({ term: count, index: count, ordinal: count });
const forwardRejected = record<Omit<ForwardRejected, 'accepted'>>({
  code: errorCode,
  message: freeText,
  outcome,
});

/**
 * The result of a forwarded request. It is [term, index, position in the entry] if the leader appended the
 * request to its log, and [code, message, outcome] otherwise. The type of the first element distinguishes the
 * two.
 */
const forwardResult: Shape<ForwardResult> = {
  toWire: (result) => (result.accepted ? accepted.toWire(result) : forwardRejected.toWire(result)),
  read: (from) =>
    typeof peekFirstElement(from) === 'string'
      ? { accepted: false, ...forwardRejected.read(from) }
      : { accepted: true, ...accepted.read(from) },
};

/** The id of a snapshot. Its form is checked strictly, because the id becomes a file name. */
const snapshotId: Shape<string> = {
  toWire: (id) => id,
  read: (from) => {
    const wire = from.read();
    if (typeof wire === 'string' && SNAPSHOT_ID.test(wire)) return wire;
    throw new SchemaMismatchError('a snapshot name must consist of its index and 8 hex digits');
  },
};

/** Term runs. They must be in order, because they are searched and may become part of this node's log. */
const terms = refine(
  runs,
  (value) => isAscending(value.map((run) => run.from)) && isAscending(value.map((run) => run.term)),
  'term ranges are not in order',
);

const outline: Shape<LogOutline> = record<LogOutline>({
  term: count,
  terms,
  lastIndex: count,
  commitIndex: count,
  voters: ids,
  votersIndex: count,
  hasLeader: bool,
});

const snapshotManifest: Shape<SnapshotManifest> = record<SnapshotManifest>({
  id: snapshotId,
  clusterId: hexId,
  last: position,
  term: count,
  membership,
  membershipIndex: count,
  terms,
  clusterTimeMs: count,
  revision: count,
  compactRevision: count,
  digest: hexId,
  bytes: count,
  chunks: list(count),
});

const batch = count;
const HELLO_TAG = 10;
const JOIN_REQUEST_TAG = 33;

const peerMessage: Shape<PeerMessage> = unionByTypeShape<PeerMessage>({
  hello: {
    tag: HELLO_TAG,
    fields: {
      minLevel: count,
      maxLevel: count,
      clusterName: name,
      clusterId: nullable(hexId),
      nodeId: name,
      incarnation: hexId,
      processId: hexId,
      voters: list(name),
      expects: name,
      client: name,
      zone: nullable(zoneName),
      settings,
    },
  },
  reject: { tag: 11, fields: { code: errorCode, message: freeText } },
  initPoll: { tag: 40, fields: { round: count, minUptimeMs: count } },
  initResponse: { tag: 41, fields: { round: count, objection: nullable(initObjection) } },
  initAgreed: { tag: 42, fields: { voters: initialMembers, firstRules: nullable(firstRules) } },
  genesis: { tag: 12, fields: { genesis } },
  raft: { tag: 13, fields: { message: raftMessage } },
  forward: { tag: 14, fields: { batch, requests: forwardedRequests, maxDelayMs: count } },
  forwarded: { tag: 15, fields: { batch, results: list(forwardResult) } },
  readIndex: { tag: 16, fields: { batch, term: optionalTrailing(count) } },
  readIndexResponse: { tag: 17, fields: { batch, index: nullable(count) } },
  ping: { tag: 18, fields: {} },
  snapshotRequest: { tag: 19, fields: { partialIds: list(snapshotId), minIndex: count } },
  snapshot: { tag: 20, fields: { manifest: nullable(snapshotManifest) } },
  partRequest: { tag: 21, fields: { id: snapshotId, part: count } },
  part: { tag: 22, fields: { id: snapshotId, part: count, bytes: nullable(bytes) } },
  space: { tag: 23, fields: { of: enumShape(...STORAGE_RESOURCE_KINDS), isLow: bool } },
  logRegression: { tag: 27, fields: {} },
  durableWrites: { tag: 28, fields: { writes: count } },
  rememberedWrites: { tag: 29, fields: { writes: count } },
  piece: { tag: PIECE_TAG, fields: { bytes, isLast: bool } },
  arriving: { tag: 31, fields: {} },
  joinRequest: {
    tag: JOIN_REQUEST_TAG,
    fields: {
      clusterName: name,
      clusterId: nullable(hexId),
      nodeId: name,
      incarnation: hexId,
      address: name,
      zone: nullable(zoneName),
      memberSince: nullable(count),
      replaces: nullable(hexId),
      outline: nullable(outline),
      minLevel: count,
      maxLevel: count,
    },
  },
  admitted: {
    tag: 34,
    fields: {
      genesis,
      membership,
      index: count,
      clients: list(record<NamedAddress>({ id: name, address: name })),
    },
  },
  adminRequest: {
    tag: 50,
    fields: { request: hexId, task: adminTask, principal: principalShape, credential, timeoutMs: count },
  },
  adminResponse: { tag: 51, fields: { request: hexId, result: adminResult } },
  recoveredCluster: { tag: 37, fields: { genesis } },
  peerStatus: {
    tag: 38,
    fields: {
      member: memberId,
      client: name,
      lineage: list(hexId),
      state: enumShape<PeerStatus['state']>('running', 'chosen', 'idle'),
      leader: nullable(memberId),
      voterLists: list(list(memberId)),
      learners: list(memberId),
      membershipIndex: count,
      linked: list(memberId),
      keepsLostWrites: bool,
      log: nullable(record<LogTail>({ lastIndex: count, terms })),
    },
  },
  outline: { tag: 35, fields: { outline } },
  forked: { tag: 36, fields: { index: count } },
  clockRequest: { tag: 43, fields: { sentAt: count } },
  clockResponse: { tag: 44, fields: { sentAt: count, timeOfDayMs: count } },
  stateDigest: { tag: 32, fields: { format: count, at: position, digest: hexId } },
});

export function encodePeerMessages(messages: readonly PeerMessage[]): Uint8Array {
  return packFrame(messages, peerMessage);
}

/** The result is valid only until the next frame is packed. `encodeFragment` leaves it intact. */
export function encodeTransientPeerFrame(messages: readonly PeerMessage[]): Uint8Array {
  return packTransientFrame(messages, peerMessage);
}

/**
 * Encodes a frame with one piece of less than 64 KiB. It copies the bytes once, and msgpackr would copy them
 * twice.
 */
export function encodeFragment(piece: Extract<PeerMessage, { type: 'piece' }>): Uint8Array {
  const { length } = piece.bytes;
  // MessagePack: a list of one list of three, which are the tag, "bin 16", and true or false.
  const header = [0x91, 0x93, PIECE_TAG, 0xc5, length >>> 8, length & 0xff];
  const frame = allocateUnsafe(header.length + length + 1);
  frame.set(header);
  frame.set(piece.bytes, header.length);
  frame[frame.length - 1] = piece.isLast ? 0xc3 : 0xc2;
  return frame;
}

/**
 * Decodes all messages of a peer's frame. On failure, returns the reason; the connection must then be closed.
 */
export function decodePeerFrame(frame: Uint8Array, limits: FrameLimits): DecodeResult<PeerMessage[]> {
  return unpackFrame(frame, peerMessage, limits);
}

/**
 * Returns the feature levels in the first frame of a peer, whatever its other fields are; null if it names
 * none. In every version, they are the first two fields of a hello and the last two of a join request.
 */
export function peekFeatureLevels(frame: Uint8Array, limits: FrameLimits): VersionRange | null {
  const first = tryDecode(() => readFrameHeader(frame, limits).reader.read());
  const [tag, ...fields]: readonly unknown[] = first.ok && Array.isArray(first.value) ? first.value : [];
  if (tag !== HELLO_TAG && tag !== JOIN_REQUEST_TAG) return null;
  const [min, max] = tag === HELLO_TAG ? fields : fields.slice(-2);
  return typeof min === 'number' && typeof max === 'number' && min > 0 && min <= max ? { min, max } : null;
}

/**
 * One message of each kind, with a different value in each field. The types ensure that the lists are
 * complete.
 */
import type { Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { Message } from '../../../src/raft/contract/message.ts';
import { HEALTHY } from '../../../src/raft/contract/message.ts';
import type { MemberId } from '../../../src/raft/contract/types.ts';
import type { ClientMessage, ServerMessage, Topology } from '../../../src/wire/messages/client-protocol.ts';
import type { PeerMessage } from '../../../src/wire/messages/peer-protocol.ts';
import type { WireWatchEvent } from '../../../src/wire/messages/watch-events.ts';

type OneOfEach<U extends { readonly type: string }> = { readonly [K in U['type']]: Extract<U, { type: K }> };

const text = new TextEncoder();
const key = text.encode('config/a');
const value = text.encode('one');
const record = { key, value, createRevision: 7, modRevision: 300, version: 2, lease: -5n };

export const OPERATIONS: OneOfEach<Operation> = {
  put: {
    type: 'put',
    key,
    value,
    conditions: [{ type: 'revision', modRevision: 2 ** 40 }, { type: 'present' }],
    returnPrevious: true,
  },
  delete: {
    type: 'delete',
    target: { start: key, end: text.encode('config0') },
    conditions: [],
    returnPrevious: false,
    fence: { waitQueue: text.encode('~lock/a#'), token: 2 ** 35 },
  },
  increment: { type: 'increment', key, by: -2n },
  compact: { type: 'compact', revision: 2 ** 33 },
  txn: {
    type: 'txn',
    when: [
      { target: { start: key, end: null }, operator: '=', operand: { type: 'value', value } },
      {
        target: { start: key, end: text.encode('config0') },
        operator: '<',
        operand: { type: 'modRevision', number: 2 ** 34 },
      },
      { target: { start: key, end: null }, operator: '!=', operand: { type: 'lease', lease: -5n } },
    ],
    do: [
      { type: 'put', key, value, conditions: [], returnPrevious: false },
      { type: 'put', key, value, conditions: [], returnPrevious: false, sequential: true },
      { type: 'get', keys: [key] },
      {
        type: 'txn',
        when: [],
        do: [],
        otherwise: [
          {
            type: 'historical',
            revision: 7,
            read: {
              type: 'scan',
              range: { start: key, end: new Uint8Array(0) },
              limit: 3,
              reverse: true,
              keysOnly: false,
              countOnly: true,
            },
          },
        ],
      },
    ],
    otherwise: [{ type: 'increment', key, by: 1n }],
  },
  sessionOpen: { type: 'sessionOpen', ttlMs: 10_000, secret: 5n },
  sessionRenew: { type: 'sessionRenew', ids: [2n ** 40n, -5n] },
  sessionClose: { type: 'sessionClose', id: 2n ** 40n },
  sessionExpire: { type: 'sessionExpire', ids: [2n ** 40n], term: 7 },
  leaseGrant: { type: 'leaseGrant', id: -5n, ttlMs: 2 ** 33 },
  leaseRenew: { type: 'leaseRenew', ids: [2n ** 40n, -5n] },
  leaseRevoke: { type: 'leaseRevoke', id: -5n },
  leaseExpire: { type: 'leaseExpire', ids: [-5n], term: 7 },
  fenceSet: { type: 'fenceSet', prefix: key, waitQueue: text.encode('~lock/a#') },
  fenceRemove: { type: 'fenceRemove', prefix: key },
  eventLogWrite: {
    type: 'eventLogWrite',
    kind: 2,
    atMs: 1_797_935_806_123,
    minGapMs: 10_000,
    details: value,
  },
  accessChange: {
    type: 'accessChange',
    ifRevision: 5,
    changes: text.encode('[{"type":"addRole","role":"app"}]'),
  },
  importBegin: { type: 'importBegin', id: -7n },
  importBatch: {
    type: 'importBatch',
    id: -7n,
    number: 2,
    leases: [{ id: 5n, ttlMs: 1_000 }],
    records: [{ key, value: text.encode('one'), createRevision: 2, modRevision: 9, version: 3, lease: 5n }],
    deletedKeys: [text.encode('b')],
    endedLeases: [6n],
  },
  importFinish: {
    type: 'importFinish',
    id: -7n,
    revision: 300,
    leaseCount: 1,
    digest: text.encode('0f'),
    ifAccessRevision: 1,
    accessChanges: text.encode('[]'),
  },
  importAbort: { type: 'importAbort' },
  keyExpire: { type: 'keyExpire', limit: 8_192 },
  leaseLimitSet: { type: 'leaseLimitSet', maxLeases: 400_000 },
  queuePush: {
    type: 'queuePush',
    key: text.encode('~queue/a#'),
    value: text.encode('v'),
    settings: text.encode('{}'),
    delayMs: 5,
    dedupId: text.encode('d'),
    dedupMs: 6,
  },
  queueTake: {
    type: 'queueTake',
    key: text.encode('~queue/a#'),
    lease: 7n,
    number: 2,
    worker: text.encode('{}'),
    ends: [{ job: text.encode('j'), outcome: 'givenBack', delayMs: 5, failure: text.encode('f') }],
    maxJobs: 4,
    mayRunAlone: true,
    prefersRegular: false,
  },
  queueRetry: { type: 'queueRetry', key: text.encode('~queue/a#'), job: text.encode('j') },
  queuePause: { type: 'queuePause', key: text.encode('~queue/a#'), isPaused: true },
  loginRenew: { type: 'loginRenew', userId: 5n, expiresAtMs: 9, ttlMs: 256, ids: [7n] },
  resolve: { type: 'resolve', session: 2n ** 40n, sequence: 2 ** 33 },
};

const topology: Topology = {
  term: 3,
  leader: 'n1',
  membersIndex: 9,
  members: [
    { id: 'n1', client: '127.0.0.1:7400' },
    { id: 'n2', client: '' },
  ],
  isDiskDegraded: true,
};

export const CLIENT_MESSAGES: OneOfEach<ClientMessage> = {
  hello: {
    type: 'hello',
    minProtocol: 1,
    maxProtocol: 2,
    client: 'quorate-js/0.1.0',
    clusterId: null,
    isReconnecting: true,
  },
  write: {
    type: 'write',
    id: 70_000,
    timeoutMs: 5_000,
    session: 0n,
    sequence: 1,
    operation: Uint8Array.of(1, 2, 3),
  },
  read: {
    type: 'read',
    id: 2,
    timeoutMs: 5_000,
    level: 'local',
    minRevision: 2 ** 33,
    query: {
      type: 'scan',
      range: { start: key, end: null },
      limit: 100,
      reverse: true,
      keysOnly: false,
      countOnly: false,
    },
  },
  cancel: { type: 'cancel', id: 2 ** 32 - 1 },
  ping: { type: 'ping', nonce: 9 },
  watch: {
    type: 'watch',
    id: 7,
    range: { start: key, end: text.encode('config0') },
    from: 300,
    filter: 'deletes',
    previous: true,
    progressMs: 5_000,
    creditBytes: 2 ** 20,
  },
  credit: { type: 'credit', id: 7, bytes: 4_096 },
  requestProgress: { type: 'requestProgress', id: 7 },
};

export const SERVER_MESSAGES: OneOfEach<ServerMessage> = {
  welcome: {
    type: 'welcome',
    protocol: 1,
    clusterId: 'c'.repeat(32),
    nodeId: 'n1',
    topology,
    limits: { maxKeyBytes: 4_096, maxValueBytes: 1_048_576, maxRequestBytes: 1_572_864, maxInFlight: 256 },
    revision: 7,
    originalClusters: ['fedcba9876543210fedcba9876543210'],
  },
  writeResponse: {
    type: 'writeResponse',
    id: 1,
    term: 3,
    response: { type: 'failure', revision: 300, failure: { code: 'CONFLICT', current: record } },
  },
  readResponse: {
    type: 'readResponse',
    id: 2,
    term: 3,
    revision: 300,
    level: 'local',
    ageMs: -1,
    result: { type: 'get', records: [record, null] },
  },
  failed: {
    type: 'failed',
    id: 0,
    code: 'OVERLOADED',
    message: 'too much at once',
    outcome: 'not-applied',
    details: { leader: 'n2', retryAfterMs: 50, hint: 'wait' },
  },
  topology: { type: 'topology', topology: { ...topology, leader: null } },
  goodbye: { type: 'goodbye' },
  pong: { type: 'pong', nonce: 9, revision: 7 },
  progress: { type: 'progress', id: 7, revision: 2 ** 33 },
  events: { type: 'events', ids: [7], revision: 301, more: true, events: value },
};

const nodeId = (name: string): MemberId => {
  if (!isNodeId(name)) throw new Error('an empty name');
  return name;
};

function isNodeId(name: string): name is MemberId {
  return name !== '';
}

const head = { from: nodeId('n1'), to: nodeId('n2'), term: 3 };
const outline = {
  term: 8,
  terms: [
    { from: 1, term: 1, id: 0xdeadbeef },
    { from: 9, term: 3, id: 7 },
  ],
  lastIndex: 12,
  commitIndex: 11,
  voters: [nodeId('n1'), nodeId('n2')],
  votersIndex: 3,
  hasLeader: true,
};
const last = { index: 12, term: 2 };

export const RAFT_MESSAGES: OneOfEach<Message> = {
  preVote: { type: 'preVote', ...head, lastLog: last },
  preVoteResponse: { type: 'preVoteResponse', ...head, granted: false, ahead: last },
  vote: { type: 'vote', ...head, lastLog: last, reason: 'transfer' },
  voteResponse: { type: 'voteResponse', ...head, granted: true, clusterTime: { term: 2, ms: 5_120 } },
  append: {
    type: 'append',
    ...head,
    prevLog: last,
    entries: [
      { kind: 'noop', index: 13, term: 3, termId: 0 },
      { kind: 'command', index: 14, term: 3, data: Uint8Array.of(0xde, 0xad) },
      {
        kind: 'membership',
        index: 15,
        term: 3,
        membership: { voters: [nodeId('n1'), nodeId('n2')], outgoing: [], learners: [nodeId('n3')] },
      },
    ],
    leaderCommit: 12,
    readSeq: 4,
    sentAt: 2 ** 35,
    clusterTimeMs: 2 ** 36,
    quorumWriteLatencyMs: 0,
  },
  appendResponse: {
    type: 'appendResponse',
    health: HEALTHY,
    ...head,
    result: { accepted: false, prevLogIndex: 12, hint: { index: 11, term: 1 } },
    readSeq: 4,
    sentAt: 2 ** 35,
  },
  timeoutNow: { type: 'timeoutNow', ...head, lastLog: last },
  pull: { type: 'pull', ...head, after: last },
  pullResponse: {
    type: 'pullResponse',
    ...head,
    after: { index: 14, term: 2 },
    prevLog: last,
    entries: [{ kind: 'noop', index: 13, term: 3, termId: 0 }],
  },
  installSnapshot: { type: 'installSnapshot', ...head, base: last, readSeq: 4, sentAt: 2 ** 35 },
};

/** The variants of the administrative messages that carry a relayed report. */
export const REPORT_MESSAGES: readonly PeerMessage[] = [
  {
    type: 'adminRequest',
    request: 'b'.repeat(32),
    task: { type: 'report', call: { type: 'route', name: 'events', query: 'sinceMs=5' } },
    principal: 'user:ops',
    credential: 'certificate:1F',
    timeoutMs: 2_000,
  },
  { type: 'adminResponse', request: 'b'.repeat(32), result: { type: 'report', json: '{}' } },
];

export const PEER_MESSAGES: OneOfEach<PeerMessage> = {
  hello: {
    type: 'hello',
    minLevel: 2,
    maxLevel: 3,
    clusterName: 'orders',
    clusterId: null,
    nodeId: 'n1',
    incarnation: 'a'.repeat(32),
    voters: ['n1', 'n2', 'n3'],
    processId: 'b'.repeat(32),
    expects: 'n2',
    client: '127.0.0.1:7400',
    zone: 'a',
    settings: { heartbeatMs: '50', maxValueBytes: '1048576' },
  },
  reject: { type: 'reject', code: 'WRONG_CLUSTER', message: 'another cluster' },
  genesis: {
    type: 'genesis',
    genesis: {
      clusterId: 'c'.repeat(32),
      clusterName: 'orders',
      voters: [{ id: 'n1', incarnation: 'a'.repeat(32) }],
    },
  },
  raft: { type: 'raft', message: RAFT_MESSAGES.append },
  forward: {
    type: 'forward',
    maxDelayMs: 500,
    batch: 5,
    requests: [
      {
        session: 1n,
        sequence: 2,
        principal: 'user:ci',
        credential: '',
        operation: Uint8Array.of(1, 2, 3),
      },
      {
        session: 0n,
        sequence: 0,
        principal: 'user:app',
        credential: 'certificate:1F',
        operation: Uint8Array.of(4),
      },
      { session: 1n, sequence: 3, principal: 'user:ci', credential: '', operation: Uint8Array.of(5) },
    ],
  },
  forwarded: {
    type: 'forwarded',
    batch: 5,
    results: [
      { accepted: true, term: 3, index: 14, ordinal: 1 },
      { accepted: false, code: 'NO_QUORUM', message: 'no leader', outcome: 'not-applied' },
    ],
  },
  readIndex: { type: 'readIndex', batch: 6 },
  readIndexResponse: { type: 'readIndexResponse', batch: 6, index: null },
  ping: { type: 'ping' },
  snapshotRequest: { type: 'snapshotRequest', partialIds: ['12-54f642f3'], minIndex: 12 },
  snapshot: {
    type: 'snapshot',
    manifest: {
      id: '12-54f642f3',
      clusterId: 'c'.repeat(32),
      last,
      term: 8,
      membership: { voters: [nodeId('n1'), nodeId('n2')], outgoing: [], learners: [] },
      membershipIndex: 3,
      terms: outline.terms,
      clusterTimeMs: 2 ** 35,
      revision: 9,
      compactRevision: 4,
      digest: 'd'.repeat(32),
      bytes: 300_000,
      chunks: [0xdeadbeef, 7],
    },
  },
  partRequest: { type: 'partRequest', id: '12-54f642f3', part: 1 },
  part: { type: 'part', id: '12-54f642f3', part: 1, bytes: Uint8Array.of(1, 2, 3) },
  space: { type: 'space', of: 'disk', isLow: true },
  initPoll: { type: 'initPoll', round: 7, minUptimeMs: 3_000 },
  initResponse: { type: 'initResponse', round: 7, objection: { reason: 'unlinked', nodes: ['n3'] } },
  initAgreed: { type: 'initAgreed', firstRules: 'kA==', voters: [{ id: 'n1', incarnation: 'a'.repeat(32) }] },
  outline: { type: 'outline', outline },
  forked: { type: 'forked', index: 11 },
  adminRequest: {
    type: 'adminRequest',
    request: 'b'.repeat(32),
    task: { type: 'register', id: '8e9e05c52164694d', peerUrls: ['http://10.0.0.4:2380'], isReplica: true },
    principal: 'user:ops',
    credential: 'certificate:1F',
    timeoutMs: 5_000,
  },
  adminResponse: {
    type: 'adminResponse',
    request: 'b'.repeat(32),
    result: {
      type: 'failed',
      code: 'CONFLICT',
      message: 'no',
      outcome: 'not-applied',
      reason: 'notCaughtUp',
      details: {},
    },
  },
  logRegression: { type: 'logRegression' },
  piece: { type: 'piece', bytes: Uint8Array.of(1, 2, 3), isLast: true },
  arriving: { type: 'arriving' },
  durableWrites: { type: 'durableWrites', writes: 812 },
  rememberedWrites: { type: 'rememberedWrites', writes: 812 },
  clockRequest: { type: 'clockRequest', sentAt: 5_000 },
  clockResponse: { type: 'clockResponse', sentAt: 5_000, timeOfDayMs: 1_800_000_000_000 },
  stateDigest: {
    type: 'stateDigest',
    format: 1,
    at: { index: 812, term: 7 },
    digest: '0123456789abcdef0123456789abcdef',
  },
  joinRequest: {
    type: 'joinRequest',
    clusterName: 'orders',
    clusterId: '0123456789abcdef0123456789abcdef',
    nodeId: 'n3',
    incarnation: '00112233445566778899aabbccddeeff',
    address: '10.0.0.3:7401',
    zone: null,
    memberSince: 812,
    replaces: null,
    outline,
    minLevel: 2,
    maxLevel: 3,
  },
  peerStatus: {
    type: 'peerStatus',
    member: nodeId('n1'),
    client: 'a:7400',
    lineage: ['0123456789abcdef0123456789abcdef'],
    state: 'running',
    leader: nodeId('n2'),
    voterLists: [[nodeId('n1'), nodeId('n2')]],
    learners: [nodeId('n3')],
    membershipIndex: 7,
    linked: [nodeId('n2')],
    keepsLostWrites: false,
    log: null,
  },
  recoveredCluster: {
    type: 'recoveredCluster',
    genesis: {
      clusterId: '0123456789abcdef0123456789abcdef',
      clusterName: 'orders',
      voters: [{ id: 'n1', incarnation: 'fedcba9876543210fedcba9876543210' }],
      recoveryOrigin: {
        originalClusters: ['00112233445566778899aabbccddeeff'],
        lastIndex: 868,
        revision: 411,
        terms: [{ from: 860, term: 3, id: 71 }],
        earlier: [{ lastIndex: 20, revision: 9, terms: [] }],
        survivors: ['n1', 'n2'],
        formerPeers: [{ id: 'n3', address: 'c:7401' }],
      },
    },
  },
  admitted: {
    type: 'admitted',
    clients: [{ id: 'n2', address: 'b:7400' }],
    genesis: {
      clusterId: '0123456789abcdef0123456789abcdef',
      clusterName: 'orders',
      voters: [{ id: 'n1', incarnation: 'fedcba9876543210fedcba9876543210' }],
    },
    membership: {
      voters: [nodeId('n1')],
      outgoing: [],
      learners: [nodeId('n3')],
      roster: [
        { id: nodeId('n1'), address: '10.0.0.1:7401' },
        { id: nodeId('n3'), address: '10.0.0.3:7401', zone: 'b' },
      ],
      invited: ['n4'],
      level: 3,
      placement: { voters: [{ zone: 'b', count: 1 }], leaderZones: ['b'], replaceAfterMs: 30_000 },
    },
    index: 812,
  },
};

/** The content of `events` in a watch message. */
export const WATCH_EVENTS: OneOfEach<WireWatchEvent> = {
  put: { type: 'put', record, previous: null },
  delete: { type: 'delete', key, revision: 301, previous: record },
};

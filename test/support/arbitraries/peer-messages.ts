/** Generates messages between nodes, and their log entries. */

import type { Arbitrary } from 'fast-check';
import * as fc from 'fast-check';

import type { Principal } from '../../../src/kv/contract/principal.ts';
import type { Entry } from '../../../src/raft/contract/entry.ts';
import type { Membership } from '../../../src/raft/contract/membership.ts';
import type { Message } from '../../../src/raft/contract/message.ts';
import type { MemberId } from '../../../src/raft/contract/types.ts';
import type { ForwardResult, PeerMessage } from '../../../src/wire/messages/peer-protocol.ts';
import { STORAGE_RESOURCE_KINDS } from '../../../src/wire/messages/peer-protocol.ts';
import { errorCode, outcome } from './client-messages.ts';
import { bytes, count, hexId, int64, name, orNull } from './values.ts';

const nodeId: Arbitrary<MemberId> = fc
  .string({ unit: 'grapheme', minLength: 1, maxLength: 8 })
  .filter((id): id is MemberId => id !== '');
const position = fc.record({ index: count, term: count });
const head = { from: nodeId, to: nodeId, term: count };

/** Sorted, like every list in a membership. */
function nodeIds(minLength: number): Arbitrary<readonly MemberId[]> {
  return fc.uniqueArray(nodeId, { minLength, maxLength: 3 }).map((chosen) => chosen.toSorted(byCodeUnits));
}

function byCodeUnits(a: string, b: string): number {
  return a < b ? -1 : 1;
}

/** The member list of a cluster whose members have changed. */
const roster = nodeIds(0).chain((ids) =>
  fc.tuple(
    ...ids.map((id) =>
      fc.record({ id: fc.constant(id), address: nodeId, zone: nodeId }, { requiredKeys: ['id', 'address'] }),
    ),
  ),
);

const placement = fc.record({
  voters: nodeIds(1).chain((zones) =>
    fc.tuple(
      ...zones.map((zone) => fc.record({ zone: fc.constant(zone), count: fc.integer({ min: 1, max: 15 }) })),
    ),
  ),
  leaderZones: fc.array(nodeId, { maxLength: 2 }),
  replaceAfterMs: fc.nat(2 ** 32 - 1),
});

const membership: Arbitrary<Membership> = fc
  .record({
    voters: nodeIds(1),
    outgoing: nodeIds(0),
    learners: nodeIds(0),
    roster: fc.option(
      fc.record(
        {
          roster,
          level: fc.integer({ min: 1, max: 2 ** 16 - 1 }),
          placement,
          removed: fc.subarray(['n9', 'n1', 'n4'], { minLength: 1 }),
        },
        { requiredKeys: ['roster'] },
      ),
    ),
  })
  .map(({ roster: known, ...lists }) => ({
    ...lists,
    learners: lists.learners.filter((id) => !lists.voters.includes(id)),
    ...known,
  }));

type Content =
  | { readonly kind: 'noop'; readonly termId: number }
  | { readonly kind: 'command'; readonly data: Uint8Array }
  | { readonly kind: 'membership'; readonly membership: Membership };

const content: Arbitrary<Content> = fc.oneof(
  fc.record({ kind: fc.constant('noop' as const), termId: fc.integer({ min: 0, max: 2 ** 32 - 1 }) }),
  fc.record({ kind: fc.constant('command' as const), data: bytes }),
  fc.record({ kind: fc.constant('membership' as const), membership }),
);

/** Consecutive entries whose terms do not decrease, as in every log. */
export const entries: Arbitrary<readonly Entry[]> = fc
  .record({
    first: fc.integer({ min: 1, max: 2 ** 40 }),
    term: fc.integer({ min: 1, max: 2 ** 40 }),
    steps: fc.array(fc.tuple(fc.integer({ min: 0, max: 2 }), content), { maxLength: 5 }),
  })
  .map(({ first, term, steps }) => {
    let current = term;
    return steps.map(([step, what], offset): Entry => {
      current += step;
      return { ...what, index: first + offset, term: current };
    });
  });

const raftMessage: Arbitrary<Message> = fc.oneof(
  fc.record({ type: fc.constant('preVote' as const), ...head, lastLog: position }),
  fc.record({
    type: fc.constant('preVoteResponse' as const),
    ...head,
    granted: fc.boolean(),
    ahead: orNull(position),
  }),
  fc.record({
    type: fc.constant('vote' as const),
    ...head,
    lastLog: position,
    reason: fc.constantFrom('election' as const, 'transfer' as const),
  }),
  fc.record({
    type: fc.constant('voteResponse' as const),
    ...head,
    granted: fc.boolean(),
    clusterTime: fc.option(fc.record({ term: count, ms: count })),
  }),
  fc.record({
    type: fc.constant('append' as const),
    ...head,
    prevLog: position,
    entries,
    leaderCommit: count,
    readSeq: count,
    sentAt: count,
    clusterTimeMs: count,
    quorumWriteLatencyMs: count,
  }),
  fc.record({
    type: fc.constant('appendResponse' as const),
    ...head,
    health: fc.record({ isCaughtUp: fc.boolean(), isDiskDegraded: fc.boolean(), writeLatencyMs: count }),
    result: fc.oneof(
      fc.record({ accepted: fc.constant(true as const), matchIndex: count }),
      fc.record({ accepted: fc.constant(false as const), prevLogIndex: count, hint: position }),
    ),
    readSeq: count,
    sentAt: count,
  }),
  fc.record({ type: fc.constant('timeoutNow' as const), ...head, lastLog: position }),
  fc.record({ type: fc.constant('pull' as const), ...head, after: position }),
  fc.record({
    type: fc.constant('pullResponse' as const),
    ...head,
    after: position,
    prevLog: position,
    entries,
  }),
  fc.record({
    type: fc.constant('installSnapshot' as const),
    ...head,
    base: position,
    readSeq: count,
    sentAt: count,
  }),
);

const forwardResult: Arbitrary<ForwardResult> = fc.oneof(
  fc.record({ accepted: fc.constant(true as const), term: count, index: count, ordinal: count }),
  fc.record({ accepted: fc.constant(false as const), code: errorCode, message: name, outcome }),
);

const principal = fc.constantFrom<Principal>('node', 'user:app', 'user:ci', 'address:10.0.0.7');

export const peerMessage: Arbitrary<PeerMessage> = fc.oneof(
  fc.record({
    type: fc.constant('hello' as const),
    minLevel: count,
    maxLevel: count,
    clusterName: name,
    clusterId: orNull(hexId),
    nodeId: name,
    incarnation: hexId,
    voters: fc.array(name, { maxLength: 3 }),
    processId: hexId,
    expects: name,
    client: name,
    zone: orNull(nodeId),
    settings: fc.dictionary(fc.oneof(fc.constant('heartbeatMs'), name), name, { noNullPrototype: true }),
  }),
  fc.record({ type: fc.constant('reject' as const), code: errorCode, message: name }),
  fc.record({
    type: fc.constant('peerStatus' as const),
    member: nodeId,
    client: name,
    lineage: fc.array(hexId, { maxLength: 3 }),
    state: fc.constantFrom('running' as const, 'chosen' as const, 'idle' as const),
    leader: orNull(nodeId),
    voterLists: fc.array(fc.array(nodeId, { maxLength: 3 }), { maxLength: 2 }),
    learners: fc.array(nodeId, { maxLength: 3 }),
    membershipIndex: count,
    linked: fc.array(nodeId, { maxLength: 3 }),
    keepsLostWrites: fc.boolean(),
    log: fc.constantFrom(null, { lastIndex: 9, terms: [{ from: 1, term: 2, id: 3 }] }),
  }),
  fc.record({
    type: fc.constant('recoveredCluster' as const),
    genesis: fc.record({
      clusterId: hexId,
      clusterName: name,
      voters: fc.array(fc.record({ id: name, incarnation: hexId }), { maxLength: 1 }),
      recoveryOrigin: fc.record({
        originalClusters: fc.array(hexId, { maxLength: 3 }),
        lastIndex: count,
        revision: count,
        terms: fc.array(fc.record({ from: count, term: count, id: count }), { maxLength: 3 }),
        earlier: fc.array(fc.record({ lastIndex: count, revision: count, terms: fc.constant([]) }), {
          maxLength: 2,
        }),
        survivors: fc.array(name, { maxLength: 3 }),
        formerPeers: fc.array(fc.record({ id: name, address: name }), { maxLength: 3 }),
      }),
    }),
  }),
  fc.record({
    type: fc.constant('genesis' as const),
    genesis: fc.record(
      {
        clusterId: hexId,
        clusterName: name,
        voters: fc.array(fc.record({ id: name, incarnation: hexId }), { maxLength: 3 }),
        firstRules: fc.base64String(),
      },
      { requiredKeys: ['clusterId', 'clusterName', 'voters'] },
    ),
  }),
  fc.record({ type: fc.constant('raft' as const), message: raftMessage }),
  fc.record({
    type: fc.constant('forward' as const),
    maxDelayMs: count,
    batch: count,
    requests: fc.array(
      fc.record({
        session: int64,
        sequence: count,
        principal,
        credential: fc.constantFrom('', 'token:0123456789abcdef', 'certificate:1F,A'),
        operation: bytes,
      }),
      {
        maxLength: 3,
      },
    ),
  }),
  fc.record({
    type: fc.constant('forwarded' as const),
    batch: count,
    results: fc.array(forwardResult, { maxLength: 3 }),
  }),
  fc.record({ type: fc.constant('readIndex' as const), batch: count }),
  fc.record({ type: fc.constant('readIndex' as const), batch: count, term: count }),
  fc.record({ type: fc.constant('readIndexResponse' as const), batch: count, index: orNull(count) }),
  fc.constant({ type: 'ping' as const }),
  fc.constant({ type: 'arriving' as const }),
  fc.record({ type: fc.constant('piece' as const), bytes, isLast: fc.boolean() }),
  fc.record({
    type: fc.constant('space' as const),
    of: fc.constantFrom(...STORAGE_RESOURCE_KINDS),
    isLow: fc.boolean(),
  }),
);

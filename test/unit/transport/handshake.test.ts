import { describe, expect, test } from 'vitest';

import type { HandshakeContext } from '../../../src/transport/peers/handshake.ts';
import { checkHello } from '../../../src/transport/peers/handshake.ts';
import type { ErrorCode } from '../../../src/wire/errors.ts';
import type { PeerHello } from '../../../src/wire/messages/peer-protocol.ts';
import { clusterId, genesisOf, hello, identity, incarnationOf } from './hellos.ts';

/** n2 checks the hello of n1, which has connected to it. Each row changes one thing on one of the sides. */
interface Row {
  readonly other: string;
  readonly decision: ErrorCode | 'accept';
  readonly own?: Partial<HandshakeContext>;
  readonly says?: Partial<PeerHello>;
}

const member = { genesis: genesisOf(1) };
const ofOurs = { clusterId: clusterId(1) };

const ROWS: readonly Row[] = [
  { other: 'is fresh, and so are we', decision: 'accept' },
  { other: 'is a member, and so are we', own: member, says: ofOurs, decision: 'accept' },
  { other: 'is a member, and we are fresh: it judges us', says: ofOurs, decision: 'accept' },
  { other: 'has missed the genesis that names it', own: member, decision: 'accept' },
  { other: 'supports lower feature levels too', says: { minLevel: 2, maxLevel: 3 }, decision: 'accept' },
  {
    other: 'supports the feature level that our cluster was raised to',
    own: { ...member, level: 4, self: identity('n2', { maxLevel: 4 }) },
    says: { minLevel: 3, maxLevel: 5 },
    decision: 'accept',
  },
  {
    other: 'is too old for the feature level of our cluster',
    own: { ...member, level: 4, self: identity('n2', { maxLevel: 4 }) },
    decision: 'FORMAT_UNSUPPORTED',
  },
  {
    other: 'supports higher feature levels only',
    says: { minLevel: 4, maxLevel: 5 },
    decision: 'FORMAT_UNSUPPORTED',
  },
  {
    other: 'has no level in common and is of another cluster',
    says: { minLevel: 4, maxLevel: 4, clusterName: 'other' },
    decision: 'FORMAT_UNSUPPORTED',
  },
  { other: 'names another cluster', says: { clusterName: 'other' }, decision: 'WRONG_CLUSTER' },
  {
    other: 'is of another cluster of the same name',
    own: member,
    says: { clusterId: clusterId(2) },
    decision: 'WRONG_CLUSTER',
  },
  {
    other: 'is ourselves, met through a wrong address',
    says: { nodeId: 'n2', incarnation: incarnationOf('n2') },
    decision: 'WRONG_NODE',
  },
  { other: 'has the certificate of its id', own: { certified: 'n1' }, decision: 'accept' },
  { other: 'has the certificate of n3', own: { certified: 'n3' }, decision: 'WRONG_NODE' },
  {
    other: "has a certificate that may be a client's, and learns nothing else",
    own: { certified: 'n1', isUnverified: true },
    says: { clusterName: 'other' },
    decision: 'MEMBER_UNKNOWN',
  },
  { other: 'has the certificate of nobody', own: { certified: '' }, decision: 'WRONG_NODE' },
  { other: 'has our id and another directory', says: { nodeId: 'n2' }, decision: 'WRONG_NODE' },
  { other: 'takes us for n3', says: { expects: 'n3' }, decision: 'WRONG_NODE' },
  { other: 'is not the one that we dialed', own: { dialed: 'n3' }, decision: 'WRONG_NODE' },
  { other: 'is none of our voters', says: { nodeId: 'n0' }, decision: 'WRONG_NODE' },
  { other: 'dialed us with a larger id', says: { nodeId: 'n3' }, decision: 'PROTOCOL_MISMATCH' },
  { other: 'has fewer voters', says: { voters: ['n1', 'n2'] }, decision: 'WRONG_CLUSTER' },
  { other: 'has another voter', says: { voters: ['n1', 'n2', 'n4'] }, decision: 'WRONG_CLUSTER' },
  {
    other: 'was wiped: fresh, under a known id',
    own: member,
    says: { incarnation: incarnationOf('n1', 1) },
    decision: 'MEMBER_UNKNOWN',
  },
  {
    other: 'has the cluster, but in another directory',
    own: member,
    says: { ...ofOurs, incarnation: incarnationOf('n1', 1) },
    decision: 'MEMBER_UNKNOWN',
  },
  {
    other: 'has slower heartbeats',
    says: { settings: { heartbeatMs: '500' } },
    decision: 'CONFIG_INVALID',
  },
  {
    other: 'admits larger requests',
    says: { settings: { maxRequestBytes: '9' } },
    decision: 'CONFIG_INVALID',
  },
  { other: 'does not know a setting that must be equal', says: { settings: {} }, decision: 'accept' },
];

describe('the handshake with a peer that', () => {
  test.each(ROWS)('$other results in $decision', ({ own, says, decision }) => {
    const side: HandshakeContext = { self: identity('n2'), genesis: null, dialed: null, ...own };
    const verdict = checkHello(side, hello('n1', 'n2', says));
    expect(verdict.accept ? 'accept' : verdict.code).toBe(decision);
  });
});

test('a rejection names both sides and the next step', () => {
  const side: HandshakeContext = { self: identity('n2'), genesis: null, dialed: null };
  const verdict = checkHello(side, hello('n1', 'n2', { clusterName: 'other' }));
  expect(verdict).toEqual({
    accept: false,
    code: 'WRONG_CLUSTER',
    message:
      'n2 belongs to cluster "test", n1 to "other"; ' +
      'use the same cluster name on both nodes, or correct their peer addresses',
  });
});

test('a peer with a known name but a different data directory is rejected with MEMBER_UNKNOWN', () => {
  const side: HandshakeContext = { self: identity('n2'), genesis: genesisOf(1), dialed: null };
  const verdict = checkHello(side, hello('n1', 'n2', { incarnation: incarnationOf('n1', 1) }));
  expect(verdict).toEqual({
    accept: false,
    code: 'MEMBER_UNKNOWN',
    message: expect.stringContaining('n1 (with its current data directory) is not a member of cluster'),
  });
});

test('a peer that differs only in non-critical settings is accepted, with warnings that show both values', () => {
  const side: HandshakeContext = { self: identity('n2'), genesis: null, dialed: null };
  const settings = { heartbeatMs: '50', maxKeyBytes: '1024', zone: 'a' };
  const verdict = checkHello(side, hello('n1', 'n2', { settings }));
  expect(verdict).toEqual({
    accept: true,
    warnings: [
      'maxKeyBytes is 4096 on n2 and 1024 on n1',
      'maxRequestBytes is 1572864 on n2 and unset on n1',
      'zone is unset on n2 and a on n1',
    ],
  });
});

test('two nodes without a genesis agree on whether to accept each other, whichever of them checks the hello', () => {
  const strangers: readonly Partial<PeerHello>[] = [
    {},
    { clusterName: 'other' },
    { voters: ['n1', 'n2'] },
    { minLevel: 4, maxLevel: 4 },
    { settings: { heartbeatMs: '1' } },
  ];
  for (const change of strangers) {
    const accepts = checkHello(
      { self: identity('n2'), genesis: null, dialed: null },
      hello('n1', 'n2', change),
    );
    const dials = checkHello(
      { self: { ...identity('n1'), ...change }, genesis: null, dialed: 'n2' },
      hello('n2', 'n1'),
    );
    expect(dials.accept).toBe(accepts.accept);
  }
});

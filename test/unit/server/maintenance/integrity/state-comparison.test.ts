import { expect, test } from 'vitest';

import { STATE_DIGEST_FORMAT } from '../../../../../src/kv/index.ts';
import type { MemberId } from '../../../../../src/raft/contract/types.ts';
import { StateComparison } from '../../../../../src/server/maintenance/integrity/state-comparison.ts';
import type { PeerMessage } from '../../../../../src/wire/messages/peer-protocol.ts';
import { nodeId } from '../../../storage/log-calls.ts';

const N1 = nodeId('n1');
const N2 = nodeId('n2');
const N3 = nodeId('n3');
const N4 = nodeId('n4');
const N5 = nodeId('n5');
const RIGHT = 'a'.repeat(32);
const WRONG = 'b'.repeat(32);
const OTHER = 'c'.repeat(32);

/** n1, and its conclusions from the reports of the others. */
class Fixture {
  readonly wrong: { readonly index: number; readonly right: readonly MemberId[] }[] = [];
  readonly said: string[] = [];
  readonly sent: PeerMessage[] = [];
  readonly comparison: StateComparison;
  readonly #linked = new Map<MemberId, string>();

  constructor(voters: readonly MemberId[]) {
    this.comparison = new StateComparison({
      self: N1,
      linked: this.#linked,
      voters: () => voters,
      send: (_peer, message) => void this.sent.push(message),
      onDiverged: (index, right) => void this.wrong.push({ index, right }),
      warn: (message) => void this.said.push(message),
    });
    for (const voter of voters) if (voter !== N1) this.#linked.set(voter, '');
  }

  disconnect(peer: MemberId): void {
    this.#linked.delete(peer);
    this.comparison.peerDown(peer);
  }

  own(index: number, digest: string, term = 1): void {
    this.comparison.publishDigest({ index, term }, digest);
  }

  hears(
    peer: MemberId,
    index: number,
    digest: string,
    { term = 1, format = STATE_DIGEST_FORMAT } = {},
  ): void {
    this.comparison.receive(peer, { type: 'stateDigest', format, at: { index, term }, digest });
  }
}

test('a node whose state differs from a majority of all voters has diverged, and learns which nodes are correct', () => {
  const fixture = new Fixture([N1, N2, N3]);
  fixture.own(7, WRONG);
  fixture.hears(N2, 7, RIGHT);
  expect(fixture.wrong).toEqual([]);
  fixture.hears(N3, 7, RIGHT);
  expect(fixture.wrong).toEqual([{ index: 7, right: [N2, N3] }]);
});

test('a replica is checked against the majority of the voters, and does not count toward it', () => {
  const fixture = new Fixture([N2, N3, N4]);
  fixture.own(7, WRONG);
  fixture.hears(N2, 7, WRONG);
  fixture.hears(N3, 7, RIGHT);
  expect([fixture.wrong, fixture.comparison.agreedIndex]).toEqual([[], 0]);
  fixture.hears(N4, 7, RIGHT);
  expect(fixture.wrong).toEqual([{ index: 7, right: [N3, N4] }]);
});

test('among five voters, a node is considered divergent only when three others agree, not when two do', () => {
  const fixture = new Fixture([N1, N2, N3, N4, N5]);
  fixture.own(7, WRONG);
  fixture.hears(N2, 7, RIGHT);
  fixture.hears(N3, 7, RIGHT);
  expect(fixture.wrong).toEqual([]);
  fixture.hears(N4, 7, RIGHT);
  expect(fixture.wrong).toEqual([{ index: 7, right: [N2, N3, N4] }]);
});

test('only states at the same index are compared', () => {
  const fixture = new Fixture([N1, N2, N3]);
  fixture.own(7, WRONG);
  for (const peer of [N2, N3]) fixture.hears(peer, 8, RIGHT);
  fixture.own(9, OTHER);
  expect(fixture.wrong).toEqual([]);
  expect(fixture.comparison.undecided).toBeNull();
});

test('digests of another format are ignored', () => {
  const fixture = new Fixture([N1, N2, N3]);
  fixture.own(7, RIGHT);
  for (const peer of [N2, N3]) fixture.hears(peer, 7, WRONG, { format: STATE_DIGEST_FORMAT + 1 });
  expect(fixture.wrong).toEqual([]);
});

test('equal states after entries of different terms are considered different', () => {
  const fixture = new Fixture([N1, N2, N3]);
  fixture.own(7, RIGHT, 1);
  for (const peer of [N2, N3]) fixture.hears(peer, 7, RIGHT, { term: 2 });
  expect(fixture.wrong).toEqual([{ index: 7, right: [N2, N3] }]);
});

test('digests are discarded when the link to their sender breaks or when this node replaces its state', () => {
  const fixture = new Fixture([N1, N2, N3]);
  fixture.own(7, WRONG);
  fixture.hears(N2, 7, RIGHT);
  fixture.disconnect(N2);
  fixture.hears(N3, 7, RIGHT);
  expect(fixture.wrong).toEqual([]);
  fixture.comparison.resetOwnDigests();
  fixture.hears(N2, 7, RIGHT);
  expect(fixture.wrong).toEqual([]);
});

test('with three different states, no node is considered wrong, and a warning is logged once until a majority agrees', () => {
  const fixture = new Fixture([N1, N2, N3]);
  fixture.own(7, RIGHT);
  fixture.hears(N2, 7, WRONG);
  expect(fixture.said).toEqual([]);
  fixture.hears(N3, 7, OTHER);
  const sentence = 'node states diverge at index 7 (n1, n2, n3), and none has a majority';
  expect(fixture.said).toEqual([sentence]);
  expect(fixture.comparison.undecided).toBe(sentence);
  expect(fixture.wrong).toEqual([]);
  fixture.own(8, RIGHT);
  fixture.hears(N2, 8, RIGHT);
  expect(fixture.comparison).toMatchObject({ undecided: null, agreedIndex: 8 });
});

test('a state is in doubt from the first difference until a majority agrees or the differing node has disconnected', () => {
  const fixture = new Fixture([N1, N2, N3]);
  const inDoubt = (): boolean => fixture.comparison.isUnconfirmed;
  fixture.own(7, RIGHT);
  expect(inDoubt()).toBe(false);
  fixture.hears(N2, 7, WRONG);
  expect(inDoubt()).toBe(true);
  fixture.own(8, RIGHT);
  fixture.hears(N3, 8, RIGHT);
  expect(inDoubt()).toBe(false);
  fixture.own(9, RIGHT);
  fixture.hears(N2, 9, WRONG);
  expect(inDoubt()).toBe(true);
  fixture.disconnect(N2);
  expect(inDoubt()).toBe(false);
});

test('the comparison does not wait indefinitely for a connected node that reports nothing', () => {
  const fixture = new Fixture([N1, N2, N3]);
  for (let index = 1; index <= 5; index += 1) {
    fixture.own(index, RIGHT);
    fixture.hears(N2, index, WRONG);
  }
  expect(fixture.comparison.undecided).toBeNull();
  fixture.own(6, RIGHT);
  expect(fixture.comparison.undecided).toContain('states diverge at index 1 (n1, n2)');
});

test('another node with a wrong state is reported once', () => {
  const fixture = new Fixture([N1, N2, N3]);
  for (const index of [7, 8]) {
    fixture.own(index, RIGHT);
    fixture.hears(N2, index, RIGHT);
    fixture.hears(N3, index, WRONG);
  }
  expect(fixture.said).toEqual(['state on n3 diverges from the majority at index 7']);
});

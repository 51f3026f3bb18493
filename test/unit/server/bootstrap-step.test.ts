import { describe, expect, test } from 'vitest';

import { bootstrapStep, NOT_STARTED } from '../../../src/server/cluster/bootstrap.ts';
import type { Bootstrap, BootstrapAction, BootstrapInput } from '../../../src/server/cluster/bootstrap.ts';
import type { Genesis } from '../../../src/wire/messages/peer-protocol.ts';

const VOTERS = ['a', 'b', 'c'];

function fresh(nodeId: string): { nodeId: string; incarnation: string; clusterId: null } {
  return { nodeId, incarnation: `of ${nodeId}`, clusterId: null };
}

function up(nodeId: string): BootstrapInput {
  return { type: 'linkUp', hello: fresh(nodeId) };
}

describe('the bootstrap of a node', () => {
  const genesis: Genesis = {
    clusterId: 'drawn',
    clusterName: 'same',
    voters: VOTERS.map((id) => ({ id, incarnation: `of ${id}` })),
  };

  /** Passes the inputs to `nodeId` one after the other, and returns the resulting actions of each. */
  function feed(nodeId: string, ...inputs: readonly BootstrapInput[]): (readonly BootstrapAction[])[] {
    const self = { nodeId, incarnation: `of ${nodeId}`, clusterName: 'same', voters: VOTERS };
    let state: Bootstrap = NOT_STARTED;
    return inputs.map((input) => {
      const next = bootstrapStep(self, state, input, 'drawn');
      state = next.state;
      return next.actions;
    });
  }

  const start: BootstrapInput = { type: 'start', stored: null };

  test('stores a new genesis record, and sends it and starts voting only when it is durable', () => {
    expect(feed('a', start, up('b'), up('c'), { type: 'stored' })).toEqual([
      [],
      [],
      [
        { type: 'announce', genesis },
        { type: 'store', genesis },
      ],
      [
        { type: 'founded', genesis },
        { type: 'send', peer: 'b', genesis },
        { type: 'send', peer: 'c', genesis },
      ],
    ]);
  });

  test('does not count a peer that has disconnected or that already has a cluster', () => {
    expect(feed('a', start, up('b'), { type: 'linkDown', peer: 'b' }, up('c')).flat()).toEqual([]);
    const member: BootstrapInput = { type: 'linkUp', hello: { ...fresh('c'), clusterId: 'other' } };
    expect(feed('a', start, up('b'), member).flat()).toEqual([]);
  });

  test('creates no genesis record unless the node has the smallest id', () => {
    expect(feed('b', start, up('a'), up('c')).flat()).toEqual([]);
  });

  test('sends a stored genesis record only to peers that are named in it and have no cluster yet', () => {
    const wiped: BootstrapInput = { type: 'linkUp', hello: { ...fresh('c'), incarnation: 'new' } };
    const member: BootstrapInput = { type: 'linkUp', hello: { ...fresh('a'), clusterId: 'drawn' } };
    expect(feed('b', { type: 'start', stored: genesis }, up('a'), wiped, member)).toEqual([
      [
        { type: 'announce', genesis },
        { type: 'founded', genesis },
      ],
      [{ type: 'send', peer: 'a', genesis }],
      [],
      [],
    ]);
  });

  const named = (id: string, incarnation: string): Genesis => ({
    ...genesis,
    voters: genesis.voters.map((voter) => (voter.id === id ? { id, incarnation } : voter)),
  });

  test.each<[string, Genesis, string]>([
    ['another incarnation of this node', named('b', 'new'), 'INCARNATION_FENCED'],
    ['another incarnation of the sender', named('a', 'new'), 'INCARNATION_FENCED'],
    ['another cluster name', { ...genesis, clusterName: 'other' }, 'WRONG_CLUSTER'],
    ['fewer voters', { ...genesis, voters: genesis.voters.slice(0, 2) }, 'WRONG_CLUSTER'],
    [
      'another voter',
      { ...genesis, voters: [...genesis.voters.slice(0, 2), { id: 'd', incarnation: 'of d' }] },
      'WRONG_CLUSTER',
    ],
  ])('refuses a genesis record with %s', (_, record, code) => {
    expect(feed('b', start, up('a'), { type: 'genesis', from: 'a', genesis: record })[2]).toEqual([
      expect.objectContaining({ type: 'reject', from: 'a', code }),
    ]);
  });

  test('ignores a repeat of the genesis record that it has accepted, and refuses a different one', () => {
    const other = { ...genesis, clusterId: 'other' };
    const [, , taken, again, refused] = feed(
      'b',
      start,
      up('a'),
      { type: 'genesis', from: 'a', genesis },
      { type: 'genesis', from: 'a', genesis },
      { type: 'genesis', from: 'a', genesis: other },
    );
    expect(taken?.map(({ type }) => type)).toEqual(['announce', 'store']);
    expect(again).toEqual([]);
    expect(refused).toEqual([expect.objectContaining({ type: 'reject', code: 'WRONG_CLUSTER' })]);
  });
});

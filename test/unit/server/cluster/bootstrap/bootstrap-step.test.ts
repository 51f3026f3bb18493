import { describe, expect, test } from 'vitest';

import type {
  BootstrapAction,
  BootstrapInput,
  BootstrapState,
} from '../../../../../src/server/cluster/bootstrap/bootstrap.ts';
import { bootstrapStep, NOT_STARTED } from '../../../../../src/server/cluster/bootstrap/bootstrap.ts';
import type {
  ClusterInitMessage,
  ClusterInitRejection,
  Genesis,
} from '../../../../../src/wire/messages/peer-protocol.ts';

const VOTERS = ['a', 'b', 'c'];

function fresh(nodeId: string): { nodeId: string; incarnation: string; clusterId: null } {
  return { nodeId, incarnation: `of ${nodeId}`, clusterId: null };
}

function up(nodeId: string): BootstrapInput {
  return { type: 'linkUp', hello: fresh(nodeId) };
}

function from(nodeId: string, message: ClusterInitMessage): BootstrapInput {
  return { type: 'initMessage', from: nodeId, message, uptimeMs: 0 };
}

function agrees(nodeId: string, round = 1): BootstrapInput {
  return from(nodeId, { type: 'initResponse', round, objection: null });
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
    let state: BootstrapState = NOT_STARTED;
    return inputs.map((input) => {
      const next = bootstrapStep(self, state, input, 'drawn');
      state = next.state;
      return next.actions;
    });
  }

  const start: BootstrapInput = { type: 'start', stored: null };

  const init: BootstrapInput = { type: 'init', minUptimeMs: 0, uptimeMs: 0 };
  const agreed: ClusterInitMessage = { type: 'initAgreed', voters: genesis.voters, firstRules: null };
  const poll: ClusterInitMessage = { type: 'initPoll', round: 1, minUptimeMs: 0 };

  test('stores a new genesis record when all have responded to init, and sends it and starts voting only when it is durable', () => {
    expect(feed('a', start, up('b'), up('c'), init, agrees('b'), agrees('c'), { type: 'stored' })).toEqual([
      [],
      [],
      [],
      [
        { type: 'sendInit', peer: 'b', message: poll },
        { type: 'sendInit', peer: 'c', message: poll },
      ],
      [],
      [
        { type: 'announce', genesis },
        { type: 'store', genesis },
      ],
      [
        { type: 'bootstrapped', genesis },
        { type: 'send', peer: 'b', genesis },
        { type: 'send', peer: 'c', genesis },
      ],
    ]);
  });

  const foreign: BootstrapInput = { type: 'linkUp', hello: { ...fresh('c'), clusterId: 'other' } };
  const greeted: BootstrapInput = { type: 'clusterExists', member: 'd' };

  test.for<[string, readonly BootstrapInput[], ClusterInitRejection]>([
    [
      'a peer has disconnected',
      [up('b'), { type: 'linkDown', peer: 'b' }, up('c')],
      { reason: 'unlinked', nodes: ['b'] },
    ],
    ['a peer has a cluster', [up('b'), foreign], { reason: 'cluster', nodes: ['c'] }],
    ['it has been greeted', [up('b'), up('c'), greeted], { reason: 'cluster', nodes: ['d'] }],
  ])('objects to init, to a poll and to the result of a poll if %s', ([, before, objection]) => {
    expect(feed('a', start, ...before, init, from('c', poll), from('c', agreed)).flat()).toEqual([
      { type: 'objected', by: 'a', objection },
      { type: 'sendInit', peer: 'c', message: { type: 'initResponse', round: 1, objection } },
    ]);
  });

  test('objects while it has run for less than the time that init demands', () => {
    const early = from('b', { ...poll, minUptimeMs: 1 });
    expect(feed('a', start, up('b'), up('c'), { ...init, minUptimeMs: 1 }, early).flat()).toMatchObject([
      { type: 'objected', objection: { reason: 'young' } },
      { message: { objection: { reason: 'young' } } },
    ]);
  });

  test.for<[string, readonly BootstrapInput[]]>([
    ['init was abandoned', [{ type: 'initAbandoned' }]],
    ['the response belongs to an earlier poll', [{ type: 'initAbandoned' }, init, agrees('b', 2)]],
    ['a node that had agreed has reconnected', [{ type: 'linkDown', peer: 'b' }, up('b')]],
    ['the node itself was greeted meanwhile', [greeted]],
  ])('bootstraps nothing on the last response if %s', ([, between]) => {
    const actions = feed('a', start, up('b'), up('c'), init, agrees('b'), ...between, agrees('c')).flat();
    expect(actions.map(({ type }) => type)).not.toContain('store');
  });

  test('creates no genesis record unless the node has the smallest id, but tells that node', () => {
    const inputs = [start, up('a'), up('c'), init, agrees('a'), agrees('c'), from('c', agreed)];
    expect(feed('b', ...inputs).slice(-2)).toEqual([[{ type: 'sendInit', peer: 'a', message: agreed }], []]);
  });

  test("bootstraps on another node's poll only with the data directories that were polled", () => {
    expect(feed('a', start, up('b'), up('c'), from('b', agreed)).flat()).toContainEqual({
      type: 'store',
      genesis,
    });
    const wiped: BootstrapInput = { type: 'linkUp', hello: { ...fresh('c'), incarnation: 'new' } };
    expect(feed('a', start, up('b'), wiped, from('b', agreed)).flat()).toEqual([]);
  });

  test('sends a stored genesis record only to peers that are named in it and have no cluster yet', () => {
    const wiped: BootstrapInput = { type: 'linkUp', hello: { ...fresh('c'), incarnation: 'new' } };
    const member: BootstrapInput = { type: 'linkUp', hello: { ...fresh('a'), clusterId: 'drawn' } };
    expect(feed('b', { type: 'start', stored: genesis }, up('a'), wiped, member)).toEqual([
      [
        { type: 'announce', genesis },
        { type: 'bootstrapped', genesis },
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
    ['another incarnation of this node', named('b', 'new'), 'MEMBER_UNKNOWN'],
    ['another incarnation of the sender', named('a', 'new'), 'MEMBER_UNKNOWN'],
    ['another cluster name', { ...genesis, clusterName: 'other' }, 'WRONG_CLUSTER'],
    ['fewer voters', { ...genesis, voters: genesis.voters.slice(0, 2) }, 'WRONG_CLUSTER'],
    [
      'another voter',
      { ...genesis, voters: [...genesis.voters.slice(0, 2), { id: 'd', incarnation: 'of d' }] },
      'WRONG_CLUSTER',
    ],
  ])('rejects a genesis record with %s', (_, record, code) => {
    expect(feed('b', start, up('a'), { type: 'genesis', from: 'a', genesis: record })[2]).toEqual([
      expect.objectContaining({ type: 'reject', from: 'a', code }),
    ]);
  });

  test('ignores a repeat of the genesis record that it has accepted, and rejects a different one', () => {
    const other = { ...genesis, clusterId: 'other' };
    const [, , taken, again, rejected] = feed(
      'b',
      start,
      up('a'),
      { type: 'genesis', from: 'a', genesis },
      { type: 'genesis', from: 'a', genesis },
      { type: 'genesis', from: 'a', genesis: other },
    );
    expect(taken?.map(({ type }) => type)).toEqual(['announce', 'store']);
    expect(again).toEqual([]);
    expect(rejected).toEqual([expect.objectContaining({ type: 'reject', code: 'WRONG_CLUSTER' })]);
  });
});

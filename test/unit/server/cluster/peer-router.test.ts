import { expect, test } from 'vitest';

import type { Entry } from '../../../../src/raft/contract/entry.ts';
import type { LinkMessage, PeerMessage } from '../../../../src/wire/messages/peer-protocol.ts';
import { PEER_MESSAGES } from '../../wire/samples.ts';
import { heartbeat } from '../loop/loop-fixture.ts';
import { memberNamed, SingleNode } from '../maintenance/snapshots/single-node.ts';
import { instantDisk } from '../maintenance/snapshots/snapshot-nodes.ts';

const NOOP: Entry = { kind: 'noop', index: 1, term: 1, termId: 0 };
const APPEND: LinkMessage = {
  type: 'raft',
  message: { ...heartbeat(0, 1), from: memberNamed('n2'), to: memberNamed('n1'), entries: [NOOP] },
};

/** Returns n1, and the messages that it sends. */
async function follower(): Promise<{ node: SingleNode; sent: PeerMessage[] }> {
  const node = await SingleNode.open(['n1', 'n2'], instantDisk());
  const sent: PeerMessage[] = [];
  node.onPeerMessage = (_peer, message) => void sent.push(message);
  return { node, sent };
}

test('an append reaches the Raft core', async () => {
  const { node } = await follower();
  node.receive('n2', APPEND);
  expect(node.runtime.raft.lastIndex).toBe(1);
});

test('a fork is seen before an append that precedes it in the same frame', async () => {
  const { node } = await follower();
  node.receive('n2', APPEND, { type: 'forked', index: 1 });
  expect(node.runtime.raft.lastIndex).toBe(0);
  expect(node.peers.linked.size).toBe(0);
});

test("a peer's rollback is seen before an append that precedes it in the same frame", async () => {
  const { node } = await follower();
  node.receive('n2', { type: 'durableWrites', writes: 20 });
  node.receive('n2', APPEND, { type: 'durableWrites', writes: 19 });
  expect(node.runtime.raft.lastIndex).toBe(0);
});

test.for<LinkMessage>([{ type: 'logRegression' }, { type: 'rememberedWrites', writes: 1_000 }])(
  "this node's own rollback, shown by $type, is seen before an append of the same frame",
  async (proof) => {
    const { node } = await follower();
    node.receive('n2', APPEND, proof);
    expect(node.runtime.raft.lastIndex).toBe(0);
    expect(node.losses).toMatchObject([{ code: 'REPAIRING' }]);
  },
);

test('a node whose Raft core is not running rejects forwarded writes immediately with NO_QUORUM', async () => {
  const { node, sent } = await follower();
  await node.close();
  node.current.running = null;
  const { batch, requests } = PEER_MESSAGES.forward;
  node.receive('n2', { ...PEER_MESSAGES.forward, requests: [...requests, ...requests] });
  const rejection = { accepted: false, code: 'NO_QUORUM', outcome: 'not-applied' };
  const results = Array.from({ length: 2 * requests.length }, () => rejection);
  expect(sent.filter(({ type }) => type === 'forwarded')).toMatchObject([{ batch, results }]);
});

const STATUS = { type: 'route', name: 'status', query: '' } as const;

test.for([
  { task: STATUS, result: 'notLeader' },
  { task: { type: 'report', call: STATUS }, result: 'report' },
] as const)('a follower responds once to the task $task.type, with $result', async ({ task, result }) => {
  const { node, sent } = await follower();
  node.receive('n2', { ...PEER_MESSAGES.adminRequest, task });
  await node.run(1);
  expect(sent.filter(({ type }) => type === 'adminResponse')).toMatchObject([{ result: { type: result } }]);
});

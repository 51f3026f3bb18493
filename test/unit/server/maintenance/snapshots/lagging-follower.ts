/** A node of a two-node cluster that needs a snapshot, and the snapshots of the other node. */
import { expect } from 'vitest';

import { memberNamed, SingleNode } from './single-node.ts';
import { instantDisk, isSnapshotMessage, SnapshotNode } from './snapshot-nodes.ts';

const N1 = memberNamed('n1');
const N2 = memberNamed('n2');
const HEARTBEAT_MS = 50;

export interface Behind {
  readonly node: SingleNode;
  readonly leader: SnapshotNode;
  /** Reports again that the log begins after the snapshot. */
  readonly tell: () => void;
}

/** n2 leads a cluster of two in this term, and has compacted entries that n1 lacks. */
export async function laggingFollower(disk = instantDisk(), term = 1): Promise<Behind> {
  const node = await SingleNode.open(['n1', 'n2'], disk);
  const leader = new SnapshotNode('n2', node.clock, instantDisk(), (_to, message) => {
    if (isSnapshotMessage(message)) node.receive('n2', message);
  });
  leader.term = term;
  leader.membership = { voters: [N1, N2], outgoing: [], learners: [] };
  leader.durableTerm = term;
  leader.write(20);
  await node.until(() => leader.made.length === 1);
  node.onPeerMessage = (_peer, message) => leader.receive(N1, message);
  const tell = (): void => {
    const base = leader.store.manifests[0]?.last ?? expect.unreachable();
    const said = { from: N2, to: N1, term, base, readSeq: 0, sentAt: node.clock.now() };
    node.receive('n2', { type: 'raft', message: { type: 'installSnapshot', ...said } });
  };
  return { node, leader, tell };
}

export async function tellUntil({ node, tell }: Behind, done: () => boolean): Promise<void> {
  for (let beats = 0; !done(); beats += 1) {
    if (beats === 1_000) throw new Error(`it did not come about\n${node.logMessages.join('\n')}`);
    tell();
    await node.run(HEARTBEAT_MS);
  }
}

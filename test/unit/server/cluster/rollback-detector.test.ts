import { expect, test } from 'vitest';

import type { MemberId } from '../../../../src/raft/contract/types.ts';
import { RollbackDetector } from '../../../../src/server/cluster/divergence/rollback-detector.ts';
import type { LinkMessage, PeerMessage } from '../../../../src/wire/messages/peer-protocol.ts';
import { nodeId } from '../../../property/raft/ids.ts';
import { turn } from '../../storage/memory-disk.ts';
import { ManualClock } from '../../transport/manual-clock.ts';

const VOTE: LinkMessage = {
  type: 'raft',
  message: {
    type: 'voteResponse',
    from: nodeId('n2'),
    to: nodeId('n1'),
    term: 3,
    granted: true,
    clusterTime: null,
  },
};

/** n1 with `writes` writes on its disk. */
class CountingNode {
  readonly clock = new ManualClock();
  readonly counts: RollbackDetector;
  readonly log = { writes: 0 };
  readonly said: PeerMessage[] = [];
  readonly saved: object[] = [];
  /** The result of writes to the disk. */
  stores = Promise.resolve();
  readonly olderThan: number[] = [];
  readonly #linked = new Map<MemberId, string>();

  constructor(writes: number | null, remembered: Readonly<Record<string, number>> = {}) {
    this.log.writes = writes ?? 0;
    const schedule = this.clock.schedule.bind(this.clock);
    this.counts = new RollbackDetector({
      clock: { now: () => this.clock.now(), schedule, endOfTurn: (task) => schedule(0, task) },
      linked: this.#linked,
      remembered,
      save: (each) => {
        this.saved.push(each);
        return this.stores;
      },
      send: (_peer, message) => void this.said.push(message),
      onOlderCopy: (_by, most) => void this.olderThan.push(most),
      failed: (error) => expect.unreachable(String(error)),
    });
    this.counts.start();
    if (writes !== null) this.counts.onLogOpened(this.log);
    this.connect('n2');
  }

  connect(name: string): void {
    this.#linked.set(nodeId(name), '');
    this.counts.linkUp(nodeId(name));
  }

  /** Returns the messages that may reach the core. */
  hears(...messages: readonly LinkMessage[]): readonly PeerMessage[] {
    return this.counts.filter(nodeId('n2'), messages);
  }
}

test('a node sends its count of durable writes as the first message on each link, and then twice a second', () => {
  const n1 = new CountingNode(812);
  expect(n1.said).toEqual([{ type: 'durableWrites', writes: 812 }]);
  n1.clock.advance(500);
  expect(n1.said).toHaveLength(2);
});

test('a peer that connects for the first time since the start first gets the write count found on disk at the start', () => {
  const n1 = new CountingNode(790);
  n1.log.writes = 5_000;
  n1.connect('n3');
  expect(n1.said.at(-1)).toEqual({ type: 'durableWrites', writes: 790 });
  n1.clock.advance(500);
  expect(n1.said.slice(-2)).toEqual([n1.said.at(-1), { type: 'durableWrites', writes: 5_000 }]);
  n1.hears({ type: 'rememberedWrites', writes: 812 });
  expect(n1.olderThan).toEqual([812]);
});

test('a node stores the write counts of its peers when they have changed', () => {
  const n1 = new CountingNode(1);
  n1.hears({ type: 'durableWrites', writes: 20 });
  n1.clock.advance(30_000);
  expect(n1.saved).toEqual([{ n2: 20 }]);
});

test('on a slow disk, the write counts of peers are saved one save at a time, each with the newest values', async () => {
  const n1 = new CountingNode(1);
  const stored = Promise.withResolvers<void>();
  n1.stores = stored.promise;
  for (const writes of [20, 21, 22]) {
    n1.hears({ type: 'durableWrites', writes });
    n1.clock.advance(10_000);
  }
  expect(n1.saved).toEqual([{ n2: 20 }]);
  stored.resolve();
  await turn();
  n1.clock.advance(10_000);
  expect(n1.saved).toEqual([{ n2: 20 }, { n2: 22 }]);
});

// Guarantees: ENV-3
test('a save that finds no free file descriptor is retried later', async () => {
  const n1 = new CountingNode(1);
  n1.stores = Promise.reject(Object.assign(new Error('too many open files'), { code: 'EMFILE' }));
  n1.hears({ type: 'durableWrites', writes: 20 });
  n1.clock.advance(10_000);
  await turn();
  n1.stores = Promise.resolve();
  n1.clock.advance(10_000);
  expect(n1.saved).toEqual([{ n2: 20 }, { n2: 20 }]);
});

test('votes of a peer are ignored while it reports fewer durable writes than this node has stored for it', () => {
  const n1 = new CountingNode(1, { n2: 20 });
  expect(n1.hears({ type: 'durableWrites', writes: 19 }, VOTE)).not.toContain(VOTE);
  expect(n1.said.at(-1)).toEqual({ type: 'rememberedWrites', writes: 20 });
  expect(n1.hears(VOTE)).toEqual([]);
  expect(n1.hears({ type: 'durableWrites', writes: 21 }, VOTE)).toContain(VOTE);
});

test('a request for a read index loses its term if the peer runs on an older copy', () => {
  const n1 = new CountingNode(1, { n2: 20 });
  const request: LinkMessage = { type: 'readIndex', batch: 7, term: 3 };
  expect(n1.hears({ type: 'durableWrites', writes: 20 }, request)).toContain(request);
  n1.hears({ type: 'durableWrites', writes: 19 });
  expect(n1.hears(request)).toEqual([{ type: 'readIndex', batch: 7 }]);
});

test('a node detects that it runs on an old copy of its data when a peer remembers a higher write count', () => {
  const n1 = new CountingNode(19);
  n1.hears({ type: 'rememberedWrites', writes: 19 });
  expect(n1.olderThan).toEqual([]);
  n1.hears({ type: 'rememberedWrites', writes: 20 });
  expect(n1.olderThan).toEqual([20]);
});

test('a node without a log sends no write count, and ignores the count that a peer remembers for it', () => {
  const n1 = new CountingNode(null);
  n1.hears({ type: 'rememberedWrites', writes: 20 });
  expect([n1.said, n1.olderThan]).toEqual([[], []]);
});

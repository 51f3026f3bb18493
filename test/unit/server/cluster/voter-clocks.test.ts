import { expect, test } from 'vitest';

import { VoterClocks } from '../../../../src/server/cluster/voter-clocks.ts';
import { asMemberId } from '../../../../src/wire/names/member-id.ts';

const NOON = Date.UTC(2027, 0, 8, 12);
const HOUR_MS = 3_600_000;
const [N1, N2, N3] = [asMemberId('n1'), asMemberId('n2'), asMemberId('n3')];

/** The node n1. It is noon at the monotonic time 0. */
class Node {
  now = 0;
  errorMs = 0;
  hasLeader = true;
  readonly reportedErrorsMs: number[] = [];
  readonly clocks = new VoterClocks({
    self: N1,
    clock: { now: () => this.now },
    wallNow: () => NOON + this.now + this.errorMs,
    hasLeader: () => this.hasLeader,
    send: (_, message) => {
      if (message.type === 'clockResponse') this.reportedErrorsMs.push(message.timeOfDayMs - NOON - this.now);
    },
  });

  /** Connects a peer whose clock is wrong by `errorMs`. Each direction takes 5 ms. */
  connect(peer: typeof N1, errorMs = 0): void {
    const sentAt = this.now;
    this.clocks.linkUp(peer);
    this.now += 10;
    this.clocks.receive(peer, { type: 'clockResponse', sentAt, timeOfDayMs: NOON + sentAt + 5 + errorMs });
  }

  /** The distance of each bound from the true time. */
  get errors(): readonly number[] | null {
    const bounds = this.clocks.boundsAt(this.now, { voters: [N1, N2, N3], outgoing: [], learners: [] });
    return bounds && [bounds.earliestMs - NOON - this.now, bounds.latestMs - NOON - this.now];
  }
}

// Guarantees: TTL-2
test.each([
  [
    [0, 0, 0],
    [-5, 6],
  ],
  [
    [HOUR_MS, 0, 0],
    [-5, 6],
  ],
  [
    [-HOUR_MS, 0, 0],
    [-5, 6],
  ],
  [
    [0, HOUR_MS, 0],
    [0, 6],
  ],
  [
    [0, -HOUR_MS, 0],
    [-5, 1],
  ],
  [
    [HOUR_MS, 0],
    [-5, HOUR_MS + 1],
  ],
  [
    [0, -HOUR_MS],
    [-HOUR_MS - 5, 1],
  ],
  [[-NOON, 0], null],
  [[0], null],
])('with connected clocks that are wrong by %j, the bounds are off by %j', ([own = 0, ...others], errors) => {
  const node = new Node();
  node.errorMs = own;
  for (const [at, errorMs] of others.entries()) node.connect(at === 0 ? N2 : N3, errorMs);
  node.now += 2_000;
  expect(node.errors).toEqual(errors);
});

test('the reading of a lost peer counts until the second poll, because its clock may change unseen', () => {
  const node = new Node();
  node.connect(N2, HOUR_MS);
  node.connect(N3);
  node.clocks.linkDown(N3);
  node.clocks.poll();
  expect(node.errors).toEqual([0, 6]);
  node.clocks.poll();
  expect(node.errors).toEqual([0, HOUR_MS + 6]);
});

test('the upper bound holds after the host has slept, which stops its monotonic clock', () => {
  const node = new Node();
  node.connect(N2);
  node.connect(N3);
  node.errorMs = HOUR_MS;
  expect(node.errors).toEqual([-5, HOUR_MS + 6]);
});

test('a response to an earlier request is ignored, because its delay is unknown', () => {
  const node = new Node();
  node.clocks.linkUp(N2);
  node.now = 3_000;
  node.clocks.poll();
  node.clocks.receive(N2, { type: 'clockResponse', sentAt: 0, timeOfDayMs: NOON });
  expect(node.errors).toBeNull();
});

// Guarantees: TTL-8
test('a node reports a forward jump of its clock only while it has a leader', () => {
  const node = new Node();
  node.clocks.poll();
  for (const [hasLeader, errorMs] of [
    [false, HOUR_MS],
    [false, -HOUR_MS],
    [true, HOUR_MS],
  ] as const) {
    Object.assign(node, { hasLeader, errorMs, now: node.now + 3_000 });
    node.clocks.poll();
    node.clocks.receive(N2, { type: 'clockRequest', sentAt: 0 });
  }
  expect(node.reportedErrorsMs).toEqual([0, -HOUR_MS, HOUR_MS]);
});

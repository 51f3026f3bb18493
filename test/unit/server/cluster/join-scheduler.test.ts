import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';

import {
  JoinScheduler,
  type JoinSchedulerOptions,
} from '../../../../src/server/cluster/members/join-scheduler.ts';
import type { DialedSocket, PeerLinksOptions } from '../../../../src/transport/index.ts';
import { encodePeerMessages } from '../../../../src/wire/messages/peer-codec.ts';
import type { JoinRequest, PeerMessage } from '../../../../src/wire/messages/peer-protocol.ts';
import { ManualClock } from '../../transport/manual-clock.ts';

const QUESTION: JoinRequest = {
  type: 'joinRequest',
  clusterName: 'test',
  clusterId: null,
  nodeId: 'n1',
  incarnation: '1'.repeat(32),
  address: 'n1:7401',
  memberSince: null,
  replaces: null,
  outline: null,
  zone: null,
  minLevel: 3,
  maxLevel: 3,
};
const SELF = {
  processId: '0'.repeat(32),
  zone: null,
  minLevel: 3,
  maxLevel: 3,
  clusterName: 'test',
  nodeId: 'n1',
  incarnation: '1'.repeat(32),
};
const PEERS = [{ id: 'n2', address: { host: 'n2', port: 7401 } }];

/** Asks n2 to be admitted, and always gets the same response. */
class Asking {
  readonly clock = new ManualClock();
  readonly failures: string[] = [];
  readonly members = new Set<string>();
  dials = 0;
  isLeaderless = false;
  isMissing = false;
  readonly #response: PeerMessage;
  readonly search: JoinScheduler;

  constructor(response: PeerMessage, options: Pick<JoinSchedulerOptions, 'buildRequest' | 'everyMs'>) {
    const { clock } = this;
    this.#response = response;
    const links: PeerLinksOptions = {
      self: { ...SELF, client: 'n1:7400', voters: ['n1', 'n2'], settings: {} },
      genesis: null,
      peers: PEERS,
      heartbeatMs: 50,
      maxFrameBytes: 1_000_000,
      random: () => 0.5,
      clock,
      dial: () => this.#dial(),
    };
    this.search = new JoinScheduler(
      links,
      {
        ...options,
        clock,
        peers: () => (options.buildRequest().memberSince === null || this.isLeaderless ? PEERS : []),
        missing: () => (this.isMissing ? PEERS : []),
        onPoll: () => {},
      },
      {
        admitted: () => expect.unreachable(),
        replaced: () => expect.unreachable(),
        onWaiting: () => expect.unreachable(),
        reported: () => expect.unreachable('no history has forked'),
        superseded: () => expect.unreachable('no history has forked'),
        onMemberFound: (peer) => this.members.add(peer),
        failed: ({ code }) => this.failures.push(code),
      },
    );
    this.search.start();
  }

  #dial(): DialedSocket {
    this.dials += 1;
    const socket = new EventEmitter();
    const end = (): void => void socket.emit('close');
    this.clock.schedule(1, () => void socket.emit('open'));
    return Object.assign(socket, {
      bufferedAmount: 0,
      send: () => void socket.emit('message', encodePeerMessages([this.#response])),
      close: end,
      terminate: end,
      pause: () => {},
      resume: () => {},
    });
  }
}

test('a node stops asking to be admitted when its new cluster has been formed', () => {
  let memberSince: number | null = null;
  const response: PeerMessage = { type: 'reject', code: 'NO_QUORUM', message: 'no place either' };
  const question = (): JoinRequest => ({ ...QUESTION, memberSince });
  const n1 = new Asking(response, { buildRequest: question, everyMs: 3_000 });
  n1.clock.advance(3_000);
  expect(n1.dials).toBeGreaterThan(1);

  memberSince = 0;
  n1.clock.advance(3_000);
  const before = n1.dials;
  n1.clock.advance(30_000);
  expect(n1.dials).toBe(before);
});

test('with slow heartbeats, a node that is rejected as already running retries for longer before it fails', () => {
  const response: PeerMessage = { type: 'reject', code: 'MEMBER_RUNNING', message: 'n1 runs already' };
  // With a heartbeat interval of a second, a dead link is detected after 10 to 30 s (link-tuning.ts).
  const n1 = new Asking(response, { buildRequest: () => QUESTION, everyMs: 5 * 4_000 });
  n1.clock.advance(30_000);
  expect(n1.failures).toEqual([]);
  n1.clock.advance(30_000);
  expect(n1.failures).toContain('MEMBER_RUNNING');
});

test('a node whose version is too old for the cluster fails immediately with FORMAT_UNSUPPORTED', () => {
  const message = 'run Quorate 0.3 or later on n1';
  const response: PeerMessage = { type: 'reject', code: 'FORMAT_UNSUPPORTED', message };
  const n1 = new Asking(response, { buildRequest: () => QUESTION, everyMs: 3_000 });
  n1.clock.advance(1);
  expect(n1.failures).toEqual(['FORMAT_UNSUPPORTED']);
});

const questionOfMember = (): JoinRequest => ({ ...QUESTION, memberSince: 7 });

test('a member without a leader asks its peers about its membership at the second check, or immediately if rejected', () => {
  const response: PeerMessage = { type: 'reject', code: 'NO_QUORUM', message: 'no leader either' };
  const n1 = new Asking(response, { buildRequest: questionOfMember, everyMs: 3_000 });
  n1.search.requestNow();
  n1.isLeaderless = true;
  n1.clock.advance(2_999);
  expect(n1.dials).toBe(0);
  n1.search.requestNow();
  expect(n1.dials).toBe(1);

  const n2 = new Asking(response, { buildRequest: questionOfMember, everyMs: 3_000 });
  n2.isLeaderless = true;
  n2.clock.advance(5_999);
  expect(n2.dials).toBe(0);
  n2.clock.advance(1);
  expect(n2.dials).toBe(1);
});

test('a member with a leader greets a missing member within a second, then every second, and only while it is missing', () => {
  const response: PeerMessage = { type: 'reject', code: 'NOT_BOOTSTRAPPED', message: 'n2 is empty' };
  const n1 = new Asking(response, { buildRequest: questionOfMember, everyMs: 3_000 });
  n1.clock.advance(10_001);
  expect(n1.dials).toBe(0);
  n1.isMissing = true;
  n1.clock.advance(1_000);
  expect(n1.dials).toBe(1);
  n1.clock.advance(10_000);
  expect(n1.dials).toBeGreaterThanOrEqual(11);
  expect(n1.dials).toBeLessThanOrEqual(21);
  n1.isMissing = false;
  n1.clock.advance(500);
  const before = n1.dials;
  n1.clock.advance(30_000);
  expect(n1.dials).toBe(before);
});

test.for([
  ['NO_QUORUM', ['n2']],
  ['NOT_BOOTSTRAPPED', []],
] as const)('the response %s shows an empty node these members of a cluster: %j', ([code, members]) => {
  const n1 = new Asking(
    { type: 'reject', code, message: '' },
    { buildRequest: () => QUESTION, everyMs: 3_000 },
  );
  n1.clock.advance(1);
  expect([...n1.members]).toEqual(members);
});

import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { PlaceSearch, type PlaceSearchOptions } from '../../../src/server/cluster/place-search.ts';
import type { DialledSocket, PeerLinksOptions } from '../../../src/transport/index.ts';
import { encodePeerMessages } from '../../../src/wire/messages/peer-codec.ts';
import type { PeerMessage, PlaceWanted } from '../../../src/wire/messages/peer-protocol.ts';
import { ManualClock } from '../transport/manual-clock.ts';

const QUESTION: PlaceWanted = {
  type: 'placeWanted',
  clusterName: 'test',
  clusterId: null,
  nodeId: 'n1',
  incarnation: '1'.repeat(32),
  address: 'n1:7401',
  memberSince: null,
  replaces: null,
  outline: null,
  levelMin: 2,
  levelMax: 2,
};
const SELF = {
  levelMin: 2,
  levelMax: 2,
  clusterName: 'test',
  nodeId: 'n1',
  incarnation: '1'.repeat(32),
};
const PEERS = [{ id: 'n2', address: { host: 'n2', port: 7401 } }];

/** Asks n2 to be admitted, and always gets the same answer. */
class Asking {
  readonly clock = new ManualClock();
  readonly failures: string[] = [];
  readonly members = new Set<string>();
  dials = 0;
  isLeaderless = false;
  isMissing = false;
  readonly #answer: PeerMessage;
  readonly search: PlaceSearch;

  constructor(answer: PeerMessage, options: Pick<PlaceSearchOptions, 'question' | 'everyMs'>) {
    const { clock } = this;
    this.#answer = answer;
    const links: PeerLinksOptions = {
      self: { ...SELF, client: 'n1:7400', voters: ['n1', 'n2'], settings: {} },
      genesis: null,
      peers: PEERS,
      heartbeatMs: 50,
      frameBytesMax: 1_000_000,
      random: () => 0.5,
      clock,
      dial: () => this.#dial(),
    };
    this.search = new PlaceSearch(
      links,
      {
        ...options,
        clock,
        peers: () => (options.question().memberSince === null || this.isLeaderless ? PEERS : []),
        missing: () => (this.isMissing ? PEERS : []),
        looked: () => {},
      },
      {
        admitted: () => expect.unreachable(),
        replaced: () => expect.unreachable(),
        waits: () => expect.unreachable(),
        reported: () => expect.unreachable('no history has forked'),
        metMember: (peer) => this.members.add(peer),
        failed: ({ code }) => this.failures.push(code),
      },
    );
    this.search.start();
  }

  #dial(): DialledSocket {
    this.dials += 1;
    const socket = new EventEmitter();
    const end = (): void => void socket.emit('close');
    this.clock.schedule(1, () => void socket.emit('open'));
    return Object.assign(socket, {
      bufferedAmount: 0,
      send: () => void socket.emit('message', encodePeerMessages([this.#answer])),
      close: end,
      terminate: end,
      pause: () => {},
      resume: () => {},
    });
  }
}

test('a node stops asking to be admitted when its new cluster has been formed', () => {
  let memberSince: number | null = null;
  const answer: PeerMessage = { type: 'refuse', code: 'NO_QUORUM', message: 'no place either' };
  const question = (): PlaceWanted => ({ ...QUESTION, memberSince });
  const n1 = new Asking(answer, { question, everyMs: 3_000 });
  n1.clock.advance(3_000);
  expect(n1.dials).toBeGreaterThan(1);

  memberSince = 0;
  n1.clock.advance(3_000);
  const before = n1.dials;
  n1.clock.advance(30_000);
  expect(n1.dials).toBe(before);
});

test('with slow heartbeats, a node that is refused as already running retries for longer before it fails', () => {
  const answer: PeerMessage = { type: 'refuse', code: 'INCARNATION_FENCED', message: 'n1 runs already' };
  // With a heartbeat interval of a second, a dead link is detected after 10 to 30 s (link-tuning.ts).
  const n1 = new Asking(answer, { question: () => QUESTION, everyMs: 5 * 4_000 });
  n1.clock.advance(30_000);
  expect(n1.failures).toEqual([]);
  n1.clock.advance(30_000);
  expect(n1.failures).toContain('INCARNATION_FENCED');
});

test('a node whose version is too old for the cluster fails at once with PROTOCOL_MISMATCH', () => {
  const message = 'run Quorate 0.3 or later on n1';
  const answer: PeerMessage = { type: 'refuse', code: 'PROTOCOL_MISMATCH', message };
  const n1 = new Asking(answer, { question: () => QUESTION, everyMs: 3_000 });
  n1.clock.advance(1);
  expect(n1.failures).toEqual(['PROTOCOL_MISMATCH']);
});

const questionOfMember = (): PlaceWanted => ({ ...QUESTION, memberSince: 7 });

test('a member without a leader asks its peers about its membership at the second check, or at once if refused', () => {
  const answer: PeerMessage = { type: 'refuse', code: 'NO_QUORUM', message: 'no leader either' };
  const n1 = new Asking(answer, { question: questionOfMember, everyMs: 3_000 });
  n1.search.hurry();
  n1.isLeaderless = true;
  n1.clock.advance(2_999);
  expect(n1.dials).toBe(0);
  n1.search.hurry();
  expect(n1.dials).toBe(1);

  const n2 = new Asking(answer, { question: questionOfMember, everyMs: 3_000 });
  n2.isLeaderless = true;
  n2.clock.advance(5_999);
  expect(n2.dials).toBe(0);
  n2.clock.advance(1);
  expect(n2.dials).toBe(1);
});

test('a member with a leader greets a missing member within a second, then every second, and only while it is missing', () => {
  const answer: PeerMessage = { type: 'refuse', code: 'NOT_FOUNDED', message: 'n2 is empty' };
  const n1 = new Asking(answer, { question: questionOfMember, everyMs: 3_000 });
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
  ['NOT_FOUNDED', []],
] as const)('the answer %s shows an empty node these members of a cluster: %j', ([code, members]) => {
  const n1 = new Asking({ type: 'refuse', code, message: '' }, { question: () => QUESTION, everyMs: 3_000 });
  n1.clock.advance(1);
  expect([...n1.members]).toEqual(members);
});

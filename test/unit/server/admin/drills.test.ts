import { describe, expect, test } from 'vitest';

import { MAX_EVENT_LOG_RECORDS } from '../../../../src/kv/event-log/event-log-table.ts';
import { HEALTHY } from '../../../../src/raft/contract/message.ts';
import type { PeerStatus } from '../../../../src/raft/status.ts';
import {
  checkDrillPreconditions,
  Drills,
  type DrillTarget,
  MIN_DRILL_INTERVAL_MS,
} from '../../../../src/server/admin/drills.ts';
import type { FaultInjector } from '../../../../src/server/host/faults.ts';
import { asMemberId } from '../../../../src/wire/names/member-id.ts';
import { machineClient } from '../../../support/machine-client.ts';
import { PAGE, Store, text } from '../../kv/store.ts';

type Status = Parameters<typeof checkDrillPreconditions>[0];

const NOW = 10_000;
const SILENT_MS = 300;

const LEADER: Status = {
  id: 'n1',
  role: 'leader',
  leader: 'n1',
  commitIndex: 5_000,
  lowDiskMembers: [],
  duplicateIds: [],
  members: ['n1', 'n2', 'n3'].map((id) => ({ id, role: 'voter', linked: true })),
};

function follower(id: string, but: Partial<PeerStatus> = {}): PeerStatus {
  const healthy = {
    state: 'replicate',
    matchIndex: 5_000,
    nextIndex: 5_001,
    inFlight: 0,
    linkUp: true,
  } as const;
  return { id: asMemberId(id), ...healthy, contactAt: NOW - 50, progressAt: 0, health: HEALTHY, ...but };
}

describe('a fault drill', () => {
  const others = [follower('n2'), follower('n3')];
  const behind = [follower('n2', { matchIndex: 10 }), follower('n3')];
  test.each<[string, Partial<Status>, readonly PeerStatus[], RegExp | null]>([
    ['is allowed in a healthy cluster', {}, others, null],
    [
      'is rejected by a follower',
      { role: 'follower', leader: 'n2' },
      [],
      /^n1 is not the leader; the leader is n2$/,
    ],
    ['is rejected without a leader', { role: 'candidate', leader: null }, [], /there is no leader$/],
    [
      'is rejected in a cluster of two nodes',
      { members: LEADER.members.slice(1) },
      [follower('n2')],
      /a 2-voter cluster cannot tolerate a failure/,
    ],
    [
      'is rejected in a cluster of two voters and a learner',
      { members: [...LEADER.members.slice(0, 2), { id: 'n3', role: 'learner', linked: true }] },
      others,
      /a 2-voter cluster cannot tolerate a failure/,
    ],
    [
      'is rejected while a link is down',
      { members: [...LEADER.members.slice(0, 2), { id: 'n3', role: 'voter', linked: false }] },
      others,
      /n3/,
    ],
    [
      'is rejected while a follower is silent',
      {},
      [follower('n2', { contactAt: NOW - 301 }), follower('n3')],
      /not connected to n2$/,
    ],
    ['is rejected while a node is behind', {}, behind, /not all nodes are caught up: n2$/],
    [
      'is rejected while a node fetches a snapshot',
      {},
      [follower('n2'), follower('n3', { state: 'snapshot' })],
      /up: n3$/,
    ],
    ['is rejected while a disk is full', { lowDiskMembers: ['n3'] }, others, /disk space: n3$/],
    [
      'is rejected if two processes share an id',
      { duplicateIds: ['n2'] },
      others,
      /processes are running as n2$/,
    ],
  ])('%s', (_when, but, followers, words) => {
    const why = checkDrillPreconditions({ ...LEADER, ...but }, followers, NOW, SILENT_MS);
    if (words === null) expect(why).toBeNull();
    else expect(why).toMatch(words);
  });
});

/** The leader of three nodes, with a real state machine and manual clocks. */
class Leader {
  readonly store = new Store();
  readonly struck: unknown[] = [];
  now = NOW;
  date = Date.parse('2026-12-22T10:00:00.000Z');

  drills(isAllowed = true): Drills {
    const faults: FaultInjector = {
      isolateFrom: () => {},
      inject: (...blow) => this.struck.push(blow),
      now: () => this.now,
      wallNow: () => this.date,
      maxSilentMs: SILENT_MS,
    };
    const serving = {
      raft: { status: () => ({ peers: ['n2', 'n3'].map((id) => follower(id, { contactAt: this.now })) }) },
      machine: this.store.machine,
    };
    return new Drills({
      faults: isAllowed ? faults : undefined,
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the code under test uses nothing else
      status: () => ({ ...LEADER, term: 7 }) as ReturnType<DrillTarget['status']>,
      current: { serving },
      client: machineClient({
        term: 7,
        revision: () => this.store.machine.revision,
        query: (query) => this.store.machine.query(query, PAGE),
        apply: (operation) => this.store.response(operation),
      }),
    });
  }

  get records(): readonly string[] {
    return this.store.machine.eventLog.drill.map(
      ({ atMs, details }) => `${new Date(atMs).toISOString()} ${text(details)}`,
    );
  }
}

const ORDER = { fault: 'leader-pause', forMs: 500 } as const;
const REJECTED = { code: 'DRILL_REJECTED' };

test('a drill is recorded before it begins, and the next one has to wait, whichever node leads then', async () => {
  const leader = new Leader();
  const drills = leader.drills();
  expect(drills.lastAt).toBe(0);
  await drills.check(ORDER);
  expect(leader.records).toEqual([]);
  const begun = await drills.begin(ORDER);
  expect(leader.struck, 'who asked has not been told yet').toEqual([]);
  expect(begun).toEqual({ ...ORDER, node: 'n1', term: 7, atMs: leader.date });
  expect(leader.records).toEqual([
    '2026-12-22T10:00:00.000Z {"fault":"leader-pause","node":"n1","term":7,"forMs":500}',
  ]);
  expect(drills.lastAt).toBe(leader.date);

  leader.date += MIN_DRILL_INTERVAL_MS - 1;
  const next = leader.drills();
  await expect(next.check(ORDER)).rejects.toMatchObject({ ...REJECTED, details: { retryAfterMs: 1 } });
  await expect(next.begin(ORDER)).rejects.toMatchObject(REJECTED);
  leader.date += 1;
  await next.begin(ORDER);
  expect(leader.records).toHaveLength(2);
});

test('if two drills are requested concurrently, one begins', async () => {
  const leader = new Leader();
  const both = await Promise.allSettled([leader.drills().begin(ORDER), leader.drills().begin(ORDER)]);
  expect(both.map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
  expect(leader.records).toHaveLength(1);
});

test('a record from the future, caused by a wrong clock, neither prevents a drill nor hides the last one', async () => {
  const leader = new Leader();
  const drills = leader.drills();
  const { date } = leader;
  leader.date += 3_600_000;
  await drills.begin(ORDER);
  leader.date = date;
  await drills.begin(ORDER);
  await expect(drills.begin(ORDER)).rejects.toMatchObject(REJECTED);
});

test('a node in the middle of a drill rejects another one, whatever its role is', async () => {
  const leader = new Leader();
  const drills = leader.drills();
  drills.injectFault(ORDER);
  expect(leader.struck).toEqual([['leader-pause', 500]]);
  leader.now += 499;
  await expect(drills.check(ORDER)).rejects.toThrow('a drill is in progress on n1');
  leader.now += 1;
  await drills.check(ORDER);
});

test('drills are rejected unless the node was started with --drills', async () => {
  const leader = new Leader();
  await expect(leader.drills(false).begin(ORDER)).rejects.toMatchObject({
    ...REJECTED,
    details: { hint: expect.stringContaining('--drills') },
  });
  expect(leader.records).toEqual([]);
});

test('the oldest drill records are deleted when their number exceeds the limit', async () => {
  const leader = new Leader();
  const drills = leader.drills();
  for (let count = 0; count < MAX_EVENT_LOG_RECORDS.drill + 2; count += 1) {
    await drills.begin(ORDER);
    leader.date += MIN_DRILL_INTERVAL_MS;
  }
  expect(leader.records).toHaveLength(MAX_EVENT_LOG_RECORDS.drill);
  expect(leader.records[0]).toContain('10:00:20.000Z');
});

import { expect, test } from 'vitest';

import type { Operation } from '../../../../src/kv/index.ts';
import { MAX_COUNTED_QUEUES } from '../../../../src/kv/queues/queue-depths.ts';
import type { NodeAdmin } from '../../../../src/server/admin/node-admin.ts';
import type { NodeAdminDeps } from '../../../../src/server/admin/node-admin-deps.ts';
import { MAX_NAMED_QUEUES } from '../../../../src/server/status/queue-metrics.ts';
import { knownStatus } from '../../../support/known-status.ts';
import { adminRuntime, nodeAdmin } from '../../../support/node-admin.ts';
import { pause } from '../../kv/queue-requests.ts';
import { bytes, put, Store } from '../../kv/store.ts';
import { ManualClock } from '../../transport/manual-clock.ts';

const NOW_MS = 10_000;
const BOARD = { principal: 'user:board', credential: 'certificate:1F' } as const;
const WAITING = /^quorate_queue_jobs\{queue="(.*)",status="waiting"\} (\S+)$/gmu;
const AGE = /^quorate_queue_oldest_job_age_seconds\{queue="(.*)"\} (\S+)$/gmu;

function push(name: string, delayMs = 0): Operation {
  const key = bytes(`~queue/${name}#`);
  const none = bytes('');
  return { type: 'queuePush', key, value: none, settings: none, delayMs, dedupId: none, dedupMs: 0 };
}

function adminOf({ machine }: Store, rules: string, parts: Partial<NodeAdminDeps> = {}): NodeAdmin {
  const serving = adminRuntime(machine, { raft: { status: () => ({ peers: [] }), clusterTimeMs: NOW_MS } });
  const traffic = { methods: new Map(), sentBytes: 0, receivedBytes: 0 };
  const ports = { descriptors: null, peers: null, etcd: { traffic } };
  return nodeAdmin({ current: { serving }, ports: () => ports, ...parts }, rules);
}

/** Returns the page of metrics that the user `board` gets. */
function scrape(store: Store, rules = 'auth off'): string {
  return adminOf(store, rules).metricsPage.render(BOARD);
}

function samples(page: string, pattern: RegExp): readonly string[] {
  return Array.from(page.matchAll(pattern), ([, queue, value]) => `${queue}=${value}`);
}

test('the age is that of the job that has waited longest, without its delay', () => {
  const store = new Store();
  store.runAt(1_000, push('a', 4_999), push('b', 4_999), push('c', 60_000));
  store.runAt(2_000, push('a'));
  store.runAt(7_000, { type: 'keyExpire', limit: 10 });
  store.machine.advance(Infinity);
  expect(samples(scrape(store), AGE)).toEqual(['a=8', 'b=4', 'c=0', '=0']);
});

test('a paused queue keeps its age in a series of its own, but not in the shared one', () => {
  const store = new Store();
  store.runAt(1_000, push('a'), pause(true, '~queue/a#'));
  store.runAt(2_000, push('b'));
  const paused = /^quorate_queue_paused\{queue="(.*)"\} (\S+)$/gmu;
  const [named, shared] = [scrape(store), scrape(store, 'user board observe')];
  expect([samples(named, paused), samples(named, AGE)]).toEqual([
    ['a=1', 'b=0', '=0'],
    ['a=9', 'b=8', '=0'],
  ]);
  expect([samples(shared, paused), samples(shared, AGE)]).toEqual([['=1'], ['=8']]);
});

test.each([
  { permissions: 'observe', waiting: ['=4'] },
  { permissions: 'observe read "~queue/mails#"', waiting: ['mails=1', '=3'] },
  { permissions: 'observe queue secret/*', waiting: ['secret/a=2', 'secret/b=1', '=1'] },
  { permissions: 'observe read ~queue/*', waiting: ['mails=1', 'secret/a=2', 'secret/b=1', '=0'] },
])('a user with $permissions sees only the names of its queues', ({ permissions, waiting }) => {
  const store = new Store();
  store.run(push('mails'), push('secret/a'), push('secret/a'), push('secret/b'));
  expect(samples(scrape(store, `user board ${permissions}`), WAITING)).toEqual(waiting);
});

test('scrapes share one count of the jobs for a second, and each caller sees only the names of its queues', () => {
  const store = new Store();
  const clock = new ManualClock();
  const admin = adminOf(store, 'user board observe queue mails\nuser ops observe read ~queue/*', { clock });
  const viewers = [{ ...BOARD, principal: 'user:ops' } as const, BOARD, null];
  const waiting = (): string[] =>
    viewers.map((viewer) => samples(admin.metricsPage.render(viewer), WAITING).join(' '));
  store.run(push('mails'), push('secret'));
  const first = ['mails=1 secret=1 =0', 'mails=1 =1', '=2'];
  expect(waiting()).toEqual(first);
  store.run(push('mails'));
  clock.advance(999);
  expect(waiting()).toEqual(first);
  clock.advance(1);
  expect(waiting()).toEqual(['mails=2 secret=1 =0', 'mails=2 =1', '=3']);
});

test('the page of the metrics port is built at most ten times per second, and that of a user for each request', () => {
  const clock = new ManualClock();
  let pages = 0;
  const status: NodeAdminDeps['status'] = () => {
    pages += 1;
    return knownStatus('n1');
  };
  const admin = adminOf(new Store(), 'auth off', { clock, status });
  for (let round = 0; round < 15; round += 1) {
    for (const viewer of [null, BOARD]) admin.metricsPage.render(viewer);
  }
  expect(pages).toBe(10 + 15);
  clock.advance(1_000);
  admin.metricsPage.render(null);
  expect(pages).toBe(10 + 15 + 1);
});

test('names that are long, unprintable or ambiguous share one series, and other keys are skipped', () => {
  const store = new Store();
  store.run(put('~queue/!', ''), put('~queue/#waiting/1', ''));
  store.run(...['"%25', '"%', '\xFE', '\xFF', 'a\rb', 'x'.repeat(201), '\xC3\xA4'].map((name) => push(name)));
  expect(samples(scrape(store), WAITING)).toEqual(['\\"%=1', 'ä=1', '=5']);
});

test('the series and the work of a scrape do not grow with the number of queues', () => {
  const store = new Store();
  store.run(...Array.from({ length: MAX_COUNTED_QUEUES }, (_, number) => push(`q${number}`)));
  expect(scrape(store)).toContain('\nquorate_queues_truncated 0\n');
  store.run(push('z'));
  const page = scrape(store);
  expect(page).toContain('\nquorate_queues_truncated 1\n');
  expect(samples(page, WAITING).slice(MAX_NAMED_QUEUES)).toEqual([
    `=${MAX_COUNTED_QUEUES - MAX_NAMED_QUEUES}`,
  ]);
});

import { describe, expect, test } from 'vitest';

import { STATE_LIMITS } from '../../../../src/kv/cost/limits.ts';
import type { Operation } from '../../../../src/kv/index.ts';
import type { TimedEntry } from '../../../simulator/invariants/service/lease-expiry.ts';
import type { WatchHistory, WatchNotification } from '../../../simulator/invariants/service/watches.ts';
import { checkWatches, formatEvents } from '../../../simulator/invariants/service/watches.ts';
import { ALL, bytes, compact, one, put, remove, request } from '../../kv/store.ts';

const entry = (index: number, ...operations: readonly Operation[]): TimedEntry => ({
  index,
  term: 1,
  rules: '0.4',
  clusterTimeMs: 0,
  atMs: index * 100,
  requests: operations.map(request),
});

/** Revision 2: a=1, 3: b=2, 4: a deleted. The entry of revision 4 also compacts up to 3. */
const LOG = [
  entry(1, put('a', '1')),
  entry(2, put('b', '2'), remove(one('a')), compact(4)),
  entry(4, put('c', '3')),
];

const put2 = record('a', '1', 2);
const first = {
  type: 'batch',
  revision: 2,
  events: formatEvents([{ type: 'put', record: put2, previous: null }], true),
} as const;
const gone = {
  type: 'batch',
  revision: 4,
  events: formatEvents([{ type: 'delete', key: bytes('a'), revision: 4, previous: put2 }], true),
} as const;
const from = (revision: number): WatchNotification => ({ type: 'from', revision });
const through = (revision: number): WatchNotification => ({ type: 'through', revision });

function record(key: string, value: string, revision: number) {
  const keyBytes = bytes(key);
  return {
    key: keyBytes,
    value: bytes(value),
    createRevision: revision,
    modRevision: revision,
    version: 1,
    lease: 0n,
  };
}

function judge(
  notifications: readonly WatchNotification[],
  wanted: Partial<WatchHistory> = {},
  dueMs = 10_000,
): void {
  const story = {
    watcher: 'w1',
    range: one('a'),
    filter: 'all',
    previous: true,
    notifications,
    ...wanted,
  } as const;
  checkWatches(LOG, [story], { nowMs: 10_000, dueMs, stateLimits: STATE_LIMITS });
}

describe('a watch that received', () => {
  test('all changes in order is correct, and so is one that started again at the compact revision', () => {
    judge([from(1), through(1), first, through(3), gone, through(5)]);
    judge([from(1), first, from(4), gone]);
    judge([from(1), gone], { filter: 'deletes' });
    judge([from(1), first], {}, 150);
  });

  test.each([
    ['nothing of what was done last', [from(1), first], 'did not receive 4'],
    ['progress before what it covers', [from(1), first, through(4), gone], 'up to 4 before it received 4'],
    ['a revision twice', [from(1), first, first, gone], 'received 2 '],
    ['a later revision first', [from(1), gone], 'but expected 2'],
    ['another content', [from(1), { ...first, events: gone.events }, gone], 'but expected put a=1@2'],
  ])('%s is a violation', (_, notifications, complaint) => {
    expect(() => judge(notifications)).toThrow(complaint);
  });

  test('changes that its filter excludes, or not all changes of its range, is a violation', () => {
    expect(() => judge([from(1), first, gone], { filter: 'deletes' })).toThrow('received 2 ');
    expect(() => judge([from(1), first], { range: ALL })).toThrow('did not receive 3');
  });
});

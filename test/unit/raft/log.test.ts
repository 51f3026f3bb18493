import { expect, test } from 'vitest';

import { RaftLog } from '../../../src/raft/log/log.ts';
import { Disk } from '../../property/raft/disk.ts';
import { change, members } from './memberships.ts';

/** Returns a log of four membership entries that were handed to storage. */
function written(): RaftLog {
  const log = new RaftLog(new Disk(members('A')).recover());
  for (const voters of ['AB', 'AB', 'ABC', 'ABCD']) log.append(change(log.lastIndex + 1, members(voters)));
  log.takeUnwritten();
  return log;
}

test('several truncations are written as one, from the lowest index', () => {
  const log = written();
  log.truncateFrom(4);
  log.truncateFrom(2);
  expect(log.hasUnwritten()).toBe(true);
  expect(log.takeUnwritten()).toEqual({ truncateFrom: 2, append: [] });
});

test('a truncation of unwritten entries still writes those before it', () => {
  const log = written();
  for (const index of [5, 6]) log.append(change(index, members('A')));
  log.truncateFrom(6);
  expect(log.takeUnwritten()).toMatchObject({ truncateFrom: null, append: [{ index: 5 }] });
});

test('a truncation keeps the memberships before it', () => {
  const log = written();
  log.truncateFrom(4);
  expect(log.membership).toEqual(members('ABC'));
});

test('the log knows since which index the voters are unchanged', () => {
  expect([0, 1, 2, 3, 4].map((index) => written().votersIndexAt(index))).toEqual([0, 1, 1, 3, 4]);
});

test('of the compacted entries, only the last one can be matched', () => {
  const log = written();
  log.compact(2);
  expect([log.isCompacted(2), log.isCompacted(3)]).toEqual([true, false]);
  expect([log.termAt(1), log.termAt(2)]).toEqual([null, 1]);
  expect(log.lastWithTermAtMost(1, 1)).toBeNull();
});

test('logs are compared by their last term first, and then by their length', () => {
  const log = written();
  const ends = [
    { index: 9, term: 0 },
    { index: 3, term: 1 },
    log.last,
    { index: 5, term: 1 },
    { index: 1, term: 2 },
  ];
  expect(ends.map((end) => log.isCandidateUpToDate(end))).toEqual([false, false, true, true, true]);
  expect(ends.map((end) => log.isAtLeastAsNewAs(end))).toEqual([true, true, true, false, false]);
});

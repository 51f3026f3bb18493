import { allStart, type InvariantCase } from './invariant-case.ts';

/** Cases about promises and the data on a disk. */
export const DISK_CASES: readonly InvariantCase[] = [
  {
    invariant: 'no promise before fsync',
    scenario: 'a vote leaves before it is durable',
    given: (history) => allStart(history).writes('n2', { term: 1, vote: 'n1' }),
    violating: (history) => history.grantsVote('n2', 'n1', 1),
    legal: (history) => history.syncs('n2').grantsVote('n2', 'n1', 1),
    message: /gives n1 its vote in term 1, but its disk holds term 0, no vote/,
  },
  {
    invariant: 'no promise before fsync',
    scenario: 'a vote is given to one and promised to another',
    given: (history) => allStart(history).stores('n2', { term: 1, vote: 'n1' }),
    violating: (history) => history.grantsVote('n2', 'n3', 1),
    legal: (history) => history.grantsVote('n2', 'n1', 1),
    message: /gives n3 its vote in term 1, but its disk holds term 1, vote for n1/,
  },
  {
    invariant: 'no promise before fsync',
    scenario: 'a candidate asks for votes before its own is durable',
    given: (history) => allStart(history).writes('n1', { term: 1, vote: 'n1' }),
    violating: (history) => history.asksVote('n1', 'n2', 1),
    legal: (history) => history.syncs('n1').asksVote('n1', 'n2', 1),
    message: /asks n2 for a vote in term 1/,
  },
  {
    invariant: 'no promise before fsync',
    scenario: 'a leader leads before its own vote is durable',
    given: (history) => allStart(history).writes('n1', { term: 1, vote: 'n1' }),
    violating: (history) => history.appends('n1', 'n2', 1, {}),
    legal: (history) => history.syncs('n1').appends('n1', 'n2', 1, {}),
    message: /leads n2 in term 1/,
  },
  {
    invariant: 'no promise before fsync',
    scenario: 'an entry is acknowledged before it is durable',
    given: (history) =>
      allStart(history).elects('n1', 1, 'n2').stores('n1', { log: '1@1' }).writes('n2', { log: '1@1' }),
    violating: (history) => history.acknowledges('n2', 'n1', 1, 1),
    legal: (history) => history.syncs('n2').acknowledges('n2', 'n1', 1, 1),
    message: /acknowledges n1 up to 1 in term 1, but its disk holds .*log up to 0@0/,
  },
  {
    invariant: 'no promise before fsync',
    scenario: 'what is acknowledged is not what the leader sent',
    given: (history) =>
      allStart(history)
        .stores('n2', { term: 1, log: '1@1' })
        .elects('n1', 2, 'n2')
        .stores('n1', { log: '1@2' }),
    violating: (history) => history.acknowledges('n2', 'n1', 2, 1),
    legal: (history) => history.stores('n2', { cut: 1, log: '1@2' }).acknowledges('n2', 'n1', 2, 1),
    message: /acknowledges 1@2 to n1, but its disk holds 1@1 there/,
  },
  {
    invariant: 'durability',
    scenario: 'a durable entry is gone after a restart',
    given: (history) =>
      allStart(history).stores('n1', { term: 1, log: '1@1 2@1' }).writes('n1', { log: '3@1' }).exits('n1'),
    violating: (history) => history.starts('n1', { term: 1, log: '1@1' }),
    legal: (history) => history.starts('n1', { term: 1, log: '1@1 2@1' }),
    message: /opens with term 1, no vote, log up to 1@1, but its disk held term 1, no vote, log up to 2@1/,
  },
  {
    invariant: 'durability',
    scenario: 'an entry appears that was never handed over',
    given: (history) =>
      allStart(history).stores('n1', { term: 1, log: '1@1' }).writes('n1', { log: '2@1' }).exits('n1'),
    violating: (history) => history.starts('n1', { term: 1, log: '1@1 2@1 3@1' }),
    legal: (history) => history.starts('n1', { term: 1, log: '1@1 2@1' }),
    message: /with its open writes term 1, no vote, log up to 2@1/,
  },
  {
    invariant: 'durability',
    scenario: 'a later write survives an earlier one',
    given: (history) =>
      allStart(history)
        .writes('n1', { term: 1 })
        .writes('n1', { term: 2, vote: 'n1', log: '1@1' })
        .exits('n1'),
    violating: (history) => history.starts('n1', { term: 1, log: '1@1' }),
    legal: (history) => history.starts('n1', { term: 2, vote: 'n1', log: '1@1' }),
    message: /opens with term 1/,
  },
  {
    invariant: 'durability',
    scenario: 'a write leaves a hole in the log',
    given: (history) => allStart(history).stores('n1', { term: 1, log: '1@1' }),
    violating: (history) => history.writes('n1', { log: '3@1' }),
    legal: (history) => history.writes('n1', { log: '2@1' }),
    message: /write #2 puts 3 where 2 belongs/,
  },
  {
    invariant: 'durability',
    scenario: 'a write is handed over out of turn',
    given: (history) => allStart(history).writes('n1', { term: 1 }),
    violating: (history) => history.writes('n1', { log: '1@1', seq: 3 }),
    legal: (history) => history.writes('n1', { log: '1@1', seq: 2 }),
    message: /write #3 is out of order/,
  },
  {
    invariant: 'a log reads back as it was written',
    scenario: 'an entry is read that was cut off',
    given: (history) =>
      allStart(history)
        .stores('n1', { term: 1, log: '1@1 2@1' })
        .stores('n1', { term: 2, cut: 2, log: '2@2' }),
    violating: (history) => history.reads('n1', 1, '1@1 2@1'),
    legal: (history) => history.reads('n1', 1, '1@1 2@2'),
    message: /reads 2@1, where 2@2 was written/,
  },
  {
    invariant: 'a log reads back as it was written',
    scenario: 'an entry is read that is not durable',
    given: (history) => allStart(history).stores('n1', { term: 1, log: '1@1' }).writes('n1', { log: '2@1' }),
    violating: (history) => history.reads('n1', 1, '1@1 2@1'),
    legal: (history) => history.syncs('n1').reads('n1', 1, '1@1 2@1'),
    message: /reads 2@1, where 2@nothing was written/,
  },
  {
    invariant: 'a log reads back as it was written',
    scenario: 'a reading leaves one out',
    given: (history) => allStart(history).stores('n1', { term: 1, log: '1@1 2@1 3@1' }),
    violating: (history) => history.reads('n1', 1, '1@1 3@1'),
    legal: (history) => history.reads('n1', 1, '1@1 2@1'),
    message: /reads 3@1, where 2@1 was written/,
  },
  {
    invariant: 'a node remembers its cluster',
    scenario: 'it has forgotten it when its directory is opened again',
    given: (history) => history.opens('n1', 'd1', null).bootstraps('n1', 'd1', 'c'),
    violating: (history) => history.opens('n1', 'd1', null),
    legal: (history) => history.opens('n1', 'd1', 'c').opens('n1', 'd2', null),
    message: /took part in cluster c, and its directory knows none/,
  },
  {
    invariant: 'a node remembers its cluster',
    scenario: 'it takes part in a second one',
    given: (history) => history.opens('n1', 'd1', null).bootstraps('n1', 'd1', 'c'),
    violating: (history) => history.bootstraps('n1', 'd1', 'e'),
    legal: (history) => history.bootstraps('n1', 'd1', 'c').bootstraps('n2', 'd2', 'c'),
    message: /took part in cluster c, and its directory knows e/,
  },
];

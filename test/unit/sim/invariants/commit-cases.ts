import type { History } from './history.ts';
import { allStart, type InvariantCase, oneEntry } from './invariant-case.ts';

/** n4 and n5 replace n2 and n3 as voters. */
const JOINT = '1@1 2@1=voters:n1,n4,n5/n1,n2,n3';

/** The old members have the entry. */
const changing = (history: History): History =>
  oneEntry(history)
    .starts('n4')
    .stores('n1', { log: JOINT.slice(4) })
    .stores('n2', { log: JOINT.slice(4) });

/** Cases about committed and applied entries. */
export const COMMIT_CASES: readonly InvariantCase[] = [
  {
    invariant: 'state-machine safety',
    scenario: 'two nodes apply different entries at one index',
    given: (history) => oneEntry(history).applies('n1', '1@1'),
    violating: (history) => history.applies('n3', '1@2'),
    legal: (history) => history.applies('n3', '1@1'),
    message: /applies 1@2, but 1@1 is what was committed there/,
  },
  {
    invariant: 'state-machine safety',
    scenario: 'two nodes apply different contents of one entry',
    given: (history) => oneEntry(history).applies('n1', '1@1=x'),
    violating: (history) => history.applies('n3', '1@1=y'),
    legal: (history) => history.applies('n3', '1@1=x'),
    message: /with another content than was applied there/,
  },
  {
    invariant: 'committed on a durable quorum',
    scenario: 'an entry is called committed while one disk holds it',
    given: (history) =>
      allStart(history).elects('n1', 1, 'n2').stores('n1', { log: '1@1' }).writes('n2', { log: '1@1' }),
    violating: (history) => history.appends('n1', 'n2', 1, { after: '1@1', commit: 1 }),
    legal: (history) => history.syncs('n2').appends('n1', 'n2', 1, { after: '1@1', commit: 1 }),
    message: /n1 .*calls 1@1 committed, which is on the disks of n1 only, out of 3 voters/,
  },
  {
    invariant: 'committed on a durable quorum',
    scenario: 'an entry is applied while one disk holds it',
    given: (history) =>
      allStart(history).elects('n1', 1, 'n2').stores('n1', { log: '1@1' }).writes('n2', { log: '1@1' }),
    violating: (history) => history.applies('n1', '1@1'),
    legal: (history) => history.syncs('n2').applies('n1', '1@1'),
    message: /on the disks of n1 only/,
  },
  {
    invariant: 'committed on a durable quorum',
    scenario: 'a majority of the disks has an entry there, but not this one',
    given: (history) =>
      allStart(history)
        .stores('n2', { term: 1, log: '1@1' })
        .elects('n1', 2, 'n3')
        .stores('n1', { log: '1@2' }),
    violating: (history) => history.leads('n1', 2, { last: '1@2', committed: 1 }),
    legal: (history) =>
      history.stores('n2', { term: 2, cut: 1, log: '1@2' }).leads('n1', 2, { last: '1@2', committed: 1 }),
    message: /calls 1@2 committed, which is on the disks of n1 only/,
  },
  {
    invariant: 'committed on a durable quorum',
    scenario: 'a node remembers a commit that nobody made',
    given: (history) => oneEntry(history).exits('n2'),
    violating: (history) => history.starts('n2', { term: 1, vote: 'n1', log: '1@1', hint: 1 }),
    legal: (history) => history.starts('n2', { term: 1, vote: 'n1', log: '1@1' }),
    message: /opens with a commit index of 1, but no node ever committed more than 0/,
  },
  {
    invariant: 'committed on a durable quorum',
    scenario: 'other members are called committed before a majority of them has that',
    given: (history) => changing(history),
    violating: (history) => history.appends('n1', 'n2', 1, { after: '2@1', commit: 2 }),
    legal: (history) =>
      history.stores('n4', { term: 1, log: JOINT }).appends('n1', 'n2', 1, { after: '2@1', commit: 2 }),
    message: /calls 2@1 committed, which is on the disks of n1 only, out of 3 voters/,
  },
  {
    invariant: 'committed on a durable quorum',
    scenario: 'those who have left are counted for what comes after',
    given: (history) =>
      changing(history)
        .stores('n4', { term: 1, log: JOINT })
        .appends('n1', 'n2', 1, { after: '2@1', commit: 2 })
        .stores('n1', { log: '3@1' }),
    violating: (history) =>
      history.stores('n2', { log: '3@1' }).appends('n1', 'n2', 1, { after: '3@1', commit: 3 }),
    legal: (history) =>
      history.stores('n4', { log: '3@1' }).appends('n1', 'n2', 1, { after: '3@1', commit: 3 }),
    message: /calls 3@1 committed, which is on the disks of n1 only, out of 3 voters/,
  },
  {
    invariant: 'applied once and in order',
    scenario: 'an entry is applied twice',
    given: (history) => oneEntry(history).applies('n1', '1@1'),
    violating: (history) => history.applies('n1', '1@1'),
    legal: (history) => history.applies('n2', '1@1'),
    message: /applies 1 a second time/,
  },
  {
    invariant: 'applied once and in order',
    scenario: 'an entry is left out',
    given: (history) => oneEntry(history).stores('n1', { log: '2@1' }).stores('n2', { log: '2@1' }),
    violating: (history) => history.applies('n1', '2@1'),
    legal: (history) => history.applies('n1', '1@1 2@1'),
    message: /applies 2 without 1 before it/,
  },
  {
    invariant: 'equal digests',
    scenario: 'two nodes differ after one index',
    given: (history) => oneEntry(history).applies('n1', '1@1', 'aa'),
    violating: (history) => history.applies('n2', '1@1', 'bb'),
    legal: (history) => history.applies('n2', '1@1', 'aa'),
    message: /after index 1 its state has the digest bb, where n1 has aa/,
  },
  {
    invariant: 'equal digests',
    scenario: 'a node differs from its earlier life',
    given: (history) =>
      oneEntry(history)
        .applies('n1', '1@1', 'aa')
        .exits('n1')
        .starts('n1', { term: 1, vote: 'n1', log: '1@1' }),
    violating: (history) => history.applies('n1', '1@1', 'bb'),
    legal: (history) => history.applies('n1', '1@1', 'aa'),
    message: /has the digest bb, where it had aa/,
  },
  {
    invariant: 'only current-term entries commit by count',
    scenario: 'a leader counts to an entry of an earlier term',
    given: (history) =>
      allStart(history)
        .stores('n1', { term: 1, log: '1@1' })
        .stores('n2', { term: 1, log: '1@1' })
        .elects('n1', 2, 'n2', { last: '1@1' }),
    violating: (history) => history.appends('n1', 'n2', 2, { after: '1@1', commit: 1 }),
    legal: (history) =>
      history
        .stores('n1', { log: '2@2' })
        .stores('n2', { log: '2@2' })
        .appends('n1', 'n2', 2, { after: '2@2', commit: 2 }),
    message: /leads term 2 and calls 1@1 committed, which no leader of term 1 ever did/,
  },
];

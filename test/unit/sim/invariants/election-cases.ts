import type { History } from './history.ts';
import { allStart, type InvariantCase, oneEntry } from './invariant-case.ts';

/** Also commits the entry, and ends n1. */
const oneCommitted = (history: History): History =>
  oneEntry(history).leads('n1', 1, { last: '1@1', committed: 1 }).exits('n1');

const heartbeats = (history: History, count: number): History => {
  for (let beat = 0; beat < count; beat += 1) history.appends('n1', 'n2', 1, {});
  return history;
};

/** Cases about leaders, their logs and their heartbeats. */
export const ELECTION_CASES: readonly InvariantCase[] = [
  {
    invariant: 'election safety',
    scenario: 'two nodes lead one term',
    given: (history) => allStart(history).elects('n1', 1, 'n2').stores('n3', { term: 1, vote: 'n3' }),
    violating: (history) => history.leads('n3', 1),
    legal: (history) => history.turns('n3', { role: 'candidate', term: 1, vote: 'n3' }),
    message: /n3.*it leads term 1, which n1 led already/,
  },
  {
    invariant: 'election safety',
    scenario: 'a leader is known by what it sends, before its turn is over',
    given: (history) => allStart(history).elects('n1', 1, 'n2').stores('n3', { term: 1, vote: 'n3' }),
    violating: (history) => history.appends('n3', 'n2', 1, {}),
    legal: (history) => history.stores('n3', { term: 2, vote: 'n3' }).appends('n3', 'n2', 2, {}),
    message: /it leads term 1, which n1 led already/,
  },
  {
    invariant: 'election safety',
    scenario: 'a leader comes back and leads its old term again',
    given: (history) =>
      allStart(history).elects('n1', 1, 'n2').exits('n1').starts('n1', { term: 1, vote: 'n1' }),
    violating: (history) => history.leads('n1', 1),
    legal: (history) => history.elects('n1', 2, 'n3'),
    message: /which it led before it restarted/,
  },
  {
    invariant: 'leader completeness',
    scenario: 'a later leader lacks what was committed',
    given: (history) => oneCommitted(history),
    violating: (history) => history.elects('n3', 2, 'n2'),
    legal: (history) => history.stores('n3', { term: 1, log: '1@1' }).elects('n3', 2, 'n2'),
    message: /leads term 2 without 1@1, which was committed before: its log ends at 0@0/,
  },
  {
    invariant: 'leader completeness',
    scenario: 'a later leader has something else where an entry was committed',
    given: (history) => oneCommitted(history).stores('n3', { term: 2, vote: 'n3', log: '1@2' }),
    violating: (history) => history.elects('n3', 3, 'n2'),
    legal: (history) => history.elects('n2', 3, 'n3'),
    message: /leads term 3 without 1@1, .*: it has 1@2/,
  },
  {
    invariant: 'terms, votes and indexes never go back',
    scenario: 'a term falls',
    given: (history) => allStart(history).turns('n1', { term: 2 }),
    violating: (history) => history.turns('n1', { term: 1 }),
    legal: (history) => history.turns('n1', { term: 2 }),
    message: /its term goes back from 2 to 1/,
  },
  {
    invariant: 'terms, votes and indexes never go back',
    scenario: 'a vote moves on within its term',
    given: (history) => allStart(history).turns('n2', { term: 1, vote: 'n1' }),
    violating: (history) => history.turns('n2', { term: 1, vote: 'n3' }),
    legal: (history) => history.turns('n2', { term: 2, vote: 'n3' }),
    message: /its vote in term 1 goes from n1 to n3/,
  },
  {
    invariant: 'terms, votes and indexes never go back',
    scenario: 'a vote is forgotten within its term',
    given: (history) => allStart(history).turns('n2', { term: 1, vote: 'n1' }),
    violating: (history) => history.turns('n2', { term: 1 }),
    legal: (history) => history.turns('n2', { term: 2 }),
    message: /its vote in term 1 goes from n1 to none/,
  },
  {
    invariant: 'terms, votes and indexes never go back',
    scenario: 'a commit index falls',
    given: (history) => oneEntry(history).leads('n1', 1, { last: '1@1', committed: 1 }),
    violating: (history) => history.leads('n1', 1, { last: '1@1' }),
    legal: (history) => history.leads('n1', 1, { last: '1@1', committed: 1 }),
    message: /its commit index goes back from 1 to 0/,
  },
  {
    invariant: 'terms, votes and indexes never go back',
    scenario: 'an applied index falls without a restart',
    given: (history) => oneEntry(history).leads('n1', 1, { last: '1@1', committed: 1, applied: 1 }),
    violating: (history) => history.leads('n1', 1, { last: '1@1', committed: 1 }),
    legal: (history) =>
      history
        .exits('n1')
        .starts('n1', { term: 1, vote: 'n1', log: '1@1' })
        .turns('n1', { term: 1, vote: 'n1' }),
    message: /its applied index goes back from 1 to 0/,
  },
  {
    invariant: 'terms, votes and indexes never go back',
    scenario: 'a durable vote does not survive a restart',
    given: (history) => allStart(history).stores('n2', { term: 1, vote: 'n1' }).exits('n2'),
    violating: (history) => history.starts('n2', { term: 1 }),
    legal: (history) => history.starts('n2', { term: 1, vote: 'n1' }),
    message: /across its restart, its vote in term 1 goes from n1 to none/,
    alsoViolates: ['durability'],
  },
  {
    invariant: 'messages per commit',
    scenario: 'a thousand heartbeats in no time',
    given: (history) => allStart(history).elects('n1', 1, 'n2'),
    violating: (history) => heartbeats(history, 1_000),
    legal: (history) => heartbeats(history, 40),
    message: /more messages than time, entries, elections and reads account for; the last is append to n2/,
  },
  {
    invariant: 'votes only for up-to-date logs',
    scenario: 'a vote for a log that ends in an earlier term',
    given: (history) =>
      allStart(history)
        .stores('n1', { term: 3, vote: 'n1', log: '1@1 2@1' })
        .stores('n2', { term: 2, log: '1@2' })
        .asksVote('n1', 'n2', 3, '2@1'),
    violating: (history) => history.writes('n2', { term: 3, vote: 'n1' }),
    legal: (history) => history.writes('n2', { term: 3, vote: 'n1', cut: 1 }),
    message: /votes in term 3 for n1, whose log ends at 2@1, with 1@2 in its own/,
  },
  {
    invariant: 'votes only for up-to-date logs',
    scenario: 'a vote for a shorter log of the same term',
    given: (history) =>
      allStart(history)
        .stores('n1', { term: 3, vote: 'n1', log: '1@1' })
        .stores('n2', { term: 1, log: '1@1 2@1' })
        .stores('n3', { term: 1, log: '1@1' })
        .asksVote('n1', 'n2', 3, '1@1')
        .asksVote('n1', 'n3', 3, '1@1'),
    violating: (history) => history.writes('n2', { term: 3, vote: 'n1' }),
    legal: (history) => history.writes('n3', { term: 3, vote: 'n1' }),
    message: /whose log ends at 1@1, with 2@1 in its own/,
  },
];

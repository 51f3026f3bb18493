import { allStart, type InvariantCase } from './invariant-case.ts';

/** Cases about the contents of logs. */
export const LOG_CASES: readonly InvariantCase[] = [
  {
    invariant: 'leader append-only',
    scenario: 'a leader cuts its own log',
    given: (history) => allStart(history).elects('n1', 1, 'n2').stores('n1', { log: '1@1 2@1' }),
    violating: (history) => history.writes('n1', { cut: 2 }),
    legal: (history) => history.writes('n1', { term: 2, cut: 2 }),
    message: /cuts its log from 2 on, in term 1/,
  },
  {
    invariant: 'leader append-only',
    scenario: 'a leader takes an entry of another term into its log',
    given: (history) => allStart(history).elects('n1', 2, 'n2'),
    violating: (history) => history.writes('n1', { log: '1@1' }),
    legal: (history) => history.writes('n1', { log: '1@2' }),
    message: /appends 1@1 in term 2/,
  },
  {
    invariant: 'leader append-only',
    scenario: 'the log of a leader becomes shorter in memory',
    given: (history) => allStart(history).elects('n1', 1, 'n2').leads('n1', 1, { last: '2@1' }),
    violating: (history) => history.leads('n1', 1, { last: '1@1' }),
    legal: (history) => history.turns('n1', { term: 2, last: '1@1' }),
    message: /ended at 2 and now at 1/,
  },
  {
    invariant: 'log matching',
    scenario: 'one index and term, two contents',
    given: (history) => allStart(history).elects('n1', 1, 'n2').writes('n1', { log: '1@1=x' }),
    violating: (history) => history.writes('n2', { log: '1@1=y' }),
    legal: (history) => history.writes('n2', { log: '1@1=x' }),
    message: /writes 1@1 with another content than n1 has there/,
  },
  {
    invariant: 'log matching',
    scenario: 'one index and term, two predecessors',
    given: (history) =>
      allStart(history).stores('n1', { term: 2, vote: 'n1', log: '1@1 2@2' }).stores('n3', { term: 2 }),
    violating: (history) => history.writes('n3', { log: '1@2' }).writes('n3', { log: '2@2' }),
    legal: (history) => history.writes('n3', { log: '1@1' }).writes('n3', { log: '2@2' }),
    message: /writes 2@2 after 1@2, which n1 has after 1@1/,
  },
  {
    invariant: 'log matching',
    scenario: 'a disk gives back an entry with other bytes',
    given: (history) => allStart(history).stores('n1', { term: 1, vote: 'n1', log: '1@1=x' }).exits('n1'),
    violating: (history) => history.starts('n1', { term: 1, vote: 'n1', log: '1@1=?' }),
    legal: (history) => history.starts('n1', { term: 1, vote: 'n1', log: '1@1=x' }),
    message: /finds 1@1 with another content/,
  },
  {
    invariant: 'log matching',
    scenario: 'a leader sends what it has not got',
    given: (history) => allStart(history).elects('n1', 1, 'n2').writes('n1', { log: '1@1=x' }),
    violating: (history) => history.appends('n1', 'n2', 1, { log: '1@1=y' }),
    legal: (history) => history.appends('n1', 'n2', 1, { log: '1@1=x' }),
    message: /sends 1@1 with another content/,
  },
];

import { expect, test } from 'vitest';

import { Liveness, livenessOptions } from '../../../simulator/invariants/service/liveness.ts';
import { History, VOTERS } from './history.ts';
import { allStart } from './invariant-case.ts';

/**
 * With an election timeout of 100 ms, there must be a leader within 400 ms, and progress and equal states
 * within 800 ms.
 */
const OPTIONS = livenessOptions(100);

const led = (history: History, term: number): History =>
  history.turns('n2', { term, leader: 'n1' }).leads('n1', term).turns('n3', { term, leader: 'n1' });

test('a cluster with one agreed leader, an acknowledged write and equal logs passes the liveness check', () => {
  const liveness = healthy();
  liveness.onWriteAcknowledged();
  liveness.check(10_000);
  liveness.loadStopped(10_000);
  liveness.check(11_000);
});

test('a missing leader is no violation during faults, or before the deadline after they end', () => {
  const liveness = told(allStart(new History()));
  liveness.check(50_000);
  liveness.onHealed(VOTERS, 50_000);
  liveness.check(50_399);
  liveness.onFaultsBegin();
  liveness.check(90_000);
});

test('having no leader at the deadline after the faults end is a violation', () => {
  const liveness = told(allStart(new History()));
  liveness.onHealed(VOTERS, 0);
  expect(() => liveness.check(400)).toThrow(
    /400 ms after healing the nodes do not agree on a leader: n1 follows no leader in term 0, n2 follows no leader/,
  );
});

test('having two leaders at the deadline after the faults end is a violation', () => {
  const liveness = told(led(allStart(new History()), 1).leads('n3', 2));
  liveness.onHealed(VOTERS, 0);
  expect(() => liveness.check(400)).toThrow(/n2 follows n1 in term 1, n3 leads term 2/);
});

test('a node that leaves the term of a stable leader although nothing failed is a violation', () => {
  const liveness = healthy();
  expect(() => tell(liveness, new History().turns('n2', { term: 2 }))).toThrow(
    /a stable leader is broken by n2 .* n2 follows no leader in term 2, although n1 led term 1 and nothing failed/,
  );
});

test('a leader change before the deadline after the faults end is no violation', () => {
  const liveness = told(led(allStart(new History()), 1));
  liveness.onHealed(VOTERS, 0);
  liveness.check(399);
  tell(liveness, led(new History(), 2));
  liveness.check(400);
});

test('having a leader but no acknowledged write by the deadline is a violation', () => {
  const liveness = healthy();
  liveness.check(799);
  expect(() => liveness.check(800)).toThrow(/no write was acknowledged for 800 ms of health/);
});

test('a node that is still lagging at the deadline after the load stops is a violation', () => {
  const liveness = healthy();
  tell(
    liveness,
    new History().leads('n1', 1, { applied: 5 }).turns('n3', { term: 1, leader: 'n1', applied: 4 }),
  );
  liveness.onWriteAcknowledged();
  liveness.loadStopped(1_000);
  liveness.check(1_799);
  expect(() => liveness.check(1_800)).toThrow(
    /do not converge: n1 has applied 5, n2 has applied 0, n3 has applied 4/,
  );
});

test('two nodes with different digests at the same applied index are a violation', () => {
  const liveness = healthy();
  tell(liveness, new History().applies('n1', '1@1', 'aa').applies('n3', '1@1', 'bb'));
  liveness.loadStopped(1_000);
  expect(() => liveness.check(1_800)).toThrow(/its digest at 1 is bb, that of n1 is aa/);
});

test('a node that is down, or is not listed as healed, does not have to follow the leader', () => {
  const liveness = told(led(allStart(new History()), 1).exits('n3'));
  liveness.onHealed(VOTERS, 0);
  liveness.check(400);
  const other = told(led(allStart(new History()), 1).turns('n3', { term: 9 }));
  other.onHealed(VOTERS.slice(0, 2), 0);
  other.check(400);
  tell(other, new History().turns('n3', { term: 10 }));
});

function healthy(): Liveness {
  const liveness = told(led(allStart(new History()), 1));
  liveness.onHealed(VOTERS, 0);
  liveness.check(400);
  return liveness;
}

function told(history: History): Liveness {
  const liveness = new Liveness(OPTIONS);
  tell(liveness, history);
  return liveness;
}

function tell(liveness: Liveness, { observations }: History): void {
  for (const observation of observations) liveness.observe(observation, 500);
}

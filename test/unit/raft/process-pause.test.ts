/**
 * A process that was paused handles its own timer first, and then the messages that arrived in the meantime.
 */
import { expect, test } from 'vitest';

import { Cluster } from './cluster.ts';

/** A is the leader, and all nodes know that. */
function ledByA(): Cluster {
  const cluster = new Cluster('ABC').start();
  cluster.run(350);
  cluster.takeTrace();
  return cluster;
}

function holdUp(cluster: Cluster, ...names: readonly string[]): void {
  for (const name of names) {
    cluster.pause(name);
    cluster.input(name, { type: 'wake' });
  }
}

test("a paused follower processes its leader's messages before it starts an election", () => {
  const cluster = ledByA();
  holdUp(cluster, 'B');
  cluster.run(900);
  cluster.resume('B');
  cluster.run(600);
  expect(cluster.takeTrace(/starts a pre-vote|is a candidate/u)).toBe('');
  expect(cluster.status('B').leader).toBe('A');
});

test('after all nodes were paused for longer than an election timeout, the leader stays and no election starts', () => {
  const cluster = ledByA();
  holdUp(cluster, 'A', 'B', 'C');
  cluster.run(640);
  for (const name of ['A', 'B', 'C']) cluster.resume(name);
  cluster.run(600);
  expect(cluster.takeTrace(/follows|starts a pre-vote|is a candidate/u)).toBe('');
  expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 1 });
});

test('a paused follower whose leader has crashed starts a pre-vote, and a second pause does not delay it further', () => {
  const cluster = ledByA();
  cluster.crash('A');
  holdUp(cluster, 'B');
  cluster.run(900);
  cluster.resume('B');
  cluster.run(140);
  expect(cluster.takeTrace(/^ *\d+ B starts a pre-vote/u)).toBe('');
  holdUp(cluster, 'B');
  cluster.run(100);
  cluster.resume('B');
  expect(cluster.takeTrace(/^ *\d+ B starts a pre-vote/u)).toMatch(/starts a pre-vote for term/u);
});

test('a voter that was paused rejects a pre-vote until it has read the messages of its leader', () => {
  const cluster = ledByA();
  cluster.cut('A-C');
  cluster.pause('B');
  cluster.hold(({ from }) => from === 'A');
  cluster.run(900);
  expect(cluster.takeTrace(/C starts a pre-vote/u)).not.toBe('');
  cluster.resume('B');
  cluster.release();
  cluster.run(100);
  expect(cluster.takeTrace(/B → C .*pre-vote granted$/u)).toBe('');
  expect(cluster.status('B').leader).toBe('A');
});

/** A and B remain and elect A. A is paused for a minute while this response of B is in transit. */
function heldUpBefore(response: 'preVoteResponse' | 'voteResponse'): Cluster {
  const cluster = new Cluster('ABC').start();
  cluster.crash('C');
  cluster.hold(({ type }) => type === response);
  cluster.run(300);
  holdUp(cluster, 'A');
  cluster.release();
  cluster.takeTrace();
  cluster.cut('A-B');
  cluster.run(60_000);
  cluster.resume('A');
  return cluster;
}

test('a node that was paused for a minute during its pre-vote retries a failed election after the usual timeout', () => {
  const cluster = heldUpBefore('preVoteResponse');
  cluster.run(1_200);
  expect(cluster.takeTrace(/ A (is a|starts a pre-vote)/u)).toMatch(
    /A is a candidate in term 1\n.*A starts a pre-vote for term 2/u,
  );
});

test('a leader that was paused for a minute during its election still steps down promptly without a quorum', () => {
  const cluster = heldUpBefore('voteResponse');
  cluster.heal();
  cluster.run(200);
  expect(cluster.status('A')).toMatchObject({ role: 'leader', commitIndex: 1 });
  cluster.cut('A-B');
  cluster.run(1_200);
  expect(cluster.status('A').role).not.toBe('leader');
});

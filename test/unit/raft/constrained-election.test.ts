import { expect, test } from 'vitest';

import type { RaftOptions } from '../../../src/raft/index.ts';
import { bytes, Cluster } from './cluster.ts';

/** All other nodes are only connected with A. */
const AMONG_OTHERS = ['B-C', 'B-D', 'B-E', 'C-D', 'C-E', 'D-E'];
const OTHERS = ['B', 'C', 'D', 'E'];

test('the only node that reaches a quorum fetches the entries that it lacks from a voter, and then wins', () => {
  const cluster = new Cluster('ABCDE');
  cluster.preload('A', 1, 1);
  cluster.preload('B', 1, 1, 1);
  for (const name of ['C', 'D', 'E']) cluster.preload(name, 1, 1, 1, 2);
  cluster.start();
  cluster.cut(...AMONG_OTHERS);
  cluster.run(599);
  expect(cluster.status('A')).toMatchObject({ term: 2, last: { index: 2, term: 1 } });
  cluster.takeTrace();
  cluster.annotate('A has heard of term 2; it asks again, and of those who reject C is the furthest');
  cluster.run(1);
  expect(cluster.takeTrace(/—| A (starts a pre-vote|has|is|leads)|A → C|[BCDE] → A/u)).toMatchInlineSnapshot(`
    "— A has heard of term 2; it asks again, and of those who reject C is the furthest
      600 A starts a pre-vote for term 3
      600 A → C term 3: pre-vote request, log ends at 2@1
      600 B → A term 2: pre-vote rejected, log ends at 3@1
      600 C → A term 2: pre-vote rejected, log ends at 4@2
      600 C → A term 3: pre-vote request, log ends at 4@2
      600 D → A term 2: pre-vote rejected, log ends at 4@2
      600 D → A term 3: pre-vote request, log ends at 4@2
      600 E → A term 2: pre-vote rejected, log ends at 4@2
      600 E → A term 3: pre-vote request, log ends at 4@2
      600 A → C term 2: pull request for entries after 2@1
      600 A → C term 3: pre-vote granted
      600 C → A term 2: pull response after 2@1: 3@1 command … 4@2 command
      600 A has on disk write #2: append 3@1 command … 4@2 command
      600 A → C term 3: pre-vote request, log ends at 4@2
      600 B → A term 3: pre-vote granted
      600 C → A term 3: pre-vote granted
      600 A is a candidate in term 3
      600 D → A term 3: pre-vote granted
      600 E → A term 3: pre-vote granted
      600 A has on disk write #3: term 3, vote for A
      600 A → C term 3: vote request, log ends at 4@2
      600 B → A term 3: vote granted
      600 C → A term 3: vote granted
      600 A leads term 3
      600 D → A term 3: vote granted
      600 E → A term 3: vote granted
      600 A has on disk write #4: append 5@3 noop
      600 A → C term 3: append after 4@2: 5@3 noop, commit 0
      600 B → A term 3: log does not match at 4, try 3@1
      600 C → A term 3: log matches up to 4
      600 D → A term 3: log matches up to 4
      600 E → A term 3: log matches up to 4
      600 C → A term 3: log matches up to 5
      600 D → A term 3: log matches up to 5
      600 E → A term 3: log matches up to 5
      600 A → C term 3: append after 5@3: no entries, commit 5
      600 B → A term 3: log matches up to 3
      600 B → A term 3: log matches up to 5"
  `);
});

test('a node replaces its conflicting entries with those fetched from a voter in one write, under a new term', () => {
  const cluster = new Cluster('ABCDE', { maxAppendBytes: 1 });
  cluster.preload('A', 1, 1, 2, 2);
  for (const name of OTHERS) cluster.preload(name, 1, 1, 1, 1, 3);
  cluster.start();
  cluster.cut(...AMONG_OTHERS);
  cluster.run(599);
  cluster.takeTrace();
  cluster.run(1);
  expect(cluster.takeTrace(/pull request|pull response|A has on disk/u)).toMatchInlineSnapshot(`
    "  600 A → B term 3: pull request for entries after 4@2
      600 B → A term 3: pull response after 4@1: 5@3 command
      600 A → B term 3: pull request for entries after 2@1
      600 B → A term 3: pull response after 2@1: 3@1 command
      600 A → B term 3: pull request for entries after 3@1
      600 B → A term 3: pull response after 3@1: 4@1 command
      600 A → B term 3: pull request for entries after 4@1
      600 B → A term 3: pull response after 4@1: 5@3 command
      600 A has on disk write #2: term 4, no vote; truncate from 3; append 3@1 command … 5@3 command
      600 A has on disk write #3: term 5, vote for A
      600 A has on disk write #4: append 6@5 noop"
  `);
  expect(cluster.status('A')).toMatchObject({ role: 'leader', term: 5, commitIndex: 6 });
});

test('a node that fetched entries from a voter acknowledges to a leader only what that leader has matched', () => {
  const cluster = new Cluster('ABCDE');
  cluster.preload('A', 1);
  for (const name of OTHERS) cluster.preload(name, 1, 2, 2);
  cluster.start();
  cluster.cut(...AMONG_OTHERS);
  cluster.run(599);
  cluster.hold(({ type, term }) => type === 'preVoteResponse' && term === 3);
  cluster.run(1);
  expect(cluster.disk('A').entries).toHaveLength(3);
  const from = cluster.status('E').id;
  const to = cluster.status('A').id;
  const head = {
    type: 'append',
    from,
    to,
    term: 2,
    leaderCommit: 0,
    readSeq: 0,
    sentAt: 600,
    clusterTimeMs: 0,
    quorumWriteLatencyMs: 0,
  } as const;
  cluster.takeTrace();
  cluster.annotate('E leads term 2 and has another entry at 2');
  cluster.deliver({ ...head, prevLog: { index: 1, term: 1 }, entries: [] });
  cluster.settle();
  expect(cluster.takeTrace(/—|A → E/u)).toMatchInlineSnapshot(`
    "— E leads term 2 and has another entry at 2
      600 A → E term 2: log matches up to 1"
  `);
});

test('a voter does not send the entries that it read from disk for a candidate if its log has changed since', () => {
  const cluster = new Cluster('ABCDE', { maxTailBytes: 0, maxAppendBytes: 2 });
  cluster.preload('A', 1);
  for (const name of OTHERS) cluster.preload(name, 1, 2, 2, 2);
  cluster.start();
  cluster.cut(...AMONG_OTHERS);
  cluster.holdFetches('B');
  cluster.run(600);
  const b = cluster.status('B').id;
  const e = cluster.status('E').id;
  cluster.takeTrace();
  cluster.annotate('while B reads, a leader of a later term cuts its log');
  cluster.deliver({
    type: 'append',
    from: e,
    to: b,
    term: 3,
    prevLog: { index: 1, term: 1 },
    entries: [{ kind: 'command', index: 2, term: 3, data: bytes('x') }],
    leaderCommit: 0,
    readSeq: 0,
    sentAt: 600,
    clusterTimeMs: 0,
    quorumWriteLatencyMs: 0,
  });
  cluster.respondToFetches('B');
  expect(cluster.takeTrace(/—|B reads|B → A/u)).toMatchInlineSnapshot(`
    "— while B reads, a leader of a later term cuts its log
      600 B reads 2 to 2 from disk"
  `);
  cluster.run(2_400);
  expect(cluster.status('A')).toMatchObject({ role: 'leader', commitIndex: cluster.status('A').last.index });
});

test('a candidate asks the next voter for missing entries if the first one has compacted them', () => {
  const cluster = compacted('BC');
  cluster.run(600);
  expect(cluster.takeTrace(/pull request|pull response| A leads/u)).toMatchInlineSnapshot(`
    "  600 A → B term 2: pull request for entries after 1@1
      600 B → A term 2: pull response after 0@0: no entries
      600 A → C term 2: pull request for entries after 1@1
      600 C → A term 2: pull response after 0@0: no entries
      600 A → D term 2: pull request for entries after 1@1
      600 D → A term 2: pull response after 1@1: 2@2 command … 3@2 command
      600 A leads term 3"
  `);
});

test('if all voters have compacted what the only possible candidate lacks, no leader is elected until links heal', () => {
  const cluster = compacted('BCDE');
  cluster.run(900);
  expect(cluster.takeTrace(/pull request|pull response/u)).toMatchInlineSnapshot(`
    "  600 A → B term 2: pull request for entries after 1@1
      600 B → A term 2: pull response after 0@0: no entries
      600 A → C term 2: pull request for entries after 1@1
      600 C → A term 2: pull response after 0@0: no entries
      600 A → D term 2: pull request for entries after 1@1
      600 D → A term 2: pull response after 0@0: no entries
      600 A → E term 2: pull request for entries after 1@1
      600 E → A term 2: pull response after 0@0: no entries
      900 A → B term 2: pull request for entries after 1@1
      900 B → A term 2: pull response after 0@0: no entries
      900 A → C term 2: pull request for entries after 1@1
      900 C → A term 2: pull response after 0@0: no entries
      900 A → D term 2: pull request for entries after 1@1
      900 D → A term 2: pull response after 0@0: no entries
      900 A → E term 2: pull request for entries after 1@1
      900 E → A term 2: pull response after 0@0: no entries"
  `);
  cluster.run(5_000);
  expect(cluster.status('A')).toMatchObject({ role: 'preCandidate', last: { index: 1 } });
  cluster.takeTrace();
  cluster.heal();
  cluster.run(150);
  expect(cluster.takeTrace(/[B-E] leads|A is to/u)).toMatchInlineSnapshot(`
    " 6000 B leads term 3
     6050 A is to fetch a snapshot from B"
  `);
});

/**
 * A has 1@1 and is the only node that reaches a quorum. The others also have 2@2 and 3@2, and some logs begin
 * after 2@2.
 */
function compacted(names: string): Cluster {
  const cluster = new Cluster('ABCDE');
  cluster.preload('A', 1);
  for (const name of OTHERS) cluster.preload(name, 1, 2, 2);
  for (const name of names) cluster.disk(name).commitHint = 2;
  cluster.start();
  for (const name of names) cluster.compact(name, 2);
  cluster.cut(...AMONG_OTHERS);
  return cluster;
}

test('a follower that has a leader ignores the request of a candidate for entries', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(350);
  cluster.takeTrace();
  const b = cluster.status('B').id;
  const c = cluster.status('C').id;
  cluster.deliver({ type: 'pull', from: c, to: b, term: 9, after: { index: 0, term: 0 } });
  cluster.settle();
  expect(cluster.takeTrace(/B → C/u)).toBe('');
  expect(cluster.status('B').term).toBe(1);
});

test('a node that cannot reach a quorum fetches no entries from voters, however often it is rejected', () => {
  const cluster = new Cluster('ABCDE');
  cluster.preload('A', 1);
  for (const name of OTHERS) cluster.preload(name, 1, 2);
  cluster.start();
  cluster.cut(...AMONG_OTHERS, 'A-C', 'A-D', 'A-E');
  cluster.run(6_000);
  expect(cluster.takeTrace(/pull request/u)).toBe('');
  expect(cluster.status('A').last).toEqual({ index: 1, term: 1 });
});

test('in a normal failover, the node with the newer log wins and no node fetches entries from a voter', () => {
  const cluster = new Cluster('ABC').start();
  cluster.run(350);
  cluster.cut('A>B');
  cluster.propose('A', 'x');
  cluster.settle();
  cluster.crash('A');
  cluster.run(3_000);
  expect(cluster.takeTrace(/pull request/u)).toBe('');
  expect(cluster.status('C').role).toBe('leader');
});

/**
 * Returns a cluster in which only A reaches a quorum. It pulls from B at 600 ms. The arrays are the terms of
 * the logs.
 */
function constrained(
  own: readonly number[],
  others: readonly number[],
  options: Partial<RaftOptions> = {},
): Cluster {
  const cluster = new Cluster('ABCDE', options);
  cluster.preload('A', ...own);
  for (const name of OTHERS) cluster.preload(name, ...others);
  cluster.cut(...AMONG_OTHERS);
  return cluster.start();
}

test('a node stores only the response to its current pull, and commits none of it', () => {
  const cluster = constrained([1], [1, 1, 1]);
  const response = cluster.capture('pullResponse', 'A', 600);
  cluster.deliver({ ...response, from: cluster.status('E').id });
  cluster.deliver({ ...response, after: { index: 2, term: 1 } });
  expect(cluster.status('A').last.index).toBe(1);
  cluster.deliver(response);
  cluster.deliver(response);
  expect(cluster.status('A')).toMatchObject({ last: { index: 3 }, commitIndex: 0 });
});

test('pulled entries are stored only once they make the log more up to date', () => {
  for (const [own, others] of [
    [
      [1, 2],
      [1, 1, 1, 1, 3, 3],
    ],
    [
      [1, 1, 1, 1],
      [1, 2, 2],
    ],
    [[], [1, 1]],
  ] as const) {
    const cluster = constrained(own, others, { maxAppendBytes: 1 });
    cluster.run(600);
    expect(cluster.status('A')).toMatchObject({ role: 'leader', commitIndex: others.length + 1 });
  }
});

test('a node gives up a pull that would buffer more than the limit of uncommitted bytes', () => {
  const cluster = constrained([1, 2], [1, 1, 1, 1, 3], { maxAppendBytes: 1, maxUncommittedBytes: 1 });
  cluster.run(600);
  expect(cluster.takeTrace()).toContain('pull response');
  expect(cluster.status('A').last).toEqual({ index: 2, term: 2 });
});

test('a voter adopts the higher term of a pull, and sends no entries if it has no later ones', () => {
  const cluster = constrained([1], [1, 1]);
  const pull = cluster.capture('pull', 'B', 600);
  cluster.deliver({ ...pull, term: 5, after: { index: 2, term: 1 } });
  expect(cluster.capture('pullResponse', 'A')).toMatchObject({ term: 5, entries: [] });
});

test("a node discards the entries that it has buffered if the voter's log changes during a pull", () => {
  const cluster = constrained([1, 2, 2, 4], [1, 3, 3, 5], { maxAppendBytes: 1 });
  cluster.crash('B');
  cluster.disk('B').hardState = { term: 6, votedFor: null };
  cluster.restart('B');
  cluster.deliver(cluster.capture('pullResponse', 'A', 600));
  cluster.deliver(cluster.capture('pullResponse', 'A'));
  cluster.deliver(cluster.capture('pullResponse', 'A'));
  const response = cluster.capture('pullResponse', 'A');
  expect(response.after).toMatchObject({ index: 3, term: 3 });
  // The leader of term 6 has replaced B's log with 1@1 2@2 3@2 4@6.
  const entries = [{ kind: 'noop', index: 4, term: 6, termId: 0 }] as const;
  cluster.deliver({ ...response, prevLog: { index: 3, term: 2 }, entries });
  cluster.persistOne('A');
  expect(cluster.disk('A').entries.map(({ term }) => term)).toEqual([1, 2, 2, 6]);
});

test('a voter sends no entries if its log is replaced while it reads them from disk', () => {
  const cluster = constrained([1, 2], [1, 2, 2]);
  const pull = cluster.capture('pull', 'B', 600);
  cluster.holdFetches('B');
  cluster.deliver(pull);
  cluster.deliver({
    type: 'append',
    from: cluster.status('C').id,
    to: pull.to,
    term: 4,
    prevLog: { index: 1, term: 1 },
    entries: [
      { kind: 'noop', index: 2, term: 3, termId: 0 },
      { kind: 'noop', index: 3, term: 4, termId: 0 },
    ],
    leaderCommit: 0,
    readSeq: 0,
    sentAt: 0,
    clusterTimeMs: 0,
    quorumWriteLatencyMs: 0,
  });
  cluster.settle();
  cluster.respondToFetches('B');
  const trace = cluster.takeTrace();
  expect(trace).toContain('B reads 3 to 3 from disk');
  expect(trace).not.toContain('pull response');
});

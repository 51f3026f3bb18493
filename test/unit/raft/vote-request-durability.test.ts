import { expect, test } from 'vitest';

import { nodeId } from '../../property/raft/ids.ts';
import { Cluster } from './cluster.ts';

/**
 * If B requested votes before its own term and vote were durable, it could lead term 2 twice: once before a
 * crash and once after it, with two different entries at 3@2. C would keep x and the others y, with the same
 * index and term, and no later check would notice.
 *
 * A pre-vote usually prevents this, because a voter rejects one for a term in which it has voted. A transfer
 * of leadership has no pre-vote.
 */
test('a candidate requests votes only when its own vote is durable, so it never leads one term twice', () => {
  const cluster = new Cluster('ABCDE').start();
  cluster.run(310);
  cluster.takeTrace();
  cluster.annotate('A hands over to B, whose disk stalls; nobody else hears A, and A hears nobody');
  cluster.stallDisk('B');
  cluster.cut('A-C', 'A-D', 'A-E', 'B>A');
  cluster.hold(({ type, to }) => type === 'append' && (to === 'D' || to === 'E'));
  cluster.input('A', { type: 'transfer', ref: 1, to: nodeId('B') });
  cluster.settle();
  cluster.propose('B', 'x');
  cluster.settle();
  cluster.crash('B');
  cluster.intercept(() => true);
  cluster.annotate('B has forgotten term 2; A asks it again, and C is out of reach now');
  cluster.restart('B');
  cluster.resumeDisk('B');
  cluster.cut('B-C');
  cluster.release();
  cluster.run(100);
  cluster.propose('B', 'y');
  cluster.settle();
  cluster.annotate('all links work');
  cluster.heal();
  cluster.run(150);
  expect(cluster.applied('B')).toEqual(['1@1 noop', '2@2 noop', '3@2 y']);
  for (const name of 'ACDE') expect(cluster.applied(name)).toEqual(cluster.applied('B'));
  expect(cluster.takeTrace()).toMatchInlineSnapshot(`
    "— A hands over to B, whose disk stalls; nobody else hears A, and A hears nobody
      310 A → B term 1: timeout now (leadership transfer), log ends at 1@1
      310 B is a candidate in term 2
      310 B proposal 310 rejected: not-leader
      310 B crashes, and its open writes are lost
    — B has forgotten term 2; A asks it again, and C is out of reach now
      310 B starts again
      350 A → B term 1: append after 1@1: no entries, commit 1
      350 B follows A in term 1
      350 B reads 1 to 1 from disk
      350 B applies 1@1 noop
      350 A → C term 1: append after 1@1: no entries, commit 1 (lost)
      350 A → D term 1: append after 1@1: no entries, commit 1 (lost)
      350 A → E term 1: append after 1@1: no entries, commit 1 (lost)
      350 B → A term 1: log matches up to 1 (lost)
      360 A → B term 1: timeout now (leadership transfer), log ends at 1@1
      360 B is a candidate in term 2
      360 B has on disk write #1: term 2, vote for B
      360 B → A term 2: vote request (leadership transfer), log ends at 1@1 (lost)
      360 B → C term 2: vote request (leadership transfer), log ends at 1@1 (lost)
      360 B → D term 2: vote request (leadership transfer), log ends at 1@1
      360 D follows no leader in term 2
      360 B → E term 2: vote request (leadership transfer), log ends at 1@1
      360 E follows no leader in term 2
      360 D has on disk write #3: term 2, vote for B
      360 E has on disk write #3: term 2, vote for B
      360 D → B term 2: vote granted
      360 E → B term 2: vote granted
      360 B leads term 2
      360 B has on disk write #2: append 2@2 noop
      360 B → A term 2: append after 1@1: 2@2 noop, commit 1 (lost)
      360 B → C term 2: append after 1@1: 2@2 noop, commit 1 (lost)
      360 B → D term 2: append after 1@1: 2@2 noop, commit 1
      360 D follows B in term 2
      360 B → E term 2: append after 1@1: 2@2 noop, commit 1
      360 E follows B in term 2
      360 D has on disk write #4: append 2@2 noop
      360 E has on disk write #4: append 2@2 noop
      360 D → B term 2: log matches up to 1
      360 E → B term 2: log matches up to 1
      360 D → B term 2: log matches up to 2
      360 E → B term 2: log matches up to 2
      360 B applies 2@2 noop
      360 B → D term 2: append after 2@2: no entries, commit 2
      360 D applies 2@2 noop
      360 B → E term 2: append after 2@2: no entries, commit 2
      360 E applies 2@2 noop
      400 A → B term 1: append after 1@1: no entries, commit 1
      400 B → A term 2: log does not match at 0, try 0@0 (lost)
      410 A → B term 1: timeout now (leadership transfer), log ends at 1@1
      410 B → A term 2: append after 1@1: no entries, commit 2 (lost)
      410 B → C term 2: append after 1@1: no entries, commit 2 (lost)
      410 B proposal 410 appended at 3@2
      410 B has on disk write #3: append 3@2 command
      410 B → D term 2: append after 2@2: 3@2 command, commit 2
      410 B → E term 2: append after 2@2: 3@2 command, commit 2
      410 D has on disk write #5: append 3@2 command
      410 E has on disk write #5: append 3@2 command
      410 D → B term 2: log matches up to 3
      410 E → B term 2: log matches up to 3
      410 B applies 3@2 y
      410 B → D term 2: append after 3@2: no entries, commit 3
      410 D applies 3@2 y
      410 B → E term 2: append after 3@2: no entries, commit 3
      410 E applies 3@2 y
    — all links work
      450 A → B term 1: append after 1@1: no entries, commit 1
      450 A → C term 1: append after 1@1: no entries, commit 1
      450 A → D term 1: append after 1@1: no entries, commit 1
      450 A → E term 1: append after 1@1: no entries, commit 1
      450 B → A term 2: log does not match at 0, try 0@0
      450 A follows no leader in term 2
      450 D → A term 2: log does not match at 0, try 0@0
      450 E → A term 2: log does not match at 0, try 0@0
      450 A has on disk write #3: term 2, no vote
      460 B → A term 2: append after 1@1: no entries, commit 3
      460 A follows B in term 2
      460 A transfer 1 succeeded
      460 B → C term 2: append after 1@1: no entries, commit 3
      460 C follows B in term 2
      460 C has on disk write #3: term 2, no vote
      460 A → B term 2: log matches up to 1
      460 C → B term 2: log matches up to 1
      460 B → A term 2: append after 2@2: 3@2 command, commit 3
      460 B → C term 2: append after 2@2: 3@2 command, commit 3
      460 A → B term 2: log does not match at 2, try 1@1
      460 C → B term 2: log does not match at 2, try 1@1
      460 B → A term 2: append after 1@1: 2@2 noop … 3@2 command, commit 3
      460 B → C term 2: append after 1@1: 2@2 noop … 3@2 command, commit 3
      460 A has on disk write #4: append 2@2 noop … 3@2 command
      460 A applies 2@2 noop
      460 A applies 3@2 y
      460 C has on disk write #4: append 2@2 noop … 3@2 command
      460 C applies 2@2 noop
      460 C applies 3@2 y
      460 A → B term 2: log matches up to 3
      460 C → B term 2: log matches up to 3
      510 B → A term 2: append after 3@2: no entries, commit 3
      510 B → C term 2: append after 3@2: no entries, commit 3"
  `);
});

/**
 * Tests that with `--log-level debug` the logs contain the reasons for elections and for the routing of
 * writes.
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { type LocalNode, NO_SPONTANEOUS_ELECTION, startCluster } from '../../support/cluster.ts';

test('after the leader was killed, the logs contain the reason of the election and of each vote', async () => {
  await using cluster = await startCluster({ args: ['--log-level', 'debug', ...NO_SPONTANEOUS_ELECTION] });
  const old = await cluster.leader();
  const [follower] = await cluster.followers();
  if (follower === undefined) throw new Error('a cluster of three has followers');
  const db = await cluster.connect({ only: [follower] });
  await db.put('a', '1');
  await cluster.kill9(old);
  const next = await cluster.leader();
  const voter = cluster.nodes.find((node) => node !== old && node !== next);
  if (voter === undefined) throw new Error('a cluster of three has a third node');
  await db.put('a', '2');
  expect(reasons(follower, 'writes', old)).toContain('writes forwarded to the leader');
  expect(reasons(next, 'election', old)).toMatch(
    /starting pre-vote: (?:connection closed, )?last leader contact \d+ ms ago/u,
  );
  expect(reasons(next, 'election', voter)).toContain('\nvote granted by the peer');
  expect(reasons(voter, 'election', next)).toMatch(/^pre-vote granted\n(?:.*\n)*vote granted$/mu);
});

/** The texts that a node has logged about a subject and another node. */
function reasons({ log }: LocalNode, about: string, { id: peer }: LocalNode): string {
  const facts = `"about":"${about}"`;
  const lines = log.filter((line) => line.includes(facts) && line.includes(`"peer":"${peer}"`));
  return lines.map((line) => /"msg":"(.*)"\}$/u.exec(line)?.[1]).join('\n');
}

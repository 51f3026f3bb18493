import { expect, test } from 'vitest';

import { hasOtherVoters } from '../../../src/storage/directory/data-loss.ts';
import { type IdentityRecord, newIdentity } from '../../../src/storage/directory/identity.ts';
import { memberId } from '../../../src/wire/names/member-id.ts';
import { survivorDirectory } from '../restore/inspection/survivor.ts';
import { openDirectory } from './fixtures.ts';

const LONE = '1'.repeat(32);
const OTHER = '2'.repeat(32);

/** A node of the cluster that n1 formed alone, after n2 was admitted as a learner. */
function memberOfTwo(nodeId: string, incarnation: string): IdentityRecord {
  const genesis = {
    clusterId: 'c'.repeat(32),
    clusterName: 'test',
    voters: [{ id: 'n1', incarnation: LONE }],
  };
  const lists = { voters: [memberId('n1', LONE)], outgoing: [], learners: [memberId('n2', OTHER)] };
  const fresh = newIdentity(nodeId, () => Buffer.from(incarnation, 'hex'));
  return { ...fresh, genesis, membership: { index: 5, membership: lists } };
}

test('a learner can get lost data back from other nodes, but the only voter cannot', () => {
  expect(hasOtherVoters(memberOfTwo('n2', OTHER), true)).toBe(true);
  expect(hasOtherVoters(memberOfTwo('n1', LONE), true)).toBe(false);
});

test('a directory that yields to a recovered cluster asks for a place in the recovered cluster, not in its old cluster', async () => {
  const recoveredCluster = {
    clusterId: 'd'.repeat(32),
    clusterName: 'test',
    voters: [{ id: 'n2', incarnation: OTHER }],
  };
  const directory = await openDirectory(await survivorDirectory());
  await directory.yieldToRecoveredCluster(recoveredCluster, []);
  await directory.close();
  expect(directory.identity.replaces).toMatchObject({
    clusterId: recoveredCluster.clusterId,
    recoveredCluster,
  });
});

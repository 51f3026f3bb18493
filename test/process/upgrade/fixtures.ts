/** What the tests of all kinds of upgrade share. */
import { expect } from 'vitest';

import { FEATURE_LEVELS, releaseForFeatureLevel } from '../../../src/wire/versions.ts';
import {
  type Cluster,
  type LocalNode,
  NO_SPONTANEOUS_ELECTION,
  startCluster,
} from '../../support/cluster.ts';
import { linesOf } from '../../support/engine/command.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { type Checkout, runQuorate, THIS_BUILD } from '../../support/versions/earlier-builds.ts';
import { WORKLOAD_CLUSTER } from '../../support/versions/workload.ts';

/** The highest feature level of this version, as a node's status reports it. */
export const LEVEL = releaseForFeatureLevel(FEATURE_LEVELS.max);

/** Starts a cluster for `runWorkload`, which does not repeat a write that an election has interrupted. */
export async function startWorkloadCluster({ main }: Checkout): Promise<Cluster> {
  const { name, args } = WORKLOAD_CLUSTER;
  return await startCluster({ name, args: [...args, ...NO_SPONTANEOUS_ELECTION], main });
}

/** Starts the stopped node with an older build, which must exit with `FORMAT_UNSUPPORTED`. */
export async function expectToRefuse(node: LocalNode, { main }: Checkout): Promise<void> {
  const logged = node.log.length;
  node.use(main);
  node.launch();
  await waitFor(`${node.id} to exit`, () => !node.alive || undefined);
  node.use();
  expect((await node.exit).code).not.toBe(0);
  expect(node.log.slice(logged).join('\n')).toContain('FORMAT_UNSUPPORTED');
}

/** Checks that the archive is intact and has no gap. */
export async function expectOneRange(archive: string): Promise<void> {
  const verified = await runQuorate(THIS_BUILD, 'snapshot', 'verify', archive, '-o', 'json');
  expect(
    linesOf(verified).flatMap((line) => line.match(/"toRevision"/gu) ?? []),
    verified,
  ).toHaveLength(1);
}

/**
 * @module-tag long
 * @module-tag earlier-builds
 */
import { expect, test } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { expectToPrintComments, guidePrograms } from '../../support/guide-programs.ts';
import { installPackagesOf } from '../../support/installed-package.ts';
import { storeLibraries } from '../../support/store-libraries.ts';
import { untilLevel } from '../../support/versions/cluster-report.ts';
import { PREVIOUS_RELEASE, provideEarlierBuild } from '../../support/versions/earlier-builds.ts';
import { LEVEL } from './fixtures.ts';

test('the examples of the previous release, with its SDK, print the same on this version', {
  timeout: 600_000,
}, async ({ signal }) => {
  const { dir } = await provideEarlierBuild(PREVIOUS_RELEASE);
  await using installed = await installPackagesOf(dir);
  await installed.run('npm', ['install', '--prefer-offline', '--no-audit', '--no-fund', ...storeLibraries()]);
  await using cluster = await startCluster();
  await untilLevel(cluster.nodes, LEVEL);

  const programs = guidePrograms(dir).filter(({ needsCluster }) => needsCluster);
  expect(programs.map(({ file }) => file)).toContain('queues.mts');
  for (const program of programs) {
    await expectToPrintComments(program, { installed, url: cluster.endpoints, signal });
  }
});

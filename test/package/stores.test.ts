/**
 * examples/stores has dependencies of its own, so the type check and lint of the repository leave it out. This test installs
 * them beside the packed package.
 * @module-tag long
 */
import { cp } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { installPackage } from '../support/installed-package.ts';
import { record } from '../tidy/manifest.ts';
import { readText, ROOT } from '../tidy/repository.ts';

test('the stores for express-session, express-rate-limit and Keyv pass their tests and a type check', {
  timeout: 300_000,
}, async () => {
  await using installed = await installPackage();
  const { dependencies, devDependencies } = record(JSON.parse(readText('examples/stores/package.json')));
  const libraries = Object.entries({ ...record(dependencies), ...record(devDependencies) })
    .filter(([name]) => name !== 'quorate')
    .map(([name, version]) => `${name}@${String(version)}`);
  await installed.run('npm', ['install', '--prefer-offline', '--no-audit', '--ignore-scripts', ...libraries]);
  await cp(path.join(ROOT, 'examples/stores'), path.join(installed.dir, 'stores'), {
    recursive: true,
    filter: (file) => !/(?:node_modules|\.json)$/u.test(file),
  });

  const compilerOptions = {
    strict: true,
    checkJs: true,
    skipLibCheck: true,
    noEmit: true,
    module: 'nodenext',
    types: ['node'],
  };
  await installed.write('tsconfig.json', JSON.stringify({ compilerOptions, include: ['stores'] }));
  await installed.run(path.join(ROOT, 'node_modules/.bin/tsc'), ['-p', '.']);

  const report = record(
    JSON.parse(await installed.run('node_modules/.bin/vitest', ['run', '--reporter=json'])),
  );
  expect(report).toMatchObject({ success: true, numPendingTests: 0 });
  expect(report['numPassedTests']).toBeGreaterThanOrEqual(50);
});

/** Runs vitest in a project that has installed Quorate, as a user would. */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import type { JsonTestResults } from 'vitest/node';

import type { InstalledPackage } from './installed-package.ts';

/** Returns the report of `vitest run`. Rejects with its output if a test fails. */
export async function runVitest(
  installed: InstalledPackage,
  args: readonly string[] = [],
): Promise<JsonTestResults> {
  const report = path.join(installed.dir, 'vitest-report.json');
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile=${report}`];
  await installed.run('node', ['node_modules/vitest/vitest.mjs', 'run', ...args, ...reporters]);
  return JSON.parse(await readFile(report, 'utf8'));
}

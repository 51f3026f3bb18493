/** Runs examples that are written for `node:test` in each test runner, in a project that has installed Quorate. */
import type { InstalledPackage } from './installed-package.ts';
import { runVitest } from './installed-vitest.ts';

export const TEST_RUNNERS = ['node:test', 'vitest', 'jest'] as const;
export const JEST = 'jest@30.5.2';

const TIMEOUT = '--testTimeout=120000';

/**
 * Returns the number of passed tests. Rejects if one fails. With `node:test` and Jest, it returns only if the
 * process of the tests exits by itself.
 */
export async function passedTestsIn(
  runner: (typeof TEST_RUNNERS)[number],
  installed: InstalledPackage,
  examples: readonly string[],
): Promise<number> {
  const dir = `for-${runner.replace(':', '-')}`;
  const write = (suffix: string, edit: (code: string) => string): Promise<string[]> =>
    Promise.all(
      examples.map(async (code, index) => {
        await installed.write(`${dir}/${index}${suffix}`, edit(code));
        return `${dir}/${index}${suffix}`;
      }),
    );
  switch (runner) {
    case 'node:test': {
      const files = await write('.ts', (code) => code);
      const output = await installed.run('node', ['--test', '--test-reporter=tap', ...files]);
      return Number(/^# pass (\d+)$/mu.exec(output)?.[1]);
    }
    case 'vitest': {
      const files = await write('.test.ts', (code) => code.replace("'node:test'", "'vitest'"));
      return (await runVitest(installed, [...files, TIMEOUT])).numPassedTests;
    }
    case 'jest': {
      const files = await write('.test.js', (code) =>
        code
          .replace(/^.*'node:test';\n/mu, '')
          .replaceAll(/^import (.+) from (.+);$/gmu, 'const $1 = require($2);'),
      );
      // The project's package.json says that .js files are modules.
      await installed.write(`${dir}/package.json`, '{}');
      const output = await installed.run('node_modules/.bin/jest', [
        '--runInBand',
        '--json',
        TIMEOUT,
        ...files,
      ]);
      return JSON.parse(output).numPassedTests;
    }
  }
}

/**
 * One project for each tier (`vitest --project unit`). `scripts/test.ts` sets the variables below; without
 * them vitest runs the long tests too, and assumes that the machine lacks nothing.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { defineConfig } from 'vitest/config';

import { Reporter } from './test/support/suite/reporter.ts';
import { directoryOf, FIRST_GROUP_WITH_BUILD, TIERS, type Tier } from './test/support/suite/tiers.ts';

// Workers inherit the environment, and their `fetch` must reach local nodes without a proxy.
delete process.env['NODE_USE_ENV_PROXY'];

const SHORT = process.env['QUORATE_TESTS'] === 'short';
const LACKS = process.env['QUORATE_LACKS']?.split(',') ?? (process.platform === 'linux' ? [] : ['linux']);
const OUTCOMES_FILE = process.env['QUORATE_OUTCOMES'];

/**
 * These tiers start over a thousand processes and download nothing. If the machine sets NODE_EXTRA_CA_CERTS,
 * each process would parse that file, which takes 60 ms.
 */
const WITHOUT_EXTRA_CAS = ['cli', 'node', 'etcd', 'console', 'faults'];

/**
 * With V8's defaults, garbage collection takes an eighth of the time, and its threads compete with the other
 * workers.
 */
const LESS_GC = ['--max-semi-space-size=64', '--single-threaded-gc'];

/** Matches a file that needs a process of its own: it replaces modules or globals, or measures memory. */
const ISOLATED = /\bvi\.(?:mock|resetModules|stubGlobal|useFakeTimers)|expose-gc|memoryUsage|v8-tuning/u;
/** Matches a file that has only long tests. `npm test` does not load it, which saves a process. */
const ONLY_LONG = /@module-tag long\b/u;

function filesOf(tier: Tier, pattern: RegExp): string[] {
  return readdirSync(path.join(import.meta.dirname, directoryOf(tier)), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.test.ts'))
    .map((file) => `${directoryOf(tier)}/${file}`)
    .filter((file) => pattern.test(readFileSync(path.join(import.meta.dirname, file), 'utf8')));
}

function isWanted({ name, campaign }: Tier): boolean {
  return campaign !== true || process.argv.slice(2).some((argument) => argument.includes(name));
}

/** Returns the project of a tier. A shared tier has a second project, for its isolated files. */
function projectsOf(tier: Tier) {
  const { name, needs = [] } = tier;
  const nested = TIERS.map(directoryOf)
    .filter((dir) => dir.startsWith(`${directoryOf(tier)}/`))
    .map((dir) => `${dir}/**`);
  const joined = SHORT ? tier.shortGroup : undefined;
  const test = {
    name,
    include: [`${directoryOf(tier)}/**/*.test.ts`],
    exclude: [...nested, ...(SHORT ? filesOf(tier, ONLY_LONG) : [])],
    tags: [
      { name: 'long', ...skipIf(SHORT) },
      ...needs.map((need) => ({ name: need, ...skipIf(LACKS.includes(need)) })),
    ],
    testTimeout: tier.timeoutMs,
    hookTimeout: tier.timeoutMs,
    fileParallelism: tier.parallel || joined !== undefined,
    // Of the tests that say so: each keeps a core busy.
    maxConcurrency: 2,
    sequence: { groupOrder: joined ?? tier.group },
    env: WITHOUT_EXTRA_CAS.includes(name) ? { NODE_EXTRA_CA_CERTS: '' } : {},
    globalSetup: tier.group < FIRST_GROUP_WITH_BUILD ? [] : './test/support/suite/build-setup.ts',
  };
  if (tier.shared === undefined) return [{ test }];
  const isolated = filesOf(tier, ISOLATED);
  const seeded = { ...test, setupFiles: './test/support/seed-fast-check.ts' };
  const shared = { isolate: false, restoreMocks: true, unstubEnvs: true, execArgv: LESS_GC };
  return [
    { test: { ...seeded, ...shared, exclude: [...test.exclude, ...isolated] } },
    { test: { ...seeded, name: `${name}-isolated`, include: isolated } },
  ];
}

/** Never returns `skip: false`, which would override the `skip` of a test's other tags. */
function skipIf(condition: boolean) {
  return condition ? { skip: true } : {};
}

// Vitest ignores a path that matches nothing if another one matches.
const missing = process.argv.find(
  (argument) => /^(?:\.\/)?test\/[^*]*\.ts$/u.test(argument) && !existsSync(argument),
);
if (missing !== undefined) throw new Error(`test file not found: ${missing}`);

export default defineConfig({
  test: {
    pool: 'forks',
    // A worker often waits for timers, disks and processes. A third one uses that time, where no times are
    // judged.
    maxWorkers: SHORT ? 3 : 2,
    // As in tsconfig.json. The clients of test/support/harness then throw the same error classes that tests
    // import.
    alias: { 'quorate-kv': path.join(import.meta.dirname, 'src/client/index.ts') },
    // `vitest --watch` still watches. Without this, so would `npm run test:unit` on a terminal.
    watch: false,
    coverage: { provider: 'v8', include: ['src/**/*.{ts,tsx}'], reporter: ['json-summary', 'html'] },
    ...(OUTCOMES_FILE === undefined
      ? {}
      : { reporters: [new Reporter({ outcomesFile: OUTCOMES_FILE, short: SHORT })] }),
    projects: TIERS.filter(isWanted).flatMap(projectsOf),
  },
});

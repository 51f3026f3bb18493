import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { defineConfig } from 'vitest/config';
import { plainExports } from './test/support/plain-exports.ts';

/**
 * One project per tier (`vitest --project unit`). A tier says how long one of its tests may take and whether its
 * files may run beside each other; groups run one after the other, so that real processes have the machine to
 * themselves and a slow machine shows as slow, not as broken.
 */
const SECOND = 1_000;

interface Tier {
  readonly name: string;
  readonly timeoutMs: number;
  readonly group: number;
  readonly parallel: boolean;
  /** The files of the tier share processes, so modules are loaded and compiled once. See `ISOLATED` for exceptions. */
  readonly shared?: true;
  /** Once, before the first file. */
  readonly setup?: string;
}

/** Patience, where no promise is measured: beside thirty other processes, on two cores, unit tests took 13 s and tidy ones 30. */
const TIERS: readonly Tier[] = [
  { name: 'unit', timeoutMs: 30 * SECOND, group: 0, parallel: true, shared: true },
  { name: 'property', timeoutMs: 60 * SECOND, group: 0, parallel: true, shared: true },
  { name: 'tidy', timeoutMs: 60 * SECOND, group: 0, parallel: true },
  { name: 'browser', timeoutMs: 30 * SECOND, group: 0, parallel: true },
  { name: 'sim', timeoutMs: 900 * SECOND, group: 1, parallel: false, setup: './test/sim/global-setup.ts' },
  { name: 'package', timeoutMs: 90 * SECOND, group: 2, parallel: false },
  { name: 'cli', timeoutMs: 90 * SECOND, group: 3, parallel: true },
  { name: 'process', timeoutMs: 90 * SECOND, group: 3, parallel: true },
  { name: 'etcd', timeoutMs: 90 * SECOND, group: 3, parallel: true, setup: './test/etcd/global-setup.ts' },
  { name: 'compatibility', timeoutMs: 90 * SECOND, group: 3, parallel: true },
  { name: 'dashboard', timeoutMs: 90 * SECOND, group: 3, parallel: true },
  { name: 'faults', timeoutMs: 90 * SECOND, group: 4, parallel: false },
  { name: 'containers', timeoutMs: 90 * SECOND, group: 5, parallel: false },
  {
    name: 'deploy',
    timeoutMs: 120 * SECOND,
    group: 6,
    parallel: false,
    setup: './test/deploy/global-setup.ts',
  },
  { name: 'matrix', timeoutMs: 120 * SECOND, group: 5, parallel: false },
  { name: 'soak', timeoutMs: 120 * SECOND, group: 5, parallel: false },
  { name: 'programs', timeoutMs: 600 * SECOND, group: 4, parallel: false },
  { name: 'audit', timeoutMs: 600 * SECOND, group: 4, parallel: false },
];

/**
 * These run only when the command line names them: most take minutes and tell what they found, and `deploy` needs a
 * Docker Engine. Vitest cannot exclude several projects.
 */
const ASKED_FOR = ['matrix', 'soak', 'audit', 'deploy', 'programs'];

/**
 * These tiers start over a thousand processes and download nothing. If the machine sets NODE_EXTRA_CA_CERTS, each process
 * would parse that file, which takes 60 ms.
 */
const WITHOUT_EXTRA_CAS = ['cli', 'process', 'etcd', 'dashboard', 'faults'];

/** Files of the shared tiers that need a process of their own: they replace modules or globals, or measure memory. */
const ISOLATED = TIERS.filter(({ shared }) => shared)
  .flatMap(({ name }) => testFilesOf(name))
  .filter((file) =>
    /\bvi\.(?:mock|resetModules|spyOn|stub|useFakeTimers)|expose-gc|memoryUsage/u.test(
      readFileSync(path.join(import.meta.dirname, file), 'utf8'),
    ),
  );

const TAGS = ['long', 'linux', 'mount', 'docker', 'cc', 'power-cuts'].map((name) => ({ name }));

function testFilesOf(tier: string): readonly string[] {
  return readdirSync(path.join(import.meta.dirname, 'test', tier), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.test.ts'))
    .map((file) => `test/${tier}/${file}`);
}

function isWanted({ name }: Tier): boolean {
  return !ASKED_FOR.includes(name) || process.argv.slice(2).some((argument) => argument.includes(name));
}

/** Returns the project of a tier. A shared tier has a second project, for its files in `ISOLATED`. */
function projectsOf(tier: Tier) {
  const test = {
    name: tier.name,
    tags: TAGS,
    // As in tsconfig.json. The clients of scripts/harness then throw the same error classes that tests import.
    alias: { quorate: path.join(import.meta.dirname, 'src/client/index.ts') },
    include: [`test/${tier.name}/**/*.test.ts`],
    testTimeout: tier.timeoutMs,
    hookTimeout: tier.timeoutMs,
    fileParallelism: tier.parallel,
    // Of the tests that say so: each keeps a core busy.
    maxConcurrency: 2,
    sequence: { groupOrder: tier.group },
    env: WITHOUT_EXTRA_CAS.includes(tier.name) ? { NODE_EXTRA_CA_CERTS: '' } : {},
    ...(tier.setup === undefined ? {} : { globalSetup: tier.setup }),
  };
  if (tier.shared === undefined) return [{ test }];
  const isolated = ISOLATED.filter((file) => file.startsWith(`test/${tier.name}/`));
  return [
    { plugins: [plainExports], test: { ...test, isolate: false, exclude: isolated } },
    { test: { ...test, name: `${tier.name}-isolated`, include: isolated } },
  ];
}

export default defineConfig({
  test: {
    pool: 'forks',
    maxWorkers: 2,
    passWithNoTests: true,
    tags: TAGS,
    projects: TIERS.filter(isWanted).flatMap(projectsOf),
  },
});

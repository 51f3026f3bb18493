/** Each trimmer runs in a process of its own, whose `malloc` has the free memory that the test chooses. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const source = (file: string) => JSON.stringify(new URL(`../../../src/${file}`, import.meta.url).href);

/** Frees blocks between which others stay in use, so that glibc cannot release them by itself. */
const FREE_BLOCKS = `function freeBlocks(mib) {
  const { functions: { malloc, memset, free } } = withoutWarnings(() => process.getBuiltinModule('node:ffi').dlopen(null, {
    malloc: { arguments: ['uint64'], return: 'pointer' },
    memset: { arguments: ['pointer', 'int32', 'uint64'], return: 'pointer' },
    free: { arguments: ['pointer'] },
  }));
  const blocks = Array.from({ length: mib * 16 + 1 }, () => memset(malloc(65536n), 1, 65536n));
  blocks.filter((_, at) => at % 64 !== 0).forEach((block) => free(block));
}`;

/** Runs `steps`, and returns what the `trimIfIdle` after them has done. The event loop counts as idle. */
async function trimAfter(steps: string, flags: readonly string[] = []) {
  const program = `
    import { MallocTrimmer } from ${source('cli/commands/start/malloc-trimmer.ts')};
    import { withoutWarnings } from ${source('cli/commands/start/without-warnings.ts')};
    import { readProcessStats } from ${source('server/metrics/process-stats.ts')};
    ${FREE_BLOCKS}
    let utilization = 0;
    performance.eventLoopUtilization = () => ({ active: 0, utilization });
    const trimmer = new MallocTrimmer();
    ${steps};
    const before = readProcessStats();
    trimmer.trimIfIdle();
    const after = readProcessStats();
    console.log(JSON.stringify({
      hasReleased: before.residentBytes - after.residentBytes > 48 * 2 ** 20,
      isCounted: after.mallocTrimSeconds > before.mallocTrimSeconds,
    }));`;
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [
    ...flags,
    '--input-type=module',
    '--eval',
    program,
  ]);
  return { ...JSON.parse(stdout), stderr };
}

const NO_TRIM = { hasReleased: false, isCounted: false, stderr: '' };
const GLIBC = { tags: ['linux'] };

test('an idle node releases free memory, counts the pause, and prints no warning', GLIBC, async () => {
  expect(await trimAfter('freeBlocks(64)')).toEqual({ hasReleased: true, isCounted: true, stderr: '' });
});

test.for([
  ['the node is busy', 'freeBlocks(64); utilization = 0.2'],
  ['too much memory may be free', 'freeBlocks(300)'],
  [
    'the previous one was slow',
    'process.threadCpuUsage = () => ({ user: 1_000, system: 100_000 }); trimmer.trimIfIdle(); freeBlocks(64)',
  ],
] as const)('there is no pause if %s', GLIBC, async ([, steps]) => {
  expect(await trimAfter(steps)).toEqual(NO_TRIM);
});

test.each(['--no-experimental-ffi', '--permission --allow-fs-read=*'])(
  'nothing happens with %s',
  async (flags) => {
    expect(await trimAfter('', flags.split(' '))).toEqual(NO_TRIM);
  },
);

/**
 * The test commands: `npm test`, `npm run test:full`, and `npm run test:full -- TIER`.
 *
 * A failed step does not prevent later steps, unless they need the build. The last line is exactly
 * `N passed, N failed`, with `, N skipped` if any were skipped. The exit code is 1 if something failed, and 2
 * for wrong arguments.
 */
import { spawn, spawnSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';

import type { Env } from '../test/support/engine/command.ts';
import { withEngine } from '../test/support/engine/engine.ts';
import { EngineMissing } from '../test/support/engine/missing.ts';
import { ENGINE_PROGRAMS, FAULT_TOOLS, provide } from '../test/support/engine/system-packages.ts';
import {
  CAPABILITIES,
  type CapabilityName,
  type Lacks,
  missingReason,
} from '../test/support/suite/capabilities.ts';
import { type Outcome, summarize } from '../test/support/suite/summary.ts';
import { TIERS, type Tier } from '../test/support/suite/tiers.ts';

interface Options {
  readonly full: boolean;
  readonly strict: boolean;
  /** The tiers on the command line. Empty if all tiers run. */
  readonly named: readonly string[];
}

const ROOT = path.resolve(import.meta.dirname, '..');
const TESTED = TIERS.filter(({ campaign }) => campaign !== true);
const USAGE = `usage: npm test -- [--full] [--strict] [TIER...]

  --full     also the tests tagged "long", and all runs of the property tests (npm run test:full)
  --strict   fail tests that would be skipped because of a missing prerequisite
  TIER       only these tiers, without types, lint and format: ${TESTED.map(({ name }) => name).join(' ')}

QUORATE_SEED=NUMBER gives the property tests and the mutants other seeds. With --full it also adds
120 seeds of the simulator.
As root on Debian, this installs the packages that the tests need, and names them first.`;

process.exitCode = await main();
handBack();

/**
 * After root has run in the checkout of another user, that user must be able to replace the build and the
 * caches.
 */
function handBack() {
  const { uid, gid } = statSync(ROOT);
  if (process.getuid?.() !== 0 || uid === 0) return;
  const made = ['dist', 'node_modules/.vite', 'node_modules/.vite-temp'];
  spawnSync('chown', ['-R', '-h', `${uid}:${gid}`, ...made], { cwd: ROOT });
}

async function main() {
  const options = parseOptions();
  if (typeof options === 'number') return options;
  const startedAt = performance.now();
  const { outcomes, lacks } = await runAll(options);
  heading(`result after ${Math.round((performance.now() - startedAt) / 1_000)} s`);
  const { lines, green } = summarize({ outcomes, lacks, strict: options.strict });
  lines.forEach(print);
  return green ? 0 : 1;
}

/** Returns the exit code if there is nothing to run. */
function parseOptions(): Options | number {
  const flag = { type: 'boolean', default: false } as const;
  try {
    const { values, positionals } = parseArgs({
      options: { full: flag, strict: flag, help: flag },
      allowPositionals: true,
    });
    const unknown = positionals.find((each) => !TESTED.some(({ name }) => name === each));
    if (unknown !== undefined) throw new Error(`There is no tier '${unknown}'.`);
    if (!/^\d{1,15}$/u.test(process.env['QUORATE_SEED'] ?? '0')) {
      throw new Error(`QUORATE_SEED is '${process.env['QUORATE_SEED']}', which is not a whole number.`);
    }
    if (!values.help) return { full: values.full, strict: values.strict, named: positionals };
    print(USAGE);
    return 0;
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n\n${USAGE}\n`);
    return 2;
  }
}

async function runAll({ full, named }: Options): Promise<{ outcomes: readonly Outcome[]; lacks: Lacks }> {
  const tiers = TESTED.filter(({ name }) => named.length === 0 || named.includes(name));
  const wanted = [...new Set(tiers.flatMap(({ needs = [] }) => needs))].filter(
    (name) => full || CAPABILITIES[name].onlyFull !== true,
  );
  const programs = wanted.flatMap((name) =>
    name === 'docker' ? [...ENGINE_PROGRAMS, ...FAULT_TOOLS] : (CAPABILITIES[name].programs ?? []),
  );
  // apt and Docker mostly wait for the network and the disk, so the compiler and the linter run meanwhile.
  const building = step('build', ['run', 'build']);
  const checks = building.then(async ({ state }) =>
    state === 'passed' && named.length === 0 ? await checkSources() : [],
  );
  const [, built] = await Promise.all([provide(programs, print), building]);
  if (built.state === 'failed') return { outcomes: [built], lacks: {} };
  const { outcomes, lacks } = await withMachine(wanted, async (missing, env) => {
    await checks;
    printMachine(wanted, missing);
    const selection = { QUORATE_TESTS: full ? 'full' : 'short', QUORATE_LACKS: Object.keys(missing).join() };
    return await runTests(tiers, { ...env, ...selection });
  });
  return { outcomes: [built, ...(await checks), ...outcomes], lacks };
}

async function checkSources() {
  return [
    await step('types and lint', ['run', 'lint']),
    await step('format', ['exec', '--no', '--', 'biome', 'check', '.']),
  ];
}

/** Runs npm with `args`, and reports the result under `title`. */
async function step(title: string, args: readonly string[]) {
  heading(title);
  const outcome = outcomeOf(title, await execute('npm', ['--silent', ...args]));
  print(outcome.state === 'passed' ? 'ok' : 'FAILED');
  return outcome;
}

function printMachine(wanted: readonly CapabilityName[], lacks: Lacks) {
  heading(`this machine: ${process.platform} ${process.arch}, Node ${process.versions.node}`);
  for (const name of wanted) {
    print(`${lacks[name] === undefined ? 'yes' : 'NO '}  ${name.padEnd(10)}  ${CAPABILITIES[name].offers}`);
    if (lacks[name] !== undefined) print(`${' '.repeat(17)}${lacks[name]}`);
  }
}

/** Checks what the machine offers, and calls `use` while the Docker Engine runs, if there is one. */
async function withMachine(
  wanted: readonly CapabilityName[],
  use: (lacks: Lacks, env: Env) => Promise<readonly Outcome[]>,
) {
  const lacks: Partial<Record<CapabilityName, string>> = {};
  for (const name of wanted) {
    const lack = await missingReason(CAPABILITIES[name]);
    if (lack !== null) lacks[name] = lack;
  }
  const outcomes: Outcome[] = [];
  let used = false;
  const proceed = async (env: Env) => {
    used = true;
    outcomes.push(...(await use(lacks, env)));
  };
  try {
    if (wanted.includes('docker')) await withEngine(proceed);
  } catch (error) {
    if (error instanceof EngineMissing) {
      lacks.docker = error.message;
    } else {
      print(String(error));
      outcomes.push(outcomeOf('the Docker Engine, its images and their cleanup', 1));
      if (!used) lacks.docker = 'The engine failed; its error is printed above.';
    }
  }
  if (!used) await proceed({});
  return { outcomes, lacks };
}

async function runTests(tiers: readonly Tier[], env: Env): Promise<readonly Outcome[]> {
  heading('tests');
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-test-'));
  const file = path.join(dir, 'outcomes.json');
  const vitest = [path.join(ROOT, 'node_modules/vitest/vitest.mjs'), 'run'];
  // The pattern also matches the second project of a shared tier.
  const args = tiers.map(({ name }) => `--project=${name}*`);
  try {
    const code = await execute(process.execPath, [...vitest, ...args], { ...env, QUORATE_OUTCOMES: file });
    const outcomes: Outcome[] = JSON.parse(await readFile(file, 'utf8').catch(() => '[]'));
    // A file that cannot be loaded, or an unhandled rejection, fails the run without failing a test.
    const unexplained = code !== 0 && !outcomes.some(({ state }) => state === 'failed');
    if (unexplained) outcomes.push(outcomeOf('vitest reports an error outside of the tests', code));
    if (outcomes.length === 0) outcomes.push(outcomeOf('no test is selected; try --full', 1));
    return outcomes;
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

function outcomeOf(title: string, code: number): Outcome {
  return {
    file: 'step',
    title,
    state: code === 0 ? 'passed' : 'failed',
    tags: [],
    note: null,
    durationMs: 0,
  };
}

/** Runs a program, and returns its exit code. */
function execute(program: string, args: readonly string[], env: Env = {}): Promise<number> {
  return new Promise((resolve) => {
    const child = spawn(program, args, {
      cwd: ROOT,
      stdio: ['ignore', 'inherit', 'inherit'],
      env: { ...process.env, ...env },
    });
    child.once('error', (error) => {
      print(`${program}: ${error.message}`);
      resolve(127);
    });
    child.once('exit', (code) => resolve(code ?? 128));
  });
}

function heading(title: string) {
  print(`\n== ${title} `.padEnd(100, '='));
}

function print(line: string) {
  process.stdout.write(`${line}\n`);
}

/**
 * Applies a mutant and lets its detector look for it. `npm run test:mutation` and ../mutants.test.ts share
 * this code.
 */
import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { JsonTestResults } from 'vitest/node';

import { numberOf } from '../../support/number-of.ts';
import { ROOT } from '../../support/source-edits.ts';
import { editsOf, type Mutant } from '../mutants/mutant.ts';
import { type Job, SeedProcess, seedRange } from './run-seeds.ts';
import { copyWithEdits } from './source-copy.ts';

interface Found {
  readonly type: 'found';
  /** "simulator", or a test file. */
  readonly by: string;
  /** The violated invariant, or the title of the failed test. */
  readonly what: string;
  /** The seed that found the mutant, which was the last of `tries` seeds. */
  readonly seed: number;
  readonly tries: number;
}

/** `missed`: the detector did not find the mutant. `skipped`: the mutant has no detector. */
export type Result = Found | { readonly type: 'missed' | 'skipped'; readonly why: string };

/**
 * The most seeds that the simulator gets for one mutant. A change to the code gives each seed another
 * history, so each run is a new draw. If one seed finds a mutant with the chance p, all of them miss it with
 * (1 - p)^200. The simulator is the detector only of mutants that it has found within six seeds, so p is
 * usually above 0.2. Even at p = 0.05 a run misses with 3.5e-5, and one of 80 such runs misses in 0.3 % of
 * the runs. A run ends at the first violation, so only a miss uses the whole budget.
 */
const MAX_SIMULATOR_SEEDS = 200;
/** An edit is not type-checked. After a rename it may crash, which must not count as finding the mutant. */
const MISSING_NAME = /\bis not (?:a function|defined)\b/u;
/**
 * The most runs of a file of property tests, each with another seed for its hundreds of cases. If a run finds
 * the mutant with the chance 0.5, all of them miss it with 1e-6. Unit tests are deterministic and run once.
 */
const MAX_PROPERTY_SEEDS = 20;
const MINUTES = 0.5;
/** Most runs end before V8's best compiler has paid off. Maglev is cheaper. */
const BRIEF_RUN = ['--no-turbofan'];
/** A mutant can cause an endless loop, which the timeout of a test cannot interrupt. */
const MAX_TEST_FILE_MS = 300_000;
const VITEST = path.join(ROOT, 'node_modules', 'vitest', 'vitest.mjs');
const CONFIG = path.join(import.meta.dirname, 'vitest.config.ts');

export class MutationRunner {
  readonly #freshSeed =
    process.env['QUORATE_SEED'] === undefined ? null : numberOf('QUORATE_SEED', process.env['QUORATE_SEED']);
  /** Processes without a mutant that run no seed at the moment. */
  readonly #idle: SeedProcess[] = [];
  /** Many mutants are found by the same seed, which runs only once without a mutant. */
  readonly #controls = new Map<string, Promise<void>>();

  /**
   * Tries one seed after another, at most `budget`, until the mutant is found. Throws if a failure is not due
   * to the mutant.
   */
  async testMutant(mutant: Mutant, budget?: number): Promise<Result> {
    const { detector } = mutant;
    if ('nothing' in detector) return { type: 'skipped', why: detector.nothing };
    if ('test' in detector) {
      const runs = detector.test.startsWith('test/property/') ? (budget ?? MAX_PROPERTY_SEEDS) : 1;
      return await runTests(mutant, detector.test, seedRange(this.#freshSeed ?? 1, runs));
    }
    const seeds = seedRange(this.#freshSeed ?? detector.firstSeed ?? 1, budget ?? MAX_SIMULATOR_SEEDS);
    const jobs = seeds.map((seed) => ({ seed, minutes: MINUTES, ...detector.simulator }));
    await using copy = await copyWithEdits(editsOf(mutant));
    const runner = new SeedProcess(copy.root, BRIEF_RUN);
    try {
      return await this.#simulate(runner, jobs, detector.invariant);
    } finally {
      await runner.close();
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#idle.splice(0).map((runner) => runner.close()));
  }

  async #simulate(runner: SeedProcess, jobs: readonly Job[], invariant?: string): Promise<Result> {
    for (const [index, job] of jobs.entries()) {
      const outcome = await runner.run(job);
      if (outcome.type === 'held') continue;
      if (outcome.type === 'stuck') {
        return { type: 'missed', why: `seed ${job.seed} did not end: ${outcome.why}` };
      }
      if (MISSING_NAME.test(outcome.message)) return staleEdit(outcome.message);
      if (invariant !== undefined && outcome.signature !== invariant) continue;
      const key = JSON.stringify(job);
      if (!this.#controls.has(key)) this.#controls.set(key, this.#passWithoutMutant(job));
      await this.#controls.get(key);
      return { type: 'found', by: 'simulator', what: outcome.signature, seed: job.seed, tries: index + 1 };
    }
    const missed = invariant === undefined ? 'violate no invariant' : `do not violate "${invariant}"`;
    return { type: 'missed', why: `${jobs.length} seeds from ${jobs[0]?.seed} on ${missed}` };
  }

  async #passWithoutMutant(job: Job): Promise<void> {
    const runner = this.#idle.pop() ?? new SeedProcess();
    const outcome = await runner.run(job);
    if (outcome.type !== 'held') {
      await runner.close();
      const why = outcome.type === 'broken' ? outcome.message : outcome.why;
      throw new Error(
        `${JSON.stringify(job)} also fails without the mutant, so the product has a bug:\n${why}`,
      );
    }
    this.#idle.push(runner);
  }
}

function staleEdit(message: string): Result {
  return { type: 'missed', why: `its edit uses a name that no longer exists: ${message.split('\n')[0]}` };
}

/** The file's own tier runs the first seed without the mutant. A later seed is run without it here. */
async function runTests(mutant: Mutant, file: string, seeds: readonly number[]): Promise<Result> {
  for (const [index, seed] of seeds.entries()) {
    const { success, testResults } = await reportOf(mutant, file, seed);
    if (success) continue;
    const failed = testResults
      .flatMap((each) => each.assertionResults)
      .find(({ status }) => status === 'failed');
    if (failed === undefined) {
      const messages = testResults.map(({ message }) => message).join('\n');
      throw new Error(`${file} fails with ${mutant.name}, but none of its tests does:\n${messages}`);
    }
    // Vitest reports a timeout with this placeholder in its stack.
    if (
      failed.failureMessages?.some((message) => /STACK_TRACE_ERROR|Test timed out/u.test(message)) === true
    ) {
      return { type: 'missed', why: `"${failed.fullName}" timed out, which a slow machine can also cause` };
    }
    const crash = failed.failureMessages?.find((message) => MISSING_NAME.test(message));
    if (crash !== undefined) return staleEdit(crash);
    if (index > 0 && !(await reportOf(null, file, seed)).success) {
      throw new Error(`${file} also fails without ${mutant.name}, with QUORATE_SEED=${seed}`);
    }
    return { type: 'found', by: file, what: failed.fullName, seed, tries: index + 1 };
  }
  return { type: 'missed', why: `${file} passes` };
}

async function reportOf(mutant: Mutant | null, file: string, seed: number): Promise<JsonTestResults> {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-mutant-'));
  const report = path.join(dir, 'report.json');
  const args = [VITEST, 'run', `--config=${CONFIG}`, '--reporter=json', `--outputFile=${report}`, file];
  const env = { ...process.env, QUORATE_MUTANT: mutant?.name ?? '', QUORATE_SEED: `${seed}` };
  try {
    const cause = await new Promise<Error | null>((resolve) => {
      execFile(process.execPath, args, { cwd: ROOT, env, timeout: MAX_TEST_FILE_MS }, resolve);
    });
    const text = await readFile(report, 'utf8').catch(() => {
      throw new Error(`vitest wrote no report for ${file} with ${mutant?.name ?? 'no mutant'}`, { cause });
    });
    return JSON.parse(text);
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

/** Returns one line about the result for the mutant `name`. */
export function lineOf(name: string, result: Result): string {
  if (result.type !== 'found') {
    return `${name}: ${result.type === 'missed' ? 'MISSED' : 'no detector'}: ${result.why}`;
  }
  const seed = result.by.startsWith('test/unit/') ? '' : `, seed ${result.seed} (try ${result.tries})`;
  return `${name}: ${result.by}${seed}: ${result.what}`;
}

/** Returns how many of `count` mutants were found, and by what. */
export function summaryOf(results: readonly Result[], count: number): string {
  const found = results.filter((result) => result.type === 'found');
  const simulated = found.filter(({ by }) => by === 'simulator').length;
  const skipped = results.filter(({ type }) => type === 'skipped').length;
  return [
    `${found.length} of ${count} mutants found: ${simulated} by the simulator, ${found.length - simulated} by tests.`,
    `${count - found.length - skipped} missed, ${skipped} without a detector.`,
  ].join(' ');
}

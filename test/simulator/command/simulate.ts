/**
 * `npm run sim`: runs one seed after another, until the seed count or the time limit is reached or the user
 * interrupts.
 */
import { randomInt } from 'node:crypto';

import { messageOf } from '../../../src/base/thrown.ts';
import { createOutput } from '../../../src/cli/arguments/client-flags.ts';
import { EXIT, type ExitCode } from '../../../src/cli/terminal/exit-codes.ts';
import type { Io } from '../../../src/cli/terminal/io.ts';
import type { Output } from '../../../src/cli/terminal/output.ts';
import { StopSignals } from '../../../src/cli/terminal/stop-signals.ts';
import { invalidArgumentError } from '../../../src/wire/errors.ts';
import type { PlanOptions, RunPlan } from '../index.ts';
import { generatePlan, RunTotals, runPlan, withFaults } from '../index.ts';
import { CpuProfile } from './cpu-profile.ts';
import { parseFaultKinds } from './fault-names.ts';
import type { SimFlags } from './flags.ts';
import { ProgressPrinter } from './progress.ts';
import { formatSummary, toSummaryJson } from './summary.ts';
import { formatViolation, minimizeFailure, replayCommand, toViolationJson } from './violation-report.ts';

const DEFAULT_SEEDS = 10;
const DEFAULT_MINUTES = 2;
/** The command stops after this many failed seeds, because further failures rarely show anything new. */
const MAX_VIOLATIONS = 5;

export async function simulate(flags: SimFlags, io: Io): Promise<ExitCode> {
  const campaign = new SeedRunner(flags, io);
  return await campaign.run();
}

class SeedRunner {
  readonly #flags: SimFlags;
  readonly #io: Io;
  readonly #out: Output;
  readonly #options: PlanOptions;
  readonly #firstSeed: number;
  readonly #total: number | null;
  readonly #progress: ProgressPrinter;
  readonly #tally = new RunTotals();
  #seeds = 0;
  #failedSeeds = 0;
  #isStopping = false;

  constructor(flags: SimFlags, io: Io) {
    this.#flags = flags;
    this.#io = io;
    this.#out = createOutput(io, flags.output);
    this.#options = toPlanOptions(flags);
    // The default seed is random. It has at most nine digits, so that it is easy to copy and share.
    this.#firstSeed = flags.seed ?? randomInt(1_000_000_000);
    this.#total = seedCount(flags);
    this.#progress = new ProgressPrinter(io.stderr);
  }

  async run(): Promise<ExitCode> {
    using stopping = new StopSignals();
    void this.#stopOnSignal(stopping);
    const profile = this.#flags.profile === true ? new CpuProfile() : null;
    await profile?.start();
    let cpuMs = 0;
    for (let index = 1; this.#canStartSeed(index); index += 1) {
      const seed = (this.#firstSeed + index - 1) >>> 0;
      this.#progress.printSeedStart(seed, index, {
        total: this.#total,
        tally: this.#tally,
        violations: this.#failedSeeds,
      });
      cpuMs += await this.#runSeed(seed);
    }
    this.#progress.clear();
    await this.#printSummary(cpuMs, profile);
    if (this.#failedSeeds > 0) return EXIT.failed;
    return this.#isStopping ? EXIT.interrupted : EXIT.ok;
  }

  /** Waits for a stop signal, and then keeps new seeds from starting. The running seed still finishes. */
  async #stopOnSignal(stopping: StopSignals): Promise<void> {
    const signal = await stopping.received;
    this.#isStopping = true;
    if (signal === 'SIGINT') {
      this.#progress.printNotice('stopping after this seed; press Ctrl-C again to stop immediately');
    }
  }

  #canStartSeed(index: number): boolean {
    if (this.#isStopping) return false;
    if (this.#failedSeeds >= (this.#flags.failFast === true ? 1 : MAX_VIOLATIONS)) return false;
    if (this.#flags.until !== undefined && this.#progress.elapsedMs >= this.#flags.until) return false;
    return this.#total === null || index <= this.#total;
  }

  /**
   * Runs one seed, reports a violation if there is one, and returns the CPU time of the run in milliseconds.
   */
  async #runSeed(seed: number): Promise<number> {
    const whole = generatePlan(seed, this.#options);
    const faultIndexes = selectFaultIndexes(whole, this.#flags);
    const plan = withFaults(whole, faultIndexes);
    this.#seeds += 1;
    const before = process.cpuUsage();
    const used = (): number => {
      const { user, system } = process.cpuUsage(before);
      return (user + system) / 1_000;
    };
    try {
      await this.#runPlan(plan);
      return used();
    } catch (error) {
      const cpuMs = used();
      await this.#reportViolation(whole, faultIndexes, error);
      return cpuMs;
    }
  }

  async #runPlan(plan: RunPlan): Promise<void> {
    const { stderr } = this.#io;
    const hooks =
      this.#flags.trace === true ? { note: (line: string) => void stderr.write(`${line}\n`) } : {};
    const result = await runPlan(plan, hooks);
    if (this.#flags.twice === true) {
      const { hash } = await runPlan(plan);
      if (hash !== result.hash) {
        throw new Error(`nondeterministic run: the same seed produced hashes ${result.hash} and ${hash}`);
      }
    }
    this.#tally.add(result);
    if (this.#out.format === 'json') await this.#printJsonLine({ type: 'seed', ...result });
  }

  async #reportViolation(plan: RunPlan, faultIndexes: readonly number[], error: unknown): Promise<void> {
    this.#failedSeeds += 1;
    const [what] = messageOf(error).split('\n', 1);
    this.#progress.printNotice(`seed ${plan.seed} failed: ${what}`);
    this.#progress.printNotice(
      `minimizing the fault set; full run: ${replayCommand(plan.seed, null, this.#flags)}`,
    );
    const report = await minimizeFailure(plan, faultIndexes, error, this.#flags, {
      isStopped: () => this.#isStopping,
      onProgress: (line) => this.#progress.printNotice(`  ${line}`),
    });
    if (this.#out.format === 'json') return await this.#printJsonLine(toViolationJson(report));
    await this.#out.writeText(formatViolation(report));
  }

  async #printSummary(cpuMs: number, profile: CpuProfile | null): Promise<void> {
    const summary = {
      firstSeed: this.#firstSeed,
      seeds: this.#seeds,
      failed: this.#failedSeeds,
      tally: this.#tally,
      cpuMs,
      elapsedMs: this.#progress.elapsedMs,
      cpuShares: profile === null ? null : await profile.stop(),
    };
    if (this.#out.format === 'json') return await this.#printJsonLine(toSummaryJson(summary));
    await this.#out.writeText(formatSummary(summary));
  }

  async #printJsonLine(json: unknown): Promise<void> {
    await this.#out.writeText(`${JSON.stringify(json)}\n`);
  }
}

function toPlanOptions(flags: SimFlags): PlanOptions {
  const {
    nodes,
    load,
    snapshots,
    watches,
    locks,
    extras,
    reads,
    protocols,
    minutes = DEFAULT_MINUTES,
    faults,
  } = flags;
  return {
    durationMs: minutes * 60_000,
    ...(nodes === undefined ? {} : { size: nodes }),
    ...(load === undefined ? {} : { load }),
    ...(snapshots === undefined ? {} : { snapshots }),
    ...(reads === undefined ? {} : { reads }),
    ...(watches === undefined ? {} : { watches }),
    ...(locks === undefined ? {} : { locks }),
    ...(extras === undefined ? {} : { extras }),
    ...(protocols === undefined ? {} : { protocols }),
    ...(flags.expiry === undefined ? {} : { expiry: flags.expiry }),
    ...(faults === undefined ? {} : { kinds: parseFaultKinds(faults) }),
  };
}

/** Returns how many seeds to run; null if only `--until` limits their number. */
function seedCount({ seed, seeds, only, until }: SimFlags): number | null {
  if (only !== undefined && (seed === undefined || (seeds ?? 1) !== 1)) {
    throw invalidArgumentError('--only requires exactly one seed', 'pass --seed and omit --seeds');
  }
  if (seeds !== undefined) return seeds;
  if (until !== undefined && only === undefined) return null;
  return seed === undefined ? DEFAULT_SEEDS : 1;
}

function selectFaultIndexes(plan: RunPlan, { only }: SimFlags): readonly number[] {
  const all = plan.faults.map((_, index) => index);
  if (only === undefined) return all;
  const missing = only.find((index) => !all.includes(index));
  if (missing === undefined) return all.filter((index) => only.includes(index));
  const hint =
    all.length === 0 ? 'this seed injects no faults' : `its faults are numbered from 0 to ${all.length - 1}`;
  throw invalidArgumentError(`seed ${plan.seed} has no fault ${missing}`, hint);
}

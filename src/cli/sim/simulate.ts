/**
 * `quorate sim`: runs one seed after another, until the seed count or the time limit is reached or the user interrupts.
 */
import { randomInt } from 'node:crypto';
import { QuorateError } from '../../server/cli-exports.ts';
import { drawPlan, runPlan, Tally, withFaults } from '../../sim/index.ts';
import type { Plan, PlanOptions } from '../../sim/index.ts';
import { outputFor } from '../command/client-session.ts';
import { EXIT } from '../terminal/exit-codes.ts';
import type { ExitCode } from '../terminal/exit-codes.ts';
import type { Io } from '../terminal/io.ts';
import type { Output } from '../terminal/output.ts';
import { Stopping } from '../terminal/stopping.ts';
import { breachJson, breachText, investigate, replayCommand } from './breach-report.ts';
import { faultKinds } from './fault-names.ts';
import { CpuProfile } from './profile.ts';
import { Progress } from './progress.ts';
import { summaryJson, summaryText } from './summary.ts';
import type { SimFlags } from './flags.ts';

const SEEDS = 10;
const MINUTES = 2;
/** The command stops after this many failed seeds, because further failures rarely show anything new. */
const BREACHES_MAX = 5;

export async function simulate(flags: SimFlags, io: Io): Promise<ExitCode> {
  const campaign = new Campaign(flags, io);
  return await campaign.run();
}

class Campaign {
  readonly #flags: SimFlags;
  readonly #io: Io;
  readonly #out: Output;
  readonly #options: PlanOptions;
  readonly #firstSeed: number;
  readonly #total: number | null;
  readonly #progress: Progress;
  readonly #tally = new Tally();
  #seeds = 0;
  #broken = 0;
  #isStopping = false;

  constructor(flags: SimFlags, io: Io) {
    this.#flags = flags;
    this.#io = io;
    this.#out = outputFor(io, flags.output);
    this.#options = planOptions(flags);
    // The default seed is random. It has at most nine digits, so that it is easy to copy and share.
    this.#firstSeed = flags.seed ?? randomInt(1_000_000_000);
    this.#total = seedCount(flags);
    this.#progress = new Progress(io.stderr);
  }

  async run(): Promise<ExitCode> {
    using stopping = new Stopping();
    void this.#stopWhenAsked(stopping);
    const profile = this.#flags.profile === true ? new CpuProfile() : null;
    await profile?.start();
    let cpuMs = 0;
    for (let place = 1; this.#mayBegin(place); place += 1) {
      const seed = (this.#firstSeed + place - 1) >>> 0;
      this.#progress.begins(seed, place, { total: this.#total, tally: this.#tally, breaches: this.#broken });
      cpuMs += await this.#runSeed(seed);
    }
    this.#progress.clear();
    await this.#conclude(cpuMs, profile);
    if (this.#broken > 0) return EXIT.failed;
    return this.#isStopping ? EXIT.interrupted : EXIT.ok;
  }

  /** Waits for a stop signal, and then keeps new seeds from starting. The running seed still finishes. */
  async #stopWhenAsked(stopping: Stopping): Promise<void> {
    const signal = await stopping.asked;
    this.#isStopping = true;
    if (signal === 'SIGINT')
      this.#progress.say('stopping when this seed is done; Ctrl-C again stops at once');
  }

  #mayBegin(place: number): boolean {
    if (this.#isStopping) return false;
    if (this.#broken >= (this.#flags.failFast === true ? 1 : BREACHES_MAX)) return false;
    if (this.#flags.until !== undefined && this.#progress.elapsedMs >= this.#flags.until) return false;
    return this.#total === null || place <= this.#total;
  }

  /** Runs one seed, reports a violation if there is one, and returns the CPU time of the run in milliseconds. */
  async #runSeed(seed: number): Promise<number> {
    const whole = drawPlan(seed, this.#options);
    const places = placesOf(whole, this.#flags);
    const plan = withFaults(whole, places);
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
      await this.#tell(whole, places, error);
      return cpuMs;
    }
  }

  async #runPlan(plan: Plan): Promise<void> {
    const { stderr } = this.#io;
    const told = this.#flags.trace === true ? { note: (line: string) => void stderr.write(`${line}\n`) } : {};
    const result = await runPlan(plan, told);
    if (this.#flags.twice === true) {
      const { hash } = await runPlan(plan);
      if (hash !== result.hash)
        throw new Error(`runs of one seed must be identical: their hashes are ${result.hash} and ${hash}`);
    }
    this.#tally.add(result);
    if (this.#out.format === 'json') await this.#line({ type: 'seed', ...result });
  }

  async #tell(plan: Plan, places: readonly number[], error: unknown): Promise<void> {
    this.#broken += 1;
    const what = error instanceof Error ? error.message.split('\n', 1)[0] : String(error);
    this.#progress.say(`seed ${plan.seed} broke: ${what}`);
    this.#progress.say(
      `searching for the faults that cause it; full run: ${replayCommand(plan.seed, null, this.#flags)}`,
    );
    const breach = await investigate(plan, places, error, this.#flags, {
      isStopped: () => this.#isStopping,
      tell: (line) => this.#progress.say(`  ${line}`),
    });
    if (this.#out.format === 'json') return await this.#line(breachJson(breach));
    await this.#out.write(breachText(breach));
  }

  async #conclude(cpuMs: number, profile: CpuProfile | null): Promise<void> {
    const summary = {
      firstSeed: this.#firstSeed,
      seeds: this.#seeds,
      broken: this.#broken,
      tally: this.#tally,
      cpuMs,
      elapsedMs: this.#progress.elapsedMs,
      rooms: profile === null ? null : await profile.stop(),
    };
    if (this.#out.format === 'json') return await this.#line(summaryJson(summary));
    await this.#out.write(summaryText(summary));
  }

  async #line(json: unknown): Promise<void> {
    await this.#out.write(`${JSON.stringify(json)}\n`);
  }
}

function planOptions(flags: SimFlags): PlanOptions {
  const {
    nodes,
    load,
    snapshots,
    watches,
    locks,
    extras,
    reads,
    protocols,
    minutes = MINUTES,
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
    ...(faults === undefined ? {} : { kinds: faultKinds(faults) }),
  };
}

/** Returns how many seeds to run; null if only `--until` limits their number. */
function seedCount({ seed, seeds, only, until }: SimFlags): number | null {
  if (only !== undefined && (seed === undefined || (seeds ?? 1) !== 1)) {
    throw new QuorateError('INVALID_ARGUMENT', '--only requires exactly one seed', {
      details: { hint: 'pass --seed and omit --seeds' },
    });
  }
  if (seeds !== undefined) return seeds;
  if (until !== undefined && only === undefined) return null;
  return seed === undefined ? SEEDS : 1;
}

function placesOf(plan: Plan, { only }: SimFlags): readonly number[] {
  const all = plan.faults.map((_, place) => place);
  if (only === undefined) return all;
  const missing = only.find((place) => !all.includes(place));
  if (missing === undefined) return all.filter((place) => only.includes(place));
  throw new QuorateError('INVALID_ARGUMENT', `seed ${plan.seed} has no fault ${missing}`, {
    details: {
      hint: all.length === 0 ? 'it has none' : `its faults are numbered from 0 to ${all.length - 1}`,
    },
  });
}

/** Runs a workload under random faults, and reports the seed and the timeline if it fails. */
import { randomInt } from 'node:crypto';
import { inspect } from 'node:util';

import { RandomSource } from '../../base/seeded-random.ts';
import { systemClock } from '../../base/system-clock.ts';
import { messageOf } from '../../base/thrown.ts';
import { sleepUnlessAborted } from '../../base/wait.ts';
import { checkArgumentCount } from '../../input/extra-arguments.ts';
import { invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import { type AnyCluster, type Fault, linkFaults, nodeFaults, type Round, roundsOf } from './chaos-faults.ts';
import type { ChaosOptions, ChaosReport, TestLink } from './contract.ts';
import { checkDuration, isPlainObject } from './options.ts';

const OPTION_NAMES = ['seed', 'faults', 'maxFaultMs'];
const SEED_COUNT = 2 ** 32;
/** Often outlasts a short TTL and the grace period of one reconnect, and still allows a dozen faults per minute. */
const DEFAULT_MAX_FAULT_MS = 5_000;
/** The number of calls in an error's message. */
const SHOWN_CALLS = 12;
const EXAMPLE = 'for example chaos({ seed: 1 }, async () => { … })';

export class Chaos {
  readonly #cluster: AnyCluster;
  readonly #openLinks: () => readonly TestLink[];
  readonly #closed: AbortSignal;
  #isRunning = false;

  /** `closed` aborts when the cluster closes. */
  constructor(cluster: AnyCluster, openLinks: () => readonly TestLink[], closed: AbortSignal) {
    this.#cluster = cluster;
    this.#openLinks = openLinks;
    this.#closed = closed;
  }

  /** Takes the arguments of `TestCluster.chaos`. */
  async run(args: readonly unknown[]): Promise<ChaosReport> {
    checkArgumentCount(args, 2);
    const [options = {}, workload] = args.length === 1 ? [{}, ...args] : args;
    if (typeof workload !== 'function') {
      throw invalidArgumentError(`the workload is ${inspect(workload)}; allowed: a function`, EXAMPLE);
    }
    const { seed, rounds } = this.#plan(options);
    if (this.#isRunning) throw invalidArgumentError('chaos() is already running on this cluster');
    this.#isRunning = true;
    try {
      // The faults assume a healthy cluster. This also rejects if the cluster is closed.
      await this.#cluster.heal();
      return await this.#runWorkload(seed, rounds, async () => await workload());
    } finally {
      this.#isRunning = false;
    }
  }

  #plan(options: unknown): { readonly seed: number; readonly rounds: Iterable<Round> } {
    if (!isPlainObject(options)) {
      throw invalidArgumentError(`the options are ${inspect(options)}; allowed: an object`, EXAMPLE);
    }
    const unknown = Object.keys(options).find((name) => !OPTION_NAMES.includes(name));
    if (unknown !== undefined) {
      throw invalidArgumentError(
        `unknown option "${unknown}" for chaos; allowed: ${OPTION_NAMES.join(', ')}`,
      );
    }
    const { seed: givenSeed, faults, maxFaultMs = DEFAULT_MAX_FAULT_MS }: ChaosOptions = options;
    const seed = givenSeed === undefined ? randomInt(SEED_COUNT) : givenSeed;
    if (!Number.isInteger(seed) || seed < 0 || seed >= SEED_COUNT) {
      throw invalidArgumentError(`seed is ${inspect(seed)}; allowed: an integer from 0 to ${SEED_COUNT - 1}`);
    }
    if (faults !== undefined) this.#checkKinds(faults);
    const isWanted = ({ kind }: Fault): boolean => faults?.includes(kind) ?? true;
    const rounds = roundsOf(seed, checkDuration('maxFaultMs', maxFaultMs), {
      nodes: (random) => nodeFaults(this.#cluster, random).filter(isWanted),
      links: (random) => linkFaults(this.#openLinks(), random).filter(isWanted),
    });
    // A workload that hangs ends in the timeout of its test, whose error has no seed.
    if (givenSeed === undefined) process.stderr.write(`chaos runs with seed ${seed}\n`);
    return { seed, rounds };
  }

  /** A kind that is never injected would let a test pass without testing it. */
  #checkKinds(kinds: unknown): void {
    const random = new RandomSource(0).stream('kinds');
    const possible = [...nodeFaults(this.#cluster, random), ...linkFaults(this.#openLinks(), random)];
    const allowed = new Set<unknown>(possible.map(({ kind }) => kind));
    if (Array.isArray(kinds) && kinds.length > 0 && kinds.every((kind) => allowed.has(kind))) return;
    const links = this.#openLinks().length === 0 ? '. Faults of links need an earlier call of link()' : '';
    throw invalidArgumentError(
      `faults is ${inspect(kinds, { breakLength: Infinity, compact: true })}; allowed in this cluster: a list of ${[...allowed].join(', ')}${links}`,
    );
  }

  async #runWorkload(
    seed: number,
    rounds: Iterable<Round>,
    workload: () => Promise<unknown>,
  ): Promise<ChaosReport> {
    const startedAt = systemClock.now();
    const timeline: ChaosReport['timeline'][number][] = [];
    const record = (call: string): void => {
      timeline.push({ atMs: Math.round(systemClock.now() - startedAt), call });
    };
    const finished = new AbortController();
    // The workload cannot be stopped, so a failure of the cluster is reported when the workload has finished.
    const outcomes = await Promise.allSettled([
      this.#injectUntil(AbortSignal.any([finished.signal, this.#closed]), rounds, record),
      workload().finally(() => finished.abort()),
    ]);
    const failure = outcomes.find((outcome) => outcome.status === 'rejected');
    if (failure !== undefined) throw chaosError(failure.reason, { seed, timeline });
    // The last call is always `heal`.
    if (timeline.length > 1) return { seed, timeline };
    throw invalidArgumentError(
      'the workload of chaos finished before the first fault',
      'repeat its work for at least several seconds',
    );
  }

  async #injectUntil(
    stop: AbortSignal,
    rounds: Iterable<Round>,
    record: (call: string) => void,
  ): Promise<void> {
    for (const { healthyMs, faults, faultMs } of rounds) {
      if (!(await sleepUnlessAborted(systemClock, healthyMs, stop))) break;
      for (const { call, inject } of faults) {
        record(call);
        // The workload may have closed the link. If the cluster is closed, `heal` reports that.
        await inject().catch((error: unknown) => {
          if (!QuorateError.is(error) || error.code !== 'CLOSED') throw error;
        });
      }
      if (!(await sleepUnlessAborted(systemClock, faultMs, stop))) break;
      record('heal()');
      await this.#cluster.heal();
    }
    record('heal()');
    await this.#cluster.heal();
  }
}

/** Test runners print the message, and most of them the cause. A QuorateError would escape the line breaks. */
function chaosError(cause: unknown, report: ChaosReport): Error {
  const { seed, timeline } = report;
  const lines = timeline
    .slice(-SHOWN_CALLS)
    .map(({ atMs, call }) => `${String(atMs).padStart(8)} ms  ${call}`);
  if (timeline.length > SHOWN_CALLS) {
    lines.unshift(`  ${timeline.length - SHOWN_CALLS} earlier calls are in error.timeline`);
  }
  const error = new Error([`chaos with seed ${seed} failed: ${messageOf(cause)}`, ...lines].join('\n'), {
    cause,
  });
  // Not enumerable, or test runners would print the whole timeline.
  return Object.defineProperties(error, { seed: { value: seed }, timeline: { value: timeline } });
}

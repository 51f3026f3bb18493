/**
 * Reads one job from each line of standard input, runs its seed, and prints the outcome as a line of JSON.
 * Started by run-seeds.ts.
 */
import { createInterface } from 'node:readline';

import { FAULT_KINDS, type FaultKind, type PlanOptions, runSeed, type SeedVerdict } from '../index.ts';
import type { Job, Options, Outcome } from './run-seeds.ts';

for await (const line of createInterface({ input: process.stdin })) {
  const job: Job = JSON.parse(line);
  const before = process.cpuUsage();
  const verdict = await runSeed(job.seed, { plan: planOf(job) });
  const { user, system } = process.cpuUsage(before);
  process.stdout.write(`${JSON.stringify(outcomeOf(job.seed, verdict, (user + system) / 1_000))}\n`);
}

function planOf(options: Options): PlanOptions {
  const { minutes, size, load, snapshots, reads, watches, locks, extras, protocols, expiry, kinds } = options;
  return {
    durationMs: minutes * 60_000,
    ...(size === undefined ? {} : { size }),
    ...(load === undefined ? {} : { load }),
    ...(snapshots === undefined ? {} : { snapshots }),
    ...(reads === undefined ? {} : { reads }),
    ...(watches === undefined ? {} : { watches }),
    ...(locks === undefined ? {} : { locks }),
    ...(extras === undefined ? {} : { extras }),
    ...(protocols === undefined ? {} : { protocols }),
    ...(expiry === undefined ? {} : { expiry }),
    ...(kinds === undefined ? {} : { kinds: kinds.map(kindOf) }),
  };
}

function kindOf(name: string): FaultKind {
  const kind = FAULT_KINDS.find((each) => each.replaceAll(' ', '-') === name);
  if (kind === undefined) throw new Error(`there is no fault ${name}`);
  return kind;
}

function outcomeOf(seed: number, verdict: SeedVerdict, cpuMs: number): Outcome {
  switch (verdict.type) {
    case 'held':
      return { type: 'held', seed, result: verdict.result, cpuMs };
    case 'broken': {
      const { signature, error } = verdict;
      const message = Error.isError(error) ? (error.stack ?? error.message) : String(error);
      return { type: 'broken', seed, signature, message: message.slice(0, 2_000), cpuMs };
    }
    case 'not repeatable':
      return {
        type: 'broken',
        seed,
        signature: 'a seed always gives the same history',
        message: verdict.hashes.join(' and '),
        cpuMs,
      };
  }
}

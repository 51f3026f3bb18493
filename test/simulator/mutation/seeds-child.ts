/**
 * Runs seeds on the build whose `sim/index.js` is its argument. Reads one job in each line of standard input,
 * and prints each outcome as a line of JSON. Started by run-seeds.ts.
 */
import { createInterface } from 'node:readline';

import type { SeedVerdict } from '../index.ts';
import type { Job, Options } from './run-seeds.ts';

const { FAULT_KINDS, runSeed }: typeof import('../index.ts') = await import(process.argv[2] ?? '');

for await (const line of createInterface({ input: process.stdin })) {
  const job: Job = JSON.parse(line);
  const before = process.cpuUsage();
  const verdict = await runSeed(job.seed, { plan: planOf(job) });
  const { user, system } = process.cpuUsage(before);
  process.stdout.write(`${JSON.stringify({ ...told(job.seed, verdict), cpuMs: (user + system) / 1_000 })}\n`);
}

function planOf({
  minutes,
  size,
  load,
  snapshots,
  reads,
  watches,
  locks,
  extras,
  protocols,
  expiry,
  kinds,
}: Options) {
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

function kindOf(name: string) {
  const kind = FAULT_KINDS.find((each) => each.replaceAll(' ', '-') === name);
  if (kind === undefined) throw new Error(`there is no fault ${name}`);
  return kind;
}

function told(seed: number, verdict: SeedVerdict) {
  switch (verdict.type) {
    case 'held':
      return { type: 'held', seed, result: verdict.result };
    case 'broken': {
      const { signature, error } = verdict;
      const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
      return { type: 'broken', seed, signature, message: message.slice(0, 2_000) };
    }
    case 'not repeatable':
      return {
        type: 'broken',
        seed,
        signature: 'a seed always gives the same history',
        message: verdict.hashes.join(' and '),
      };
  }
}

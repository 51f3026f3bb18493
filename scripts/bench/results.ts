/** The results of one run of the benchmarks, as its JSON file stores them. */
import { writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';

import type { Figures } from './figure-names.ts';

interface About {
  readonly contender: string;
  readonly workload: string;
  readonly repeat: number;
  /** The date of the earlier run from which the sample was taken, if any. */
  readonly earlier?: string;
}

export type Sample = About & ({ readonly figures: Figures } | { readonly error: string });

export interface Run {
  readonly date: string;
  readonly machine: string;
  /** Describes the volumes and the network, if they are like a cloud's. Otherwise, the nodes share one disk. */
  readonly cloud?: string;
  /** The version of Node.js. */
  readonly node: string;
  /** The commit of this tree. */
  readonly commit: string;
  /** The description of each contender, with its version, by name. */
  contenders: Readonly<Record<string, string>>;
  /** The duration of each measurement window. */
  readonly seconds: number;
  /** The warm-up before each window. */
  readonly warmUpSeconds: number;
  /** The number of completed repeats. */
  repeats: number;
  /** The number of rounds of each throughput workload. */
  readonly rounds: number;
  readonly scale: number;
  readonly samples: Sample[];
}

export async function readRun(file: string): Promise<Run> {
  const saved: Run = JSON.parse(await readFile(file, 'utf8'));
  if (!Number.isInteger(saved.rounds)) {
    throw new Error(`${file} was measured with an earlier method; measure again`);
  }
  return saved;
}

/** Synchronous, so that the writes of contenders that run together do not overlap. */
export function writeRun(file: string, run: Run): void {
  writeFileSync(file, `${JSON.stringify(run, null, 1)}\n`);
}

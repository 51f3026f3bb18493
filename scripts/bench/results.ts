/** The results of one run of the benchmarks, as results.json stores them. */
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

/** The form of a row in the table of mutants. */
import type { Edit } from '../../support/source-edits.ts';
import type { Options } from '../mutation/run-seeds.ts';

export interface SimulatorDetector {
  /**
   * The options of each seed. By default, a seed runs half a simulated minute under full load, with every
   * kind of fault.
   */
  readonly simulator: Partial<Options>;
  /** If given, only a violation of this invariant counts, which shows that the invariant can fail. */
  readonly invariant?: string;
  /**
   * The seed at which the run begins, because it is likely to find the mutant. That only saves time: the
   * following seeds are tried too.
   */
  readonly firstSeed?: number;
}

interface TestDetector {
  /** A test file that runs the source in its own process, as the unit and property tests do. */
  readonly test: string;
}

interface NoDetector {
  /** The reason why the mutant has no detector. */
  readonly nothing: string;
}

/** What is expected to find a mutant. */
export type Detector = SimulatorDetector | TestDetector | NoDetector;

export interface SourceMutation extends Edit {
  readonly name: string;
  /** What the mutant does to a user. */
  readonly effect: string;
  /** Further edits, for a mutant that needs more than one. */
  readonly also?: readonly Edit[];
}

export interface Mutant extends SourceMutation {
  readonly detector: Detector;
}

export function editsOf({ file, find, replace, also = [] }: SourceMutation): readonly Edit[] {
  return [{ file, find, replace }, ...also];
}

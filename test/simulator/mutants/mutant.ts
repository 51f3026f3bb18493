/** The form of a row in the table of mutants. */
import type { Edit } from '../../support/source-edits.ts';
import type { Options } from '../mutation/run-seeds.ts';

export type SimulatorDetector = {
  readonly simulator: Partial<Options>;
  readonly invariant?: string;
  readonly firstSeed?: number;
};

/**
 * `effect` says what the mutant does to a user. `also` has further edits, for a mutant that needs more than
 * one.
 */
export type Detector = SimulatorDetector | { readonly test: string } | { readonly nothing: string };

export type SourceMutation = Edit & {
  readonly name: string;
  readonly effect: string;
  readonly also?: readonly Edit[];
};

export type Mutant = SourceMutation & { readonly detector: Detector };

export function editsOf({ file, find, replace, also = [] }: SourceMutation): readonly Edit[] {
  return [{ file, find, replace }, ...also];
}

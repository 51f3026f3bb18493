/**
 * The form of a row in the table of mutants.
 *
 * @typedef {import('../../support/source-edits.mjs').Edit} Edit
 * @typedef {import('../mutation/run-seeds.mjs').Options} Options
 *
 * What is expected to find a mutant. `simulator` has the options of a seed; by default it runs half a
 * simulated minute under full load, with every kind of fault. `test` is a file that runs the source in its
 * own process, as the unit and property tests do. `nothing` gives the reason why the mutant has no detector.
 * With `invariant`, only a violation of that invariant counts, which shows that the invariant can fail.
 * The run begins at `firstSeed`, which has once found the mutant. That only saves time: the following seeds
 * are tried too.
 * @typedef {{ readonly simulator: Partial<Options>, readonly invariant?: string, readonly firstSeed?: number
 *   }} SimulatorDetector
 * @typedef {SimulatorDetector | { readonly test: string } | { readonly nothing: string }} Detector
 *
 * `effect` says what the mutant does to a user. `also` has further edits, for a mutant that needs more than
 * one.
 * @typedef {Edit & { readonly name: string, readonly effect: string, readonly also?: readonly Edit[] }}
 *   SourceMutation
 * @typedef {SourceMutation & { readonly detector: Detector }} Mutant
 */

/** @param {SourceMutation} mistake @returns {readonly Edit[]} */
export function editsOf({ file, find, replace, also = [] }) {
  return [{ file, find, replace }, ...also];
}

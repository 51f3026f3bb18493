/** The number and the seeds of random test cases. Runs are repeatable unless `QUORATE_SEED` changes. */

/**
 * `QUORATE_SEED`, which the nightly job sets to a new number. Null if the usual seeds are wanted.
 *
 * The seeds are fixed by default, because a test that fails only sometimes gets rerun instead of
 * investigated.
 */
export const FRESH_SEED =
  process.env['QUORATE_SEED'] === undefined ? null : Number(process.env['QUORATE_SEED']);

/** True in `npm test`. */
const IS_SHORT = process.env['QUORATE_TESTS'] === 'short';

/** Returns the number of cases to try: `full` in `npm run test:full`, and a quarter of it in `npm test`. */
export function runs(full: number): number {
  return IS_SHORT ? Math.ceil(full / 4) : full;
}

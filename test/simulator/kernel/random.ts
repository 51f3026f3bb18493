/** The simulator's random numbers. The `chaos` of test clusters draws its faults from the same generator. */
export { RandomSource, type RandomStream } from '../../../src/base/seeded-random.ts';

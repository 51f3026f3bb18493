/** Gives the property tests of a hunt its seed, so that the same code gives the same result. */
import { expect } from 'vitest';

// Unit tests do not need fast-check, and loading it takes time.
if (expect.getState().testPath?.includes('/test/property/') === true) {
  const { configureGlobal } = await import('fast-check');
  // A hunt needs no minimal counterexample.
  configureGlobal({ seed: Number(process.env['QUORATE_SEED']), endOnFailure: true });
}

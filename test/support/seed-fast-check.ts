/** Runs before each file of the unit and property tests. Without a seed, fast-check would use the clock. */
import { configureGlobal } from 'fast-check';

import { FRESH_SEED } from './runs.ts';

configureGlobal({ seed: FRESH_SEED ?? 1 });

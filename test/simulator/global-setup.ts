/** Builds the current source once for all files of this project. */
import type { TestProject } from 'vitest/node';

import { Build } from '../support/edited-build.ts';

declare module 'vitest' {
  interface ProvidedContext {
    /** The path of `sim/index.js` in that build. */
    readonly baselineEntry: string;
  }
}

export async function setup(project: TestProject): Promise<() => Promise<void>> {
  const build = await Build.baseline();
  project.provide('baselineEntry', build.entry);
  return async () => await build.dispose();
}

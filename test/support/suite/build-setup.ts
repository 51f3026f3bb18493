/**
 * The global setup of the tiers that run `dist`. Vitest calls it only if a file of such a tier is selected.
 */
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import type { TestProject } from 'vitest/node';

const BUILD = path.join(import.meta.dirname, '../../../scripts/build/build.ts');

function build(): void {
  execFileSync(process.execPath, [BUILD], { stdio: 'inherit' });
}

export function setup(project: TestProject): void {
  build();
  project.onTestsRerun(build);
}

/** The TypeScript examples of docs/guide as programs. */
import { execFile } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';

import { connect } from '../../src/client/index.ts';
import { ROOT } from '../tidy/repository.ts';
import type { InstalledPackage } from './installed-package.ts';

/**
 * An example that starts its own nodes is a complete program. `embedding.test.ts` and test/containers run
 * those.
 */
const STARTS_NODES = /from 'quorate-kv\/(?:testing|server)'/u;

export interface GuideProgram {
  readonly file: string;
  readonly code: string;
  readonly needsCluster: boolean;
}

interface Surroundings {
  /** The project in which the program runs. */
  readonly installed: InstalledPackage;
  /** The endpoints of a cluster, all of whose keys may be deleted. */
  readonly url: string;
  readonly signal: AbortSignal;
}

/** Returns the programs in the guides of a checkout. The examples of a page usually form one program. */
export function guidePrograms(checkout = ROOT): GuideProgram[] {
  const pages = globSync('docs/guide/**/*.md', { cwd: checkout }).toSorted();
  return pages.flatMap((page): GuideProgram[] => {
    const name = path.basename(page, '.md');
    // frameworks.test.ts runs the servers of this page.
    if (name === 'frameworks') return [];
    const text = readFileSync(path.join(checkout, page), 'utf8');
    const blocks = [...text.matchAll(/```ts\n(.*?)```/gsu)].map(([, code = '']) => code);
    return blocks.every((code) => STARTS_NODES.test(code))
      ? blocks.map((code, index) => ({ file: `${name}-${index}.mts`, code, needsCluster: false }))
      : [{ file: `${name}.mts`, code: blocks.join('\n'), needsCluster: true }];
  });
}

/** Runs the program on an empty store, and compares its output with the comments of its `console.log` calls. */
export async function expectToPrintComments(
  { file, code }: GuideProgram,
  { installed, url, signal }: Surroundings,
): Promise<void> {
  await using db = await connect(url);
  await db.delete({ all: true, includeInternal: true });
  await installed.write(file, code.replaceAll(/quorate:\/\/[\d.:,]+/gu, url));
  const expected = [...code.matchAll(/console\.log\(.*; \/\/ (.+)$/gmu)].map(([, text = '']) => text);

  const running = promisify(execFile)('node', [file], {
    cwd: installed.dir,
    env: { ...process.env, QUORATE_ENDPOINTS: url },
    signal,
  });
  const runsUntilInterrupted = code.includes("'SIGINT'");
  let lineCount = 0;
  running.child.stdout?.on('data', (text: string) => {
    lineCount += text.split('\n').length - 1;
    if (runsUntilInterrupted && lineCount >= expected.length) running.child.kill('SIGINT');
  });
  const lines = (await running).stdout.split('\n').slice(0, -1);

  // Background workers print concurrently with the rest of the program.
  if (runsUntilInterrupted) expect(lines.toSorted(), file).toEqual(expected.toSorted());
  else expect(lines, file).toEqual(expected);
}

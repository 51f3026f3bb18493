import { spawn } from 'node:child_process';
import { once } from 'node:events';

import { findProgram } from '../../support/engine/system-packages.mjs';
import { Leftovers } from '../../support/harness/leftovers.mjs';

/** A program that runs until it is disposed of. */
export interface Program extends AsyncDisposable {
  /** What it has printed so far. */
  readonly said: () => string;
}

export function startProgram(name: string, args: readonly string[]): Program {
  const leftovers = new Leftovers();
  const child = spawn(findProgram(name) ?? name, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  leftovers.born(child.pid);
  const ended = once(child, 'close');
  let said = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (said += String(text)));
  return {
    said: () => said,
    [Symbol.asyncDispose]: async () => {
      child.kill('SIGTERM');
      await ended;
      leftovers.gone(child.pid);
      await leftovers.close();
    },
  };
}

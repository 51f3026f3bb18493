import { spawn } from 'node:child_process';
import { once } from 'node:events';

import { findProgram } from '../../support/engine/system-packages.ts';
import { Leftovers } from '../../support/harness/leftovers.ts';

/** A program that runs until it is disposed of. */
export interface Program extends AsyncDisposable {
  /** What it has printed so far. */
  readonly output: () => string;
}

export function startProgram(name: string, args: readonly string[]): Program {
  const leftovers = new Leftovers();
  const child = spawn(findProgram(name) ?? name, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  leftovers.addProcess(child.pid);
  const ended = once(child, 'close');
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += String(text)));
  return {
    output: () => output,
    [Symbol.asyncDispose]: async () => {
      child.kill('SIGTERM');
      await ended;
      leftovers.removeProcess(child.pid);
      await leftovers.close();
    },
  };
}

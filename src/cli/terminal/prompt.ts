/** Asks the user on the terminal. */
import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';

import { QuorateError } from '../../wire/errors.ts';
import type { Io } from './io.ts';
import { progressOf } from './progress.ts';

/** Returns the line that the user types. Rejects with ABORTED after Ctrl-C or Ctrl-D. */
export async function promptForLine(
  { stdin, stderr }: Io,
  question: string,
  { isSecret }: { readonly isSecret: boolean },
): Promise<string> {
  using _ = progressOf(stderr).pause();
  const silent = new Writable({ write: (_chunk, _encoding, done) => done() });
  const lines = createInterface({ input: stdin, output: silent, terminal: isSecret });
  stderr.write(question);
  const { done, value } = await lines[Symbol.asyncIterator]().next();
  lines.close();
  if (isSecret || done === true) stderr.write('\n');
  if (done === true) throw nothingChangedError();
  return value;
}

/** Rejects with ABORTED unless the user agrees. Without a terminal it asks nothing. */
export async function confirm(io: Io, question: string): Promise<void> {
  if (io.stdin.isTTY !== true) return;
  const answer = await promptForLine(io, `${question} [y/N] `, { isSecret: false });
  if (!/^y(?:es)?$/iu.test(answer)) throw nothingChangedError();
}

function nothingChangedError(): QuorateError {
  return new QuorateError('ABORTED', 'nothing was changed', { outcome: 'not-applied' });
}

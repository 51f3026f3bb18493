/** Runs a program as this process: its arguments, its standard streams and its exit. */
import path from 'node:path';
import type { Command } from 'commander';

import { MAX_TIMER_MS } from '../base/clock.ts';
import { errorWithHint } from '../wire/errors.ts';
import { maskSecrets } from './arguments/secrets.ts';
import { type AddCommands, runProgram } from './run-program.ts';
import { guardAgainstClosedTerminal } from './terminal/closed-terminal.ts';
import { EXIT } from './terminal/exit-codes.ts';
import { formatError } from './terminal/format-error.ts';
import { ignoreHangupWithoutTerminal } from './terminal/hangup.ts';
import { type Io, waitForFlush } from './terminal/io.ts';
import { watchNpmParent } from './terminal/npm-parent.ts';
import { markStdoutClosed, stdoutClosed } from './terminal/stop-signals.ts';

/**
 * How long to wait at exit for standard output to be read, as in `quorate scan | less`. This is the longest
 * delay that a timer accepts, so in practice there is no limit.
 */
const STDOUT_FLUSH_MS = MAX_TIMER_MS;
/**
 * How long to wait at exit for standard error to be read. It is short, since a supervisor may be waiting for
 * the exit.
 */
const STDERR_FLUSH_MS = 5_000;
/**
 * After the command has finished, the process is forced to exit within this time, even if a socket is still
 * closing.
 */
const LINGER_MS = 500;

export async function runProcess(addCommands: AddCommands): Promise<void> {
  const addAndHide: AddCommands = (program, context) => {
    addCommands(program, context);
    hideSecretsFromProcessList(program);
  };
  await runAsProcess((argv, io) => runProgram(addAndHide, argv, io));
}

/**
 * Overwrites the arguments that other users can read, if they have a secret. The title is a single string, so
 * it is left alone otherwise: the health check and `containerNodeAddress` parse the arguments of a node.
 */
function hideSecretsFromProcessList(program: Command): void {
  const [, script = '', ...words] = process.argv;
  const shown = maskSecrets(program, words).join(' ');
  // A title is cut off at the length of the original arguments, in which the script may be a relative path.
  if (shown !== words.join(' ')) process.title = `${process.argv0} ${path.basename(script)} ${shown}`;
}

/** Calls `run` with the arguments and streams of this process, and exits with the code that it returns. */
export async function runAsProcess(run: (argv: readonly string[], io: Io) => Promise<number>): Promise<void> {
  // If the event loop runs empty before the command has finished, the process must not report success.
  // The code is set only then, because Commander would take it for that of `help`.
  process.once('beforeExit', () => void (process.exitCode ??= EXIT.failed));
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    // The reader has closed the pipe (`quorate scan | head`) or the terminal. Stop printing, but do not treat
    // it as an error.
    if (error.code === 'EPIPE' || (error.code === 'EIO' && process.stdout.isTTY)) return markStdoutClosed();
    const failure = errorWithHint(
      'IO_FAILED',
      `failed to write to standard output: ${error.message}`,
      'the output could not be written; a write may still have been applied',
      { outcome: 'not-applied' },
    );
    process.stderr.write(formatError(failure, false));
    process.exit(EXIT.failed);
  });

  // Ignore failures to write standard error (closed pipe, full disk). The exit code still reports a failed
  // command.
  process.stderr.on('error', () => {});

  guardAgainstClosedTerminal();
  ignoreHangupWithoutTerminal();
  watchNpmParent();
  const code = await run(process.argv.slice(2), process);
  // If the command was interrupted because the reader closed standard output (`quorate scan | head`), exit
  // with 0.
  process.exitCode = code === EXIT.interrupted && stdoutClosed.aborted ? EXIT.ok : code;
  // The ready line of a node is no result: a node that has stopped must exit even if its output is not read.
  await waitForFlush(process.stdout, process.argv[2] === 'start' ? 0 : STDOUT_FLUSH_MS);
  await waitForFlush(process.stderr, STDERR_FLUSH_MS);
  setTimeout(() => process.exit(), LINGER_MS).unref();
}

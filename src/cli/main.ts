#!/usr/bin/env node
import { keepNextTickFast } from './fast-next-tick.ts';
import { outliveTerminal } from './terminal/closed-terminal.ts';
import { EXIT } from './terminal/exit-codes.ts';
import { describeFailure } from './terminal/failure.ts';
import { delivered } from './terminal/io.ts';
import { run } from './program.ts';
import { nobodyReads, stopPrinting } from './terminal/stopping.ts';
import { QuorateError } from '../server/cli-exports.ts';

/**
 * How long to wait at exit for standard output to be read, as in `quorate scan | less`. This is the longest delay that
 * a timer accepts, so in practice there is no limit.
 */
const RESULT_MS = 2 ** 31 - 1;
/**
 * How long to wait at exit for standard error to be read. It is short, since a supervisor may be waiting for the exit.
 */
const LAST_WORDS_MS = 5_000;
/**
 * After the command has finished, the process is forced to exit within this time, even if a socket is still closing.
 */
const LINGER_MS = 500;

keepNextTickFast();

process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  // The reader has closed the pipe (`quorate scan | head`) or the terminal. Stop printing, but do not treat it as an
  // error.
  if (error.code === 'EPIPE' || (error.code === 'EIO' && process.stdout.isTTY)) return stopPrinting();
  const failure = new QuorateError('IO_FAILED', `standard output cannot be written: ${error.message}`, {
    outcome: 'not-applied',
    details: { hint: 'only the output is lost: a write may have taken effect' },
  });
  process.stderr.write(describeFailure(failure, false));
  process.exit(EXIT.failed);
});

// Ignore failures to write standard error (closed pipe, full disk). The exit code still reports a failed command.
process.stderr.on('error', () => {});

outliveTerminal();
const code = await run(process.argv.slice(2), process);
// If the command was interrupted because the reader closed standard output (`quorate scan | head`), exit with 0.
process.exitCode = code === EXIT.interrupted && nobodyReads.aborted ? EXIT.ok : code;
// The ready line of a node is no result: a node that has stopped must exit even if its output is not read.
await delivered(process.stdout, process.argv[2] === 'start' ? 0 : RESULT_MS);
await delivered(process.stderr, LAST_WORDS_MS);
setTimeout(() => process.exit(), LINGER_MS).unref();

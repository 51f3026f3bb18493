/**
 * The log of a node or backup job, on standard error. A log that cannot be written never stops the process.
 */
import { write, writeSync } from 'node:fs';
import { Socket } from 'node:net';
import { Writable } from 'node:stream';
import { WriteStream as Terminal } from 'node:tty';
import { inspect } from 'node:util';
import type { Logger } from 'pino';

import { messageOf } from '../../../base/thrown.ts';
import { createLogger, type LogSettings } from '../../../server/host/json-logger.ts';
import { bufferedChunksOf, makeNonBlocking } from '../../../transport/node-internals/streams.ts';
import { unescaped } from '../../terminal/escaping-stream.ts';
import { EXIT, type ExitCode, exitCodeOf } from '../../terminal/exit-codes.ts';
import { logError, toQuorateError } from '../../terminal/format-error.ts';
import { ignoreHangupWithoutTerminal } from '../../terminal/hangup.ts';
import { type Io, waitForFlush } from '../../terminal/io.ts';
import { isJournal } from '../../terminal/journal.ts';

const RETRY_MS = 1_000;
/** How long an exiting process waits for its log to be written. */
const LOG_FLUSH_MS = 1_000;

/**
 * Runs a service, and logs its Node.js warnings and its fatal error or crash. On a terminal or with a silent
 * log, the error is thrown instead, to be printed like that of any command.
 */
export async function runWithLog(
  settings: LogSettings,
  io: Io,
  run: (log: Logger) => Promise<void>,
): Promise<ExitCode> {
  const stderr = unescaped(io.stderr);
  const stream = createLogStream({ stdout: io.stdout, stderr });
  const log = createLogger(settings, stream, isJournal(stderr, io.env));
  const logsFatalErrors = stderr.isTTY !== true && settings.logLevel !== 'silent';
  ignoreUserSignals(log);
  ignoreHangupWithoutTerminal(() =>
    log.info({ signal: 'SIGHUP' }, 'SIGHUP ignored: this process was started without a terminal'),
  );
  process.removeAllListeners('warning');
  process.on('warning', ({ name, message }) => log.warn({ warning: name }, message));
  if (logsFatalErrors) {
    process.on('uncaughtException', (thrown) => {
      log.error({ code: 'INTERNAL', stack: inspect(thrown) }, `crashed: ${messageOf(thrown)}`);
      process.exit(EXIT.failed);
    });
  }
  try {
    await run(log);
    return EXIT.ok;
  } catch (thrown) {
    if (!logsFatalErrors) throw thrown;
    const error = toQuorateError(thrown);
    logError(log, error);
    return exitCodeOf(error);
  } finally {
    // For standard error itself, run-process.ts waits.
    if (stream !== stderr) await waitForFlush(stream, LOG_FLUSH_MS);
  }
}

/**
 * Ignores the signals with which log rotation tells other servers to reopen their files. By default, SIGUSR2
 * terminates the process, and SIGUSR1 opens the debugger of Node.js to every user of the machine.
 */
function ignoreUserSignals(log: Logger): void {
  for (const signal of ['SIGUSR1', 'SIGUSR2'] as const) {
    process.on(signal, () => log.info({ signal }, `${signal} ignored`));
  }
}

/**
 * Returns the stream for the log, which never blocks the event loop. Node.js itself writes synchronously to
 * terminals and files, so a halted terminal (Ctrl-S) or a hanging disk would stop the node.
 */
export function createLogStream({ stdout, stderr }: Pick<Io, 'stdout' | 'stderr'>): Writable {
  for (const stream of [stdout, stderr]) {
    if (stream instanceof Terminal) makeNonBlocking(stream);
  }
  return stderr instanceof Socket ? stderr : createAsyncStderrStream();
}

/**
 * Writes to standard error in the thread pool. A write that fails, for example on a full disk, is retried.
 * Lines that still wait when the process exits, as after an uncaught exception, are written then, unless the
 * file hangs.
 */
function createAsyncStderrStream(): Writable {
  let begunAtMs = 0;
  const writeAll = (bytes: Buffer, done: () => void): void => {
    write(2, bytes, (error, written) => {
      if (error !== null) setTimeout(() => writeAll(bytes, done), RETRY_MS).unref();
      else if (written < bytes.length) writeAll(bytes.subarray(written), done);
      else done();
    });
  };
  const stream = new Writable({
    writev: (lines, done) => {
      begunAtMs = performance.now();
      writeAll(Buffer.concat(lines.map(({ chunk }) => chunk)), done);
    },
  });
  process.once('exit', () => {
    const waiting = bufferedChunksOf(stream);
    try {
      if (waiting.length > 0 && performance.now() - begunAtMs < RETRY_MS) {
        writeSync(2, Buffer.concat(waiting));
      }
    } catch {
      // The log is the only place where this failure could be reported.
    }
  });
  return stream;
}

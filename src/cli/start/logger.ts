/** The log of a node, on standard error. A log that cannot be written never stops the node. */
import { Socket } from 'node:net';
import type { Writable } from 'node:stream';
import { destination, pino, stdTimeFunctions } from 'pino';
import type { DestinationStream, Logger } from 'pino';
import type { NodeSettings } from '../../server/config/settings.ts';

/** Most bytes of log lines that are buffered while standard error cannot be written. Further lines are dropped. */
const UNWRITTEN_BYTES_MAX = 4 * 1024 * 1024;

/** Creates the logger. It writes each line at once if it can, so that the last line before a crash is not lost. */
export function loggerFor({ id, logLevel }: Pick<NodeSettings, 'id' | 'logLevel'>, stderr: Writable): Logger {
  const options = {
    level: logLevel,
    base: { node: id },
    timestamp: stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
  };
  const report = (dropped: number): void =>
    log.error({ dropped }, `${dropped} lines of this log were dropped, because its reader was too slow`);
  const log: Logger = pino(options, stderr instanceof Socket ? toReader(stderr, report) : toFile());
  return log;
}

/**
 * Writes to a pipe, socket or terminal. The destination of pino would block the event loop while a pipe is full, as
 * when journald hangs. `report` is called with the number of dropped lines when the reader has caught up.
 */
function toReader(stream: Writable, report: (dropped: number) => void): DestinationStream {
  let dropped = 0;
  stream.on('drain', () => {
    const count = dropped;
    dropped = 0;
    if (count > 0) report(count);
  });
  return {
    write: (line) => {
      if (stream.writableLength < UNWRITTEN_BYTES_MAX) stream.write(line);
      else dropped += 1;
    },
  };
}

/** Writes to a file. Lines that cannot be written, for example on a full disk, are retried with the next line. */
function toFile(): DestinationStream {
  return destination({ fd: 2, sync: true, maxLength: UNWRITTEN_BYTES_MAX }).on('error', () => {});
}

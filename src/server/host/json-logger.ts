/** The log of a node as JSON lines. A slow reader never stops the node. */
import type { Writable } from 'node:stream';
import { type DestinationStream, type Logger, pino, stdTimeFunctions } from 'pino';

import { escapeJson } from '../../base/printable.ts';
import type { NodeSettings } from '../config/settings.ts';

/**
 * Most bytes of log lines that are buffered while standard error cannot be written. Further lines are
 * dropped.
 */
const MAX_UNWRITTEN_BYTES = 4 * 1024 * 1024;

/**
 * The syslog priority of each level, which journald reads from a line prefix such as `<3>` (sd-daemon(3)).
 */
const PRIORITIES: Readonly<Record<string, number>> = { error: 3, warn: 4, info: 6, debug: 7, trace: 7 };

/** `id` is absent for the backup job. */
export type LogSettings = Pick<NodeSettings, 'logLevel'> & { readonly id?: string };

/** Creates the logger, which passes each line to `stream` immediately. */
export function createLogger({ id, logLevel }: LogSettings, stream: Writable, isJournal = false): Logger {
  const options = {
    level: logLevel,
    base: { node: id },
    timestamp: stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
    hooks: { streamWrite: (line: string) => escapeJson(isJournal ? withPriority(line) : line) },
  };
  const report = (dropped: number): void =>
    log.error({ dropped }, `dropped ${dropped} log lines because the log consumer was too slow`);
  const log: Logger = pino(options, createBoundedDestination(stream, report));
  return log;
}

function withPriority(line: string): string {
  const [, level = ''] = /^\{"level":"(\w+)"/u.exec(line) ?? [];
  return level in PRIORITIES ? `<${PRIORITIES[level]}>${line}` : line;
}

/**
 * Limits the lines that wait in `stream`. The destination of pino would block the event loop while a pipe is
 * full, as when journald hangs. `report` is called with the number of dropped lines when the reader has
 * caught up.
 */
function createBoundedDestination(stream: Writable, report: (dropped: number) => void): DestinationStream {
  let dropped = 0;
  stream.on('drain', () => {
    const count = dropped;
    dropped = 0;
    if (count > 0) report(count);
  });
  return {
    write: (line) => {
      if (stream.writableLength < MAX_UNWRITTEN_BYTES) stream.write(line);
      else dropped += 1;
    },
  };
}

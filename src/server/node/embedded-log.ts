/** Chooses the log of a node that runs inside another application. */
import { Writable } from 'node:stream';

import { errorWithHint } from '../../wire/errors.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { Logger } from '../host/logger.ts';

const LEVELS = ['error', 'warn', 'info', 'debug'] as const;
const ignore = (): void => {};
const SILENT: Logger = { error: ignore, warn: ignore, info: ignore, debug: ignore };

/** Throws CONFIG_INVALID unless the option `log` is missing, or is a logger that comes without `logLevel`. */
export function checkLogOptions(log: unknown, logLevel: unknown): void {
  if (log === undefined) return;
  if (!LEVELS.every((level) => typeof Object(log)[level] === 'function')) {
    const hint = "pass a pino logger or console; to log to standard error, set logLevel: 'info' instead";
    throw errorWithHint('CONFIG_INVALID', `log must have the methods ${LEVELS.join(', ')}`, hint);
  }
  if (logLevel !== undefined) {
    const hint = 'set the level in your logger, and omit logLevel';
    throw errorWithHint('CONFIG_INVALID', 'log and logLevel are mutually exclusive', hint);
  }
}

/** Returns a logger that writes JSON lines to standard error. A silent node does not load pino. */
export async function openStderrLog(settings: Pick<NodeSettings, 'id' | 'logLevel'>): Promise<Logger> {
  if (settings.logLevel === 'silent') return SILENT;
  const { createLogger } = await import('../host/json-logger.ts');
  // The logger adds a listener to its stream. On `process.stderr` that listener would outlive the node.
  const stream = new Writable({ write: (line, _encoding, done) => process.stderr.write(line, () => done()) });
  return createLogger(settings, stream);
}

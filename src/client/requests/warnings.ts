/** Makes a client's warnings printable, and limits their rate. */
import { printableLines, printableMessage } from '../../base/printable.ts';
import { errorCodeOf } from '../../base/thrown.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { Platform } from './platform.ts';

const WINDOW_MS = 60_000;
const WARNINGS_PER_WINDOW = 10;
const SUPPRESSED = ' (similar warnings are suppressed for up to a minute)';

/**
 * Returns a function that emits warnings. Each error code has its own limit, so that failing jobs hide no
 * lost lock.
 */
export function rateLimitedWarnings(platform: Pick<Platform, 'now' | 'warn'>): (warning: Error) => void {
  const windows = new Map<string | undefined, { readonly endsAt: number; count: number }>();
  return (warning) => {
    const code = errorCodeOf(warning);
    const now = platform.now();
    let current = windows.get(code);
    if (current === undefined || now >= current.endsAt) current = { endsAt: now + WINDOW_MS, count: 0 };
    windows.set(code, current);
    current.count += 1;
    if (current.count <= WARNINGS_PER_WINDOW + 1) {
      platform.warn?.(toPrintableWarning(warning, current.count > WARNINGS_PER_WINDOW ? SUPPRESSED : ''));
    }
  };
}

/** Node.js prints a warning's `detail` below its message. Its lines are indented, so none passes for a log line. */
function toPrintableWarning(warning: Error, suffix: string): Error {
  const { name, message, cause } = warning;
  if (QuorateError.is(warning)) {
    return suffix === '' ? warning : new QuorateError(warning.code, message + suffix, warning);
  }
  const printable = Object.assign(new Error(printableMessage(message) + suffix, { cause }), warning, {
    name,
  });
  if (!('detail' in warning) || typeof warning.detail !== 'string') return printable;
  return Object.assign(printable, { detail: printableLines(warning.detail).replaceAll(/^(?! )/gmu, '  ') });
}

/**
 * SIGHUP stops a command only if it was started on a terminal. Without a terminal, the signal usually means
 * something else, such as log rotation.
 *
 * This rule also makes `nohup` work. Node.js discards the "ignore SIGHUP" setting that it inherits from
 * `nohup`, but `nohup` also redirects the standard streams away from the terminal.
 */
import { isatty } from 'node:tty';

import { unwatchNpmParent } from './npm-parent.ts';

/** Checked at the start, because `isatty` returns false once the terminal has been closed. */
const hasTerminal = [0, 1, 2].some((descriptor) => isatty(descriptor));

/** The signals that ask this process to stop. */
export const STOP_SIGNALS: readonly NodeJS.Signals[] = [
  'SIGTERM',
  'SIGINT',
  ...(hasTerminal ? (['SIGHUP'] as const) : []),
];

/** Without a terminal, ignores SIGHUP from now on, and calls `listener` for each. */
export function ignoreHangupWithoutTerminal(listener: () => void = () => {}): void {
  if (hasTerminal) return;
  process.on('SIGHUP', () => {
    // The same signal may end the parent, and a command under `nohup` must outlive it.
    unwatchNpmParent();
    listener();
  });
}

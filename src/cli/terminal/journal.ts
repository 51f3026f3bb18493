/** Detects whether a standard stream is connected to the systemd journal. */
import { fstatSync } from 'node:fs';

import type { Io, OutputStream } from './io.ts';

/**
 * Compares device and inode (systemd.exec(5)), because processes with redirected output inherit the variable
 * too.
 */
export function isJournal({ fd }: OutputStream, env: Io['env']): boolean {
  if (fd === undefined || env['JOURNAL_STREAM'] === undefined) return false;
  const { dev, ino } = fstatSync(fd, { bigint: true });
  return env['JOURNAL_STREAM'] === `${dev}:${ino}`;
}

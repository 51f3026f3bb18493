/** Verifies a backup while it is saved, and shows how far it is. */

import { streamSource } from '../../../restore/backups/byte-source.ts';
import { readBackup } from '../../../restore/backups/read-backup.ts';
import type { BackupManifest } from '../../../server/recovery/backup-file.ts';
import type { OutputStream } from '../../terminal/io.ts';
import { LOG_DELAY_MS, LoggedSteps } from '../../terminal/progress-steps.ts';

const MIB = 1024 * 1024;
const REFRESH_MS = 250;

/** Logs `line` with the elapsed time, also while no bytes arrive, until the result is disposed of. */
export function logWithElapsedTime(steps: LoggedSteps, line: () => string): Disposable {
  const begunAt = performance.now();
  const log = (): void => steps.log(`${line()} (${Math.floor((performance.now() - begunAt) / 1_000)} s)`);
  return setInterval(log, REFRESH_MS);
}

/**
 * Reads all pieces, and rejects as `BackupFile.check` or `onManifest` does. Without `stderr` it shows nothing.
 */
export async function verifyWithProgress(
  name: string,
  pieces: AsyncIterable<Uint8Array>,
  stderr?: OutputStream,
  onManifest?: (manifest: BackupManifest) => Promise<void>,
): Promise<BackupManifest> {
  let line = 'creating the snapshot';
  using steps = stderr === undefined ? null : new LoggedSteps(stderr, LOG_DELAY_MS);
  using _ = steps === null ? null : logWithElapsedTime(steps, () => line);
  steps?.show({ label: line });
  await using backup = await readBackup(name, streamSource(pieces));
  await onManifest?.(backup.manifest);
  const total = backup.manifest.bytes;
  let done = 0;
  await backup.check((chunk) => {
    done += chunk.length;
    line = `saving: ${Math.ceil(done / MIB)} of ${Math.ceil(total / MIB)} MiB`;
    steps?.show({ label: 'saving', unit: 'bytes', done, total });
  });
  return backup.manifest;
}

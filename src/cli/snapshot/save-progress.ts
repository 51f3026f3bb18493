/** Verifies a backup while it is saved, and shows how far it is. */

import { streamSource } from '../../restore/backups/byte-source.ts';
import { readBackup } from '../../restore/backups/read-backup.ts';
import type { BackupManifest } from '../../server/recovery/backup-file.ts';
import type { OutputStream } from '../terminal/io.ts';
import { PROGRESS_DELAY_MS, ProgressLine } from '../terminal/progress-line.ts';

const MIB = 1024 * 1024;
const REFRESH_MS = 250;

/**
 * Shows the current step with the elapsed time, also while no bytes arrive, until the result is disposed of.
 */
export function showProgressIfSlow(stderr: OutputStream, step: () => string): Disposable {
  const line = new ProgressLine(stderr, PROGRESS_DELAY_MS);
  const begunAt = performance.now();
  const show = (): void =>
    line.progress(`${step()} (${Math.floor((performance.now() - begunAt) / 1_000)} s)`);
  const timer = setInterval(show, REFRESH_MS);
  return {
    [Symbol.dispose]: () => {
      clearInterval(timer);
      line[Symbol.dispose]();
    },
  };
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
  let step = 'creating the snapshot';
  using _ = stderr === undefined ? null : showProgressIfSlow(stderr, () => step);
  await using backup = await readBackup(name, streamSource(pieces));
  await onManifest?.(backup.manifest);
  let bytes = 0;
  await backup.check((chunk) => {
    bytes += chunk.length;
    step = `saving: ${Math.ceil(bytes / MIB)} of ${Math.ceil(backup.manifest.bytes / MIB)} MiB`;
  });
  return backup.manifest;
}

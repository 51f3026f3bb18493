/** Makes a backup directly from a state machine, which must not change until the backup is complete. */
import { randomBytes } from 'node:crypto';
import { crc32 } from 'node:zlib';

import type { StateMachine } from '../../kv/index.ts';
import { restoredFromOf } from '../../server/event-log/restore-origin.ts';
import { encodeChunks } from '../../server/maintenance/snapshots/chunks.ts';
import { type BackupManifest, encodeBackup } from '../../server/recovery/backup-file.ts';
import { SNAPSHOT_CHUNK_BYTES } from '../../storage/index.ts';

/**
 * Yields the backup file in pieces. A piece is valid only until the next one is requested. The state is
 * encoded twice: first to compute the checksums for the manifest at the start of the file, then to yield the
 * chunks. `onChecksummed` is awaited after each chunk of the first pass, with the size so far.
 */
export async function* encodeStateAsBackup(
  machine: StateMachine,
  origin: Pick<
    BackupManifest,
    'stateAtMs' | 'clusterId' | 'originalClusters' | 'last' | 'term' | 'membership'
  >,
  onChecksummed?: (bytes: number) => Promise<void>,
): AsyncGenerator<Uint8Array> {
  const chunks: number[] = [];
  let bytes = 0;
  for (const chunk of stateChunks(machine)) {
    chunks.push(crc32(chunk));
    bytes += chunk.length;
    await onChecksummed?.(bytes);
  }
  const { clusterTimeMs, revision, history } = machine;
  const manifest = {
    ...origin,
    restoredFrom: restoredFromOf(machine),
    recordBytes: machine.recordBytes,
    // A restore begins a new history, so a backup needs nothing about earlier entries.
    membershipIndex: origin.last.index,
    terms: [],
    id: `${origin.last.index}-${randomBytes(4).toString('hex')}`,
    clusterTimeMs,
    revision,
    compactRevision: history.compactRevision,
    digest: machine.digest(),
    bytes,
    chunks,
  };
  const again = stateChunks(machine);
  try {
    yield* encodeBackup(manifest, () => Promise.resolve(again.next().value ?? new Uint8Array(0)));
  } finally {
    again.return();
  }
}

function* stateChunks(machine: StateMachine): Generator<Uint8Array, void> {
  const capture = machine.capture();
  try {
    for (const chunk of encodeChunks(capture.pages(), SNAPSHOT_CHUNK_BYTES)) if (chunk !== null) yield chunk;
  } finally {
    capture.release();
  }
}

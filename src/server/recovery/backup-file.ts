/**
 * The format of a backup: one snapshot and its manifest in one file. A node writes it as the response to a
 * request (serve-backup.ts).
 *
 *   offset 0   "quorate snapshot"   16 bytes
 *         16   manifest length      4 bytes, big-endian
 *         20   manifest             sealed, with its version, as for every snapshot (storage/snapshots/manifest.ts)
 *              chunks               256 KiB each, the last one shorter; the manifest has the CRC-32 of each
 *              zeros                until the length is a multiple of 512
 *              SHA-256              32 bytes, of everything before it
 *
 * etcd's snapshot files also end with padding and a SHA-256, and `etcdctl snapshot save` checks that the file
 * length fits this layout.
 */
import { createHash } from 'node:crypto';

import { encodeManifest, type SnapshotManifest } from '../../storage/index.ts';

export const MAGIC = Buffer.from('quorate snapshot', 'latin1');
export const HEADER_BYTES = MAGIC.length + 4;
export const HASH_ALGORITHM = 'sha256';
export const HASH_BYTES = 32;

const BLOCK_BYTES = 512;

/** A snapshot's manifest with what only a backup needs. */
export interface BackupManifest extends SnapshotManifest {
  /**
   * When the cluster had this state, in milliseconds since 1970. In doubt it is later, so that no key expires
   * early.
   */
  readonly stateAtMs?: number | undefined;
  /** The clusters that this one has replaced. A backup job that restarts does not return to them. */
  readonly originalClusters?: readonly string[];
  /** The clusters that this one was restored from. This backup may replace theirs. */
  readonly restoredFrom?: readonly string[] | undefined;
  /** The approximate size of the keys and values, without their history. It only selects how a restore works. */
  readonly recordBytes?: number | undefined;
}

export function hasValidBackupFields({
  stateAtMs = 0,
  recordBytes = 0,
  originalClusters = [],
  restoredFrom = [],
}: BackupManifest): boolean {
  return (
    [stateAtMs, recordBytes].every((number) => Number.isSafeInteger(number)) &&
    [originalClusters, restoredFrom].every(
      (ids) => Array.isArray(ids) && ids.every((id) => typeof id === 'string'),
    )
  );
}

export function backupLength(manifest: BackupManifest): number {
  const length = HEADER_BYTES + encodeManifest(manifest).length + manifest.bytes;
  return length + paddingAfter(length) + HASH_BYTES;
}

/** Returns the number of zero bytes that pad `length` bytes to a multiple of 512. */
export function paddingAfter(length: number): number {
  return (BLOCK_BYTES - (length % BLOCK_BYTES)) % BLOCK_BYTES;
}

/** Yields the backup file in pieces, with at most one snapshot chunk in memory. Rejects if `read` rejects. */
export async function* encodeBackup(
  manifest: BackupManifest,
  read: (chunk: number) => Promise<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const hash = createHash(HASH_ALGORITHM);
  const record = encodeManifest(manifest);
  const length = Buffer.alloc(HEADER_BYTES - MAGIC.length);
  length.writeUInt32BE(record.length);
  const head = Buffer.concat([MAGIC, length, record]);
  hash.update(head);
  yield head;
  for (const index of manifest.chunks.keys()) {
    const chunk = await read(index);
    hash.update(chunk);
    yield chunk;
  }
  const padding = Buffer.alloc(paddingAfter(head.length + manifest.bytes));
  hash.update(padding);
  yield padding;
  yield hash.digest();
}

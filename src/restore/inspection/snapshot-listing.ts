/**
 * Lists the snapshots of a data directory and any corruption in them. A corrupt chunk is reported with its
 * number and its position in the file.
 */

import type { SnapshotManifest } from '../../storage/index.ts';
import { chunkRange, decodeManifest, isValidChunk, SNAPSHOT_CHUNK_BYTES } from '../../storage/index.ts';
import type { OfflineDirectory } from '../../storage/offline/offline-directory.ts';
import {
  snapshotDataPath,
  snapshotIdFromFileName,
  snapshotManifestPath,
} from '../../storage/snapshots/manifest.ts';

export interface SnapshotSummary {
  readonly id: string;
  /** null if the manifest is corrupt, or the snapshot was never finished. */
  readonly manifest: SnapshotManifest | null;
  readonly corruption: readonly string[];
}

export async function* listSnapshots(place: OfflineDirectory): AsyncGenerator<SnapshotSummary> {
  const names = new Set(await place.list());
  const ids = new Set([...names].flatMap((name) => snapshotIdFromFileName(name) ?? []));
  for (const id of [...ids].toSorted()) {
    const record = await place.files.read(snapshotManifestPath(id));
    const manifest = record === null ? null : decodeManifest(record, SNAPSHOT_CHUNK_BYTES);
    if (manifest !== null) {
      yield { id, manifest, corruption: await findSnapshotCorruption(place, manifest) };
    }
    // A missing manifest is not corrupt: the snapshot is unfinished, and the next start deletes or resumes
    // it.
    else {
      yield {
        id,
        manifest,
        corruption: record === null ? [] : [`${snapshotManifestPath(id)} failed verification`],
      };
    }
  }
}

async function findSnapshotCorruption(
  { files }: OfflineDirectory,
  manifest: SnapshotManifest,
): Promise<readonly string[]> {
  const corruption: string[] = [];
  const file = snapshotDataPath(manifest.id);
  for (const place of manifest.chunks.keys()) {
    const [from, to] = chunkRange(manifest, place, SNAPSHOT_CHUNK_BYTES);
    const chunk = await files.readPart(file, from, to - from);
    if (chunk === null) return [`${file} is missing`];
    if (!isValidChunk(manifest, place, chunk, SNAPSHOT_CHUNK_BYTES)) {
      corruption.push(`${file}: chunk ${place} failed verification (at byte ${from})`);
    }
  }
  return corruption;
}

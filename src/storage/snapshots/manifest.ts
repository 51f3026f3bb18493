/**
 * Encodes and validates snapshot manifests, which are JSON with a checksum. Also defines the names of
 * snapshot files.
 */
import { crc32 } from 'node:zlib';
import * as v from 'valibot';

import type { LogIndex } from '../../raft/contract/types.ts';
import { verifyChecksumHeader } from '../contract/checksum-header.ts';
import { encodeChecksummedJson, parseChecksummedJson } from '../contract/checksummed-json.ts';
import { unsupportedFormatError } from '../contract/errors.ts';
import { count, membershipSchema, termRunSchema } from '../contract/schemas.ts';
import type { SnapshotManifest } from './interfaces.ts';

export const SNAPSHOT_VERSION = 3;
export const SNAPSHOT_DIRECTORY = 'snapshots';
const ID = /^(\d{1,16})-[0-9a-f]{8}$/u;
/**
 * Matches a snapshot's data file and manifest file, and their temporary `.new` files, which a crash may leave
 * behind.
 */
const FILE = /^snapshots\/(\d{1,16}-[0-9a-f]{8})(?:\.manifest)?(?:\.new)?$/u;

export const manifestSchema: v.GenericSchema<SnapshotManifest> = v.object({
  id: v.string(),
  clusterId: v.string(),
  last: v.object({ index: count, term: count }),
  term: count,
  terms: v.array(termRunSchema),
  membership: membershipSchema,
  membershipIndex: count,
  clusterTimeMs: count,
  revision: count,
  compactRevision: count,
  digest: v.string(),
  bytes: v.pipe(count, v.minValue(1)),
  chunks: v.array(v.pipe(count, v.ltValue(2 ** 32))),
});

export function snapshotDataPath(id: string): string {
  return `${SNAPSHOT_DIRECTORY}/${id}`;
}

export function snapshotManifestPath(id: string): string {
  return `${snapshotDataPath(id)}.manifest`;
}

/** Returns the id of the snapshot that a file belongs to, or null for any other file. */
export function snapshotIdFromFileName(name: string): string | null {
  return FILE.exec(name)?.[1] ?? null;
}

/**
 * Whether `id` is a valid snapshot id. Ids must be checked: they become file names and may come from another
 * node.
 */
export function isSnapshotId(id: string): boolean {
  return ID.test(id);
}

/**
 * Whether two snapshots end at the same log entry, and so contain the same state. Comparing the whole ids
 * would not work, because each node gives its snapshots its own ids.
 */
export function haveSameLastIndex(id: string, other: string): boolean {
  return snapshotLastIndex(id) === snapshotLastIndex(other);
}

/** Returns the index of a snapshot's last entry, which is the first part of the snapshot's id. */
export function snapshotLastIndex(id: string): LogIndex {
  return Number.parseInt(id, 10);
}

export function encodeManifest(manifest: SnapshotManifest): Uint8Array {
  return encodeChecksummedJson(manifest, SNAPSHOT_VERSION);
}

/** Decodes a manifest; null if it is corrupt. Throws FORMAT_UNSUPPORTED for an unknown format version. */
export function decodeManifest(
  record: Uint8Array,
  chunkBytes: number,
  name = 'a snapshot',
): SnapshotManifest | null {
  const state = verifyChecksumHeader(record, SNAPSHOT_VERSION);
  if (state.kind === 'unsupported') {
    throw unsupportedFormatError(name, state.version, SNAPSHOT_VERSION, 'backup');
  }
  const manifest = state.kind === 'valid' ? parseChecksummedJson(record) : null;
  return isManifest(manifest, chunkBytes) ? manifest : null;
}

/**
 * Whether `value` is a valid manifest: every field exists, has the right type and is consistent with the
 * others.
 */
export function isManifest(value: unknown, chunkBytes: number): value is SnapshotManifest {
  if (!v.is(manifestSchema, value)) return false;
  const { id, last, bytes, chunks } = value;
  return ID.exec(id)?.[1] === String(last.index) && chunks.length === Math.ceil(bytes / chunkBytes);
}

/** Returns a chunk's byte range in the snapshot's data file: start inclusive, end exclusive. */
export function chunkRange(
  manifest: SnapshotManifest,
  position: number,
  chunkBytes: number,
): [number, number] {
  const from = position * chunkBytes;
  return [from, Math.min(from + chunkBytes, manifest.bytes)];
}

export function isValidChunk(
  manifest: SnapshotManifest,
  position: number,
  chunk: Uint8Array,
  chunkBytes: number,
): boolean {
  const [from, to] = chunkRange(manifest, position, chunkBytes);
  return chunk.length === to - from && crc32(chunk) === manifest.chunks[position];
}

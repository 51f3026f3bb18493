/**
 * Encodes and validates snapshot manifests, which are JSON with a checksum. Also defines the names of snapshot files.
 */
import { crc32 } from 'node:zlib';
import type { MemberRecord, Membership } from '../../raft/contract/membership.ts';
import type { LogIndex, LogPosition } from '../../raft/contract/types.ts';
import { unsupportedFormatError } from '../contract/errors.ts';
import { isObject, parseChecksummedJson, encodeChecksummedJson } from '../contract/checksummed-json.ts';
import { verifyChecksumHeader } from '../contract/checksum-header.ts';
import type { SnapshotManifest } from './interfaces.ts';

const SNAPSHOT_VERSION = 1;
export const SNAPSHOT_FOLDER = 'snapshots';
const ID = /^(\d{1,16})-[0-9a-f]{8}$/u;
/**
 * Matches a snapshot's data file and manifest file, and their temporary `.new` files, which a crash may leave behind.
 */
const FILE = /^snapshots\/(\d{1,16}-[0-9a-f]{8})(?:\.manifest)?(?:\.new)?$/u;

export function snapshotDataPath(id: string): string {
  return `${SNAPSHOT_FOLDER}/${id}`;
}

export function snapshotManifestPath(id: string): string {
  return `${snapshotDataPath(id)}.manifest`;
}

/** Returns the id of the snapshot that a file belongs to, or null for any other file. */
export function snapshotIdOfFile(name: string): string | null {
  return FILE.exec(name)?.[1] ?? null;
}

/** Whether `id` is a valid snapshot id. Ids must be checked: they become file names and may come from another node. */
export function isSnapshotId(id: string): boolean {
  return ID.test(id);
}

/**
 * Whether two snapshots end at the same log entry, and so contain the same state. Comparing the whole ids would not
 * work, because each node gives its snapshots its own ids.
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

/** Decodes a manifest; null if it is damaged. Throws FORMAT_UNSUPPORTED for an unknown format version. */
export function decodeManifest(record: Uint8Array, chunkBytes: number): SnapshotManifest | null {
  const state = verifyChecksumHeader(record, SNAPSHOT_VERSION);
  if (state.kind === 'unsupported')
    throw unsupportedFormatError('a snapshot', state.version, SNAPSHOT_VERSION);
  const manifest = state.kind === 'valid' ? parseChecksummedJson(record) : null;
  return isManifest(manifest, chunkBytes) ? manifest : null;
}

/** Whether `value` is a valid manifest: every field exists, has the right type and is consistent with the others. */
export function isManifest(value: unknown, chunkBytes: number): value is SnapshotManifest {
  if (!isObject(value)) return false;
  const { id, last, bytes, chunks } = value;
  if (typeof id !== 'string' || !isPosition(last) || !isCount(bytes) || !Array.isArray(chunks)) return false;
  return (
    ID.exec(id)?.[1] === String(last.index) &&
    bytes > 0 &&
    chunks.length === Math.ceil(bytes / chunkBytes) &&
    chunks.every((crc) => isCount(crc) && crc < 2 ** 32) &&
    isMembership(value['membership']) &&
    isCount(value['membershipIndex']) &&
    Array.isArray(value['terms']) &&
    value['terms'].every(isTermRun) &&
    [value['clusterId'], value['digest']].every((text) => typeof text === 'string') &&
    [value['term'], value['clusterTimeMs'], value['revision'], value['compactRevision']].every(isCount)
  );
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

function isPosition(value: unknown): value is LogPosition {
  return isObject(value) && isCount(value['index']) && isCount(value['term']);
}

export function isTermRun(value: unknown): boolean {
  return isObject(value) && [value['from'], value['term'], value['id']].every(isCount);
}

function isMemberRecord(value: unknown): boolean {
  return (
    isObject(value) &&
    [value['id'], value['address']].every(isName) &&
    (value['zone'] === undefined || isName(value['zone']))
  );
}

function isPlacement(value: unknown): boolean {
  if (!isObject(value)) return false;
  const { voters, leaderZones, replaceAfterMs } = value;
  const isZoneCount = (each: unknown): boolean =>
    isObject(each) && isName(each['zone']) && isCount(each['count']);
  const hasVoters = Array.isArray(voters) && voters.length > 0 && voters.every(isZoneCount);
  return hasVoters && Array.isArray(leaderZones) && leaderZones.every(isName) && isCount(replaceAfterMs);
}

export function isRoster(value: unknown): value is readonly MemberRecord[] {
  return Array.isArray(value) && value.every(isMemberRecord);
}

function isRegistration(value: unknown): boolean {
  if (!isObject(value)) return false;
  const { number, name, peerUrls, isReplica } = value;
  const hasUrls = Array.isArray(peerUrls) && peerUrls.every(isName);
  return isName(number) && (name === null || isName(name)) && hasUrls && typeof isReplica === 'boolean';
}

function isName(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}

export function isMembership(value: unknown): value is Membership {
  if (!isObject(value)) return false;
  const { roster = [], invited = [], level = 0, placement, registrations = [] } = value;
  if (!Array.isArray(registrations) || !registrations.every(isRegistration)) return false;
  if (placement !== undefined && !isPlacement(placement)) return false;
  if (!isRoster(roster) || !Array.isArray(invited) || !invited.every(isName) || !isCount(level)) return false;
  return [value['voters'], value['outgoing'], value['learners']].every(
    (ids) => Array.isArray(ids) && ids.every(isName),
  );
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

/**
 * A copy of the newest access rules that the node has applied
 * (server/access/authentication/stored-access.ts). The file stays in place when the data moves to `lost/`.
 * Its body is a line of JSON with the version, and then one line for each page.
 */
import * as v from 'valibot';

import {
  CHECKSUM_HEADER_BYTES,
  verifyChecksumHeader,
  writeChecksumHeader,
} from '../contract/checksum-header.ts';
import { encodeChecksummedJson, parseChecksummedJson } from '../contract/checksummed-json.ts';
import type { IdentityRecord } from './identity.ts';

export const ACCESS_FILE = 'quorate.access';
export const ACCESS_FILE_VERSION = 2;
const NEWLINE = 0x0a;
const versionSchema = v.object({ logId: v.string(), term: v.number(), revision: v.number() });

export interface AccessRecord {
  /** The result of `logIdOf` for the log from which the rules were applied. */
  readonly logId: string;
  /** The term of the last entry that was applied then. */
  readonly term: number;
  readonly revision: number;
  /** The encoded changes that build the rules. They contain no newline. */
  readonly pages: readonly Uint8Array[];
}

/**
 * Names the log of a directory. The name changes when the data is replaced, and when the node bootstraps a
 * recovered cluster.
 */
export function logIdOf({ genesis, incarnation }: IdentityRecord): string {
  return `${genesis?.clusterId ?? ''}/${incarnation}`;
}

export function encodeAccessRecord({ pages, ...version }: AccessRecord): Uint8Array {
  const lines = [encodeChecksummedJson(version, ACCESS_FILE_VERSION), ...pages];
  const file = Buffer.concat(lines.flatMap((line) => [line, Uint8Array.of(NEWLINE)]));
  writeChecksumHeader(file, ACCESS_FILE_VERSION);
  return file;
}

/** Returns null if the file is corrupt or has another format version. */
export function decodeAccessRecord(file: Uint8Array): AccessRecord | null {
  if (verifyChecksumHeader(file, ACCESS_FILE_VERSION).kind !== 'valid' || file.at(-1) !== NEWLINE) {
    return null;
  }
  let end = file.indexOf(NEWLINE, CHECKSUM_HEADER_BYTES);
  const version = parseChecksummedJson(file.subarray(0, end));
  if (!v.is(versionSchema, version)) return null;
  const pages: Uint8Array[] = [];
  for (let start = end + 1; start < file.length; start = end + 1) {
    end = file.indexOf(NEWLINE, start);
    pages.push(file.subarray(start, end));
  }
  return { ...version, pages };
}

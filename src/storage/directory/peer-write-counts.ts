/**
 * Stores how many durable writes each peer has reported, in a small checksummed file. If a peer later reports
 * a lower count, it is running on an older copy of its data directory
 * (server/cluster/divergence/rollback-detector.ts). The file lets this node detect that even after its own
 * restart.
 */
import * as v from 'valibot';

import { verifyChecksumHeader } from '../contract/checksum-header.ts';
import { encodeChecksummedJson, parseChecksummedJson } from '../contract/checksummed-json.ts';
import { count } from '../contract/schemas.ts';

export const PEER_WRITE_COUNTS_FILE = 'quorate.remembered';
export const PEER_WRITE_COUNTS_VERSION = 1;

/** The number of durable writes that each other node has reported, by member id. */
export type PeerWriteCounts = Readonly<Record<string, number>>;

export function encodePeerWriteCounts(counts: PeerWriteCounts): Uint8Array {
  return encodeChecksummedJson(counts, PEER_WRITE_COUNTS_VERSION);
}

/**
 * Decodes the number of durable writes that each peer has reported. Returns an empty object if the file is
 * corrupt or has another format version. This node can start without the numbers, because they only detect
 * faults of peers.
 */
export function decodePeerWriteCounts(record: Uint8Array): PeerWriteCounts {
  if (verifyChecksumHeader(record, PEER_WRITE_COUNTS_VERSION).kind !== 'valid') return {};
  const entries = Object.entries(parseChecksummedJson(record) ?? {});
  return Object.fromEntries(entries.flatMap(([id, writes]) => (v.is(count, writes) ? [[id, writes]] : [])));
}

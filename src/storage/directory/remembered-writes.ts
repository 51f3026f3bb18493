/**
 * Stores how many durable writes each peer has reported, in a small checksummed file. If a peer later reports a lower
 * count, it is running on an older copy of its data directory (server/cluster/write-counts.ts). The file lets this node
 * detect that even after its own restart.
 */
import { parseSealedJson, sealJson } from '../contract/sealed-json.ts';
import { sealState } from '../contract/sealed.ts';

export const REMEMBERED_FILE = 'quorate.remembered';
const REMEMBERED_VERSION = 1;

/** The number of durable writes that each other node has reported, by member id. */
export type RememberedWrites = Readonly<Record<string, number>>;

export function encodeRemembered(remembered: RememberedWrites): Uint8Array {
  return sealJson(remembered, REMEMBERED_VERSION);
}

/**
 * Decodes the number of durable writes that each peer has reported. Returns an empty object if the file is damaged or
 * has another format version. This node can start without the numbers, because they only detect faults of peers.
 */
export function decodeRemembered(record: Uint8Array): RememberedWrites {
  if (sealState(record, REMEMBERED_VERSION).kind !== 'sound') return {};
  const entries = Object.entries(parseSealedJson(record) ?? {});
  return Object.fromEntries(entries.flatMap(([id, writes]) => (isCount(writes) ? [[id, writes]] : [])));
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

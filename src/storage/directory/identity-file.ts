/** Reads and creates the identity file, which records the node and cluster that a data directory belongs to. */
import { LEVELS, type VersionRange } from '../../wire/versions.ts';
import { chainStart } from '../contract/chain.ts';
import {
  decodeIdentity,
  encodeIdentity,
  freshIdentity,
  IDENTITY_FILE,
  type Identity,
  type Replaced,
} from './identity.ts';
import type { Place } from '../contract/interfaces.ts';
import { assertLevel, wrongNode } from '../contract/refusals.ts';
import { freshSlots, WATERMARK_FILE } from '../log/watermark-slots.ts';

/** Reads the identity file; null if it does not exist. Rejects with CORRUPT, WRONG_NODE or FORMAT_UNSUPPORTED. */
export async function readIdentity(
  place: Place,
  nodeId: string,
  levels: VersionRange = LEVELS,
): Promise<Identity | null> {
  const record = await place.files.read(IDENTITY_FILE);
  if (record === null) return null;
  const identity = decodeIdentity(record, place.path);
  if (identity.nodeId !== nodeId) throw wrongNode(place.path, identity.nodeId, nodeId);
  assertLevel(identity.membership?.membership ?? {}, levels, place.path);
  return identity;
}

export async function makeIdentity(
  { files }: Place,
  nodeId: string,
  randomBytes: (count: number) => Uint8Array,
  replaces: Replaced | null = null,
): Promise<Identity> {
  const identity = freshIdentity(nodeId, randomBytes, replaces);
  await files.replace(WATERMARK_FILE, freshSlots(chainStart(identity.incarnation)));
  await files.replace(IDENTITY_FILE, encodeIdentity(identity));
  return identity;
}

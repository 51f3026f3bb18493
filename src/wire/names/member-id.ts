/**
 * A member id, such as `n3#5f0c…`, consists of the node's name and its incarnation, a random id of its data
 * directory. A node that starts with an empty directory has forgotten its earlier votes and acknowledgements,
 * so Raft must treat it as a different server. Operators, settings and certificates use only the name.
 */
import type { MemberId } from '../../raft/contract/types.ts';

/**
 * Separates the node's name from its data directory's id in a member id. Node names cannot contain this
 * character.
 */
const SEPARATOR = '#';

/**
 * Returns the member id for a node's name and its incarnation (the random id of its data directory, 32 hex
 * digits).
 */
export function memberId(name: string, incarnation: string): MemberId {
  return asMemberId(`${name}${SEPARATOR}${incarnation}`);
}

/** Casts text to a member id without checking it. Use it only for text that was stored or sent as an id. */
export function asMemberId(text: string): MemberId {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- see above
  return text as MemberId;
}

export function nodeNameOf(id: MemberId): string {
  const end = id.indexOf(SEPARATOR);
  return end === -1 ? id : id.slice(0, end);
}

export function incarnationOf(id: MemberId): string {
  return id.slice(nodeNameOf(id).length + SEPARATOR.length);
}

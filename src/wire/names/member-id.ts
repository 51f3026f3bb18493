/**
 * A member's id consists of the name that an operator chose and the incarnation of its data directory, as in
 * `n3#5f0c…`. An empty directory does not know the votes and acknowledgements of its predecessor, so for Raft it is
 * another server with the same name. Operators, settings and certificates use only the name.
 */
import type { MemberId } from '../../raft/contract/types.ts';

/** Separates name and incarnation in a member id. Node names cannot contain this character. */
const SEPARATOR = '#';

/** Returns the member id for a node name and the 32 hex digits of its data directory's incarnation. */
export function memberId(name: string, incarnation: string): MemberId {
  return asMemberId(`${name}${SEPARATOR}${incarnation}`);
}

/** Casts text to a member id without checking it. Use it only for text that was stored or sent as an id. */
export function asMemberId(text: string): MemberId {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- see above
  return text as MemberId;
}

export function nameOf(id: MemberId): string {
  const end = id.indexOf(SEPARATOR);
  return end === -1 ? id : id.slice(0, end);
}

export function incarnationOf(id: MemberId): string {
  return id.slice(nameOf(id).length + SEPARATOR.length);
}

import type { Caller } from '../../ops/failures.ts';

export type { Caller, ClientCaller } from '../../ops/failures.ts';

/**
 * Maps a caller (a client identity) to its quota weight. A caller of weight n gets n times the usual share of a shared
 * resource. Weights help when many clients have one identity, for example one access token. The default weight is 1.
 */
export type CallerWeights = ReadonlyMap<Caller, number>;

export function weightOf(weights: CallerWeights | undefined, caller: Caller): number {
  return weights?.get(caller) ?? 1;
}

/**
 * Whether the client identity `caller` may use a resource, such as a session, that `owner` created. The identity `node`
 * may use any resource. Clients without a certificate or token all count as one owner, because their IP addresses may
 * change. Only a session's secret id keeps these clients from using each other's sessions.
 */
export function isSameOwner(caller: Caller, owner: Caller): boolean {
  return caller === owner || caller === 'node' || (isAddress(caller) && isAddress(owner));
}

function isAddress(caller: Caller): boolean {
  return caller.startsWith('address:');
}

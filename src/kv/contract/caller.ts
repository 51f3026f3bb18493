/**
 * The identity of the client that sent a request. Quotas and ownership are tracked per identity. The string is the same
 * on every node and is compared exactly. Its prefix distinguishes a token named n1 from a certificate named n1.
 *
 *   cert:app            the name in the client certificate
 *   token:ci            the name of the access token
 *   address:10.0.0.7    the IP address of a client that has neither a certificate nor a token
 *
 * `wire/names/callers.ts` creates and validates these strings.
 */
export type ClientCaller = `cert:${string}` | `token:${string}` | `address:${string}`;

/** The sender of a request: a client's identity, or `node` for a node's own request, such as a lease expiry. */
export type Caller = ClientCaller | 'node';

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

/**
 * The identity of the client that sent a request. The string is the same on every node and is compared exactly. The
 * prefix keeps a token named n1 apart from the certificate of node n1.
 *
 *   cert:app            the name of the client certificate
 *   token:ci            the name of the access token
 *   address:10.0.0.7    the address, where there is neither
 *
 * `wire/names/callers.ts` makes and checks these texts.
 */
export type ClientCaller = `cert:${string}` | `token:${string}` | `address:${string}`;

/** A client, or `node` for a request that a node makes itself, for example when the leader expires a lease. */
export type Caller = ClientCaller | 'node';

/**
 * The weight of each caller wherever a resource is shared equally among callers: a caller of weight n gets n shares.
 * This helps when many clients have one identity, such as a fleet with one token. Unlisted callers have weight 1.
 */
export type CallerWeights = ReadonlyMap<Caller, number>;

export function weightOf(weights: CallerWeights | undefined, caller: Caller): number {
  return weights?.get(caller) ?? 1;
}

/**
 * Whether `caller` may use something that `owner` created. A client's address may change while it runs, so all callers
 * that are identified by address count as one owner; only an unguessable id protects what they create. A node may act
 * for every caller.
 */
export function isSameOwner(caller: Caller, owner: Caller): boolean {
  return caller === owner || caller === 'node' || (isAddress(caller) && isAddress(owner));
}

function isAddress(caller: Caller): boolean {
  return caller.startsWith('address:');
}

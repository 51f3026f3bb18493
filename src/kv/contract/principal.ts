import type { Principal } from '../../ops/failures.ts';

export type { ClientPrincipal, Principal } from '../../ops/failures.ts';

/** The principal of a request, and the credential that proves it (access/credentials.ts). */
export interface SenderIdentity {
  readonly principal: Principal;
  /** @default '': none */
  readonly credential?: string | undefined;
}

/** Returns the name of the user, or null if the principal is an address or a node. */
export function userNameOf(principal: Principal): string | null {
  return principal.startsWith('user:') ? principal.slice('user:'.length) : null;
}

/**
 * Maps a principal to its quota weight. A principal of weight n gets n times the usual share of a shared
 * resource. Weights help when many clients have one identity, for example one access token. The default
 * weight is 1.
 */
export type PrincipalWeights = ReadonlyMap<Principal, number>;

export function quotaWeightOf(weights: PrincipalWeights | undefined, principal: Principal): number {
  return weights?.get(principal) ?? 1;
}

/**
 * Whether the client identity `principal` may use a resource, such as a session, that `owner` created. The
 * identity `node` may use any resource. Clients without a login all count as one owner, because their IP
 * addresses may change. Only a session's secret id keeps these clients from using each other's sessions.
 */
export function isSameOwner(principal: Principal, owner: Principal): boolean {
  return (
    principal === owner ||
    principal === 'node' ||
    (isAddressPrincipal(principal) && isAddressPrincipal(owner))
  );
}

function isAddressPrincipal(principal: Principal): boolean {
  return principal.startsWith('address:');
}

/** Chooses the identity (user or address) with which a simulated client machine connects to nodes. */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type { ClientPrincipal } from '../../../../src/kv/contract/principal.ts';
import { addressPrincipal } from '../../../../src/wire/names/client-address.ts';
import { userPrincipal } from '../../../../src/wire/names/principals.ts';

const ADDRESSES = 3;

/**
 * Chooses a client machine's identity at random: a user of its own, a user shared with other machines, a
 * fixed address, or an address that varies between connections.
 */
export function randomPrincipal(host: string, draws: RandomStream): () => ClientPrincipal {
  return draws.pick([
    () => userPrincipal(host),
    () => userPrincipal('fleets'),
    () => addressPrincipal(host),
    () => addressPrincipal(`${host}.${draws.below(ADDRESSES)}`),
  ]);
}

/** Derives the identity of a client from its IP address. Only nodes import this file. */
import ipaddr from 'ipaddr.js';

import type { ClientPrincipal } from '../../kv/contract/principal.ts';
import { percentEncode } from './principals.ts';

/** Number of 16-bit groups in the /64 network prefix of an IPv6 address. */
const NETWORK_GROUPS = 4;

/** Returns the identity of a client that has no login. `::1` gets the same identity as `127.0.0.1`. */
export function addressPrincipal(address: string): ClientPrincipal {
  const network = ipv4AddressOrIpv6Prefix(address);
  return `address:${network === '::1' ? '127.0.0.1' : percentEncode(network)}`;
}

/** Converts an IPv4-mapped address (`::ffff:10.0.0.7`), as a dual-stack socket reports it, to plain IPv4. */
export function unmapIpv4(address: string): string {
  return address.toLowerCase().replace(/^::ffff:(?=\d+\.)/u, '');
}

/**
 * Returns the part of an address that identifies a client: a whole IPv4 address, or the /64 prefix of an IPv6
 * address, since one machine may use any address in its /64. A link-local address is returned whole, because
 * all machines on a link share its prefix.
 */
export function ipv4AddressOrIpv6Prefix(address: string): string {
  const plain = unmapIpv4(address);
  // The library rejects some valid zones, such as `%eth0.100`.
  const [withoutZone = ''] = plain.split('%');
  if (plain === '::1' || plain.startsWith('fe80:') || !ipaddr.IPv6.isValid(withoutZone)) return plain;
  const groups = ipaddr.IPv6.parse(withoutZone).parts.slice(0, NETWORK_GROUPS);
  return `${groups.map((group) => group.toString(16)).join(':')}::/64`;
}

const GROUPS = 8;
/** Number of 16-bit groups in the /64 network prefix of an IPv6 address. */
const NETWORK_GROUPS = 4;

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
  if (!plain.includes(':') || plain === '::1' || plain.startsWith('fe80:')) return plain;
  const [front = [], back = []] = plain.split('::').map((part) => part.split(':').filter(Boolean));
  // Count the groups that are written out. A dotted IPv4 address at the end counts as two groups.
  const given = front.length + back.length + (plain.includes('.') ? 1 : 0);
  const groups = [...front, ...Array.from({ length: GROUPS - given }, () => '0'), ...back];
  return `${groups.slice(0, NETWORK_GROUPS).join(':')}::/64`;
}

/**
 * Returns true for loopback addresses and `localhost`. Any other host name may resolve to another machine.
 */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127\.\d+\.\d+\.\d+$/.test(host);
}

/**
 * Returns a host name as it is compared and certified: in lower case and without a trailing dot. Do not resolve
 * the result, because the dot tells the resolver to skip its search domains.
 */
export function canonicalHost(host: string): string {
  return host.toLowerCase().replace(/\.$/u, '');
}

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

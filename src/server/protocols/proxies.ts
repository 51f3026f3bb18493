/**
 * Recognizes the proxies in `trustedProxies`, and finds the address of the client behind a proxy
 * (principals.ts).
 */
import type { IncomingMessage } from 'node:http';
import { BlockList, isIP } from 'node:net';

import { unmapIpv4 } from '../../wire/names/client-address.ts';

type ProxiedRequest = Pick<IncomingMessage, 'headers' | 'socket'>;

export class TrustedProxies {
  readonly #listed = new BlockList();

  /** `listed` contains the trusted proxies: IP addresses, and networks in the form `10.0.0.0/8`. */
  constructor(listed: readonly string[]) {
    for (const each of listed) {
      const [network = '', bits] = each.split('/');
      if (bits === undefined) this.#listed.addAddress(network, ipFamilyOf(network));
      else this.#listed.addSubnet(network, Number(bits), ipFamilyOf(network));
    }
  }

  /** Returns true if the request comes from a trusted proxy and has an `X-Forwarded-For` header. */
  isForwarded({ headers, socket }: ProxiedRequest): boolean {
    return headers['x-forwarded-for'] !== undefined && this.#isTrustedProxy(socket.remoteAddress ?? '');
  }

  /**
   * Returns the client's IP address. If a trusted proxy sent the request with a valid `X-Forwarded-For`
   * header, the address is taken from that header.
   */
  addressOf(request: ProxiedRequest): string {
    const address = request.socket.remoteAddress ?? '';
    return unmapIpv4((this.isForwarded(request) ? this.#forwardedAddress(request) : null) ?? address);
  }

  #forwardedAddress({ headers }: ProxiedRequest): string | null {
    const named = String(headers['x-forwarded-for'] ?? '')
      .split(',')
      .map((each) => withoutPort(each.trim()));
    const client = named.findLast((each) => !this.#isTrustedProxy(each)) ?? named[0] ?? '';
    return isIP(client) === 0 ? null : client;
  }

  #isTrustedProxy(address: string): boolean {
    return isIP(address) !== 0 && this.#listed.check(address, ipFamilyOf(address));
  }
}

/** Removes the port from an address. Some proxies write `10.0.0.7:51234` or `[2001:db8::7]:51234`. */
function withoutPort(address: string): string {
  return /^(?:\[([^\]]*)\](?::\d+)?|([\d.]+):\d+)$/u.exec(address)?.slice(1).find(Boolean) ?? address;
}

function ipFamilyOf(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 6 ? 'ipv6' : 'ipv4';
}

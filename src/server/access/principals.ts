/**
 * Determines the principal of each request: the client identity to which rights and limits apply. If the request comes
 * through a proxy that is listed in `trustedProxies`, the principal is the client behind the proxy:
 *
 *   sender                            the principal is the first of these that is available
 *   a client                          its certificate, its token, its address
 *   a listed proxy                    the token in the request, the address in `X-Forwarded-For`
 *   a listed proxy without header     as for a client
 *
 * HAProxy writes the header with `option forwardfor`, nginx with `$proxy_add_x_forwarded_for`. Each proxy appends the
 * address from which it was reached. So the client is the last address that is not a listed proxy; the client may have
 * forged the addresses before that one. If all addresses in the header are listed proxies, for example because a whole
 * network is listed, the client is the first address.
 */
import type { IncomingMessage } from 'node:http';
import type { ClientPrincipal } from '../../kv/contract/principal.ts';
import { addressPrincipal } from '../../wire/names/principals.ts';
import type { Authenticator } from './authenticator.ts';
import { TrustedProxies } from './proxies.ts';

type IncomingRequest = Pick<IncomingMessage, 'headers' | 'socket'>;

export class PrincipalResolver {
  readonly #access: Pick<Authenticator, 'principalOf' | 'tokenPrincipalOf'> | null;
  readonly #proxies: TrustedProxies;
  readonly #resolved = new WeakMap<IncomingRequest, ClientPrincipal>();

  /** `proxies` lists the trusted proxies: addresses, and networks in the form `10.0.0.0/8`. */
  constructor(
    access: Pick<Authenticator, 'principalOf' | 'tokenPrincipalOf'> | null,
    proxies: readonly string[],
  ) {
    this.#access = access;
    this.#proxies = new TrustedProxies(proxies);
  }

  /** Returns the principal of the request, and remembers the result for `hasChanged`. */
  resolve(request: IncomingRequest): ClientPrincipal {
    const principal = this.#identifyClient(request);
    // Remember the principal only if authentication is on. Without authentication the principal cannot change, and
    // adding a map entry for every etcd call is expensive.
    if (this.#access !== null) this.#resolved.set(request, principal);
    return principal;
  }

  /**
   * Returns true if the request's client identity has changed since `resolve(request)` was called. For example, a
   * client sent both a certificate and a token, and the certificate was revoked later. The client is then identified by
   * its token, and its connection must lose the rights of the certificate.
   */
  hasChanged(request: IncomingRequest): boolean {
    const known = this.#resolved.get(request);
    return known !== undefined && known !== this.#identifyClient(request);
  }

  #identifyClient(request: IncomingRequest): ClientPrincipal {
    // If a trusted proxy has forwarded the request, ignore the TLS certificate: it belongs to the proxy, and the client
    // must not get the proxy's rights. This holds even if `X-Forwarded-For` has no valid address.
    const named = this.#proxies.isForwarded(request)
      ? this.#access?.tokenPrincipalOf(request)
      : this.#access?.principalOf(request);
    return named ?? addressPrincipal(this.addressOf(request));
  }

  /**
   * Returns the client's full IP address, for logs. A principal name, in contrast, contains only the /64 network of an
   * IPv6 address.
   */
  addressOf(request: IncomingRequest): string {
    return this.#proxies.addressOf(request);
  }
}

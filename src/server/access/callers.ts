/**
 * Determines the caller of each request: the client identity to which rights and limits apply. If the request comes
 * through a proxy that is listed in `trustedProxies`, the caller is the client behind the proxy:
 *
 *   sender                            the caller is the first of these that is available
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
import type { ClientCaller } from '../../kv/contract/caller.ts';
import { callerAt } from '../../wire/names/callers.ts';
import type { Access } from './access.ts';
import { Proxies } from './proxies.ts';

type Request = Pick<IncomingMessage, 'headers' | 'socket'>;

export class Callers {
  readonly #access: Pick<Access, 'callerOf' | 'holderOf'> | null;
  readonly #proxies: Proxies;
  readonly #known = new WeakMap<Request, ClientCaller>();

  /** `proxies` lists the trusted proxies: addresses, and networks in the form `10.0.0.0/8`. */
  constructor(access: Pick<Access, 'callerOf' | 'holderOf'> | null, proxies: readonly string[]) {
    this.#access = access;
    this.#proxies = new Proxies(proxies);
  }

  /** Returns the caller (client identity) of the request, and remembers the result for `hasChanged`. */
  of(request: Request): ClientCaller {
    const caller = this.#find(request);
    // Remember the caller only if authentication is on. Without authentication the caller cannot change, and adding a
    // map entry for every etcd call is expensive.
    if (this.#access !== null) this.#known.set(request, caller);
    return caller;
  }

  /**
   * Returns true if the request's client identity has changed since `of(request)` was called. For example, a client
   * sent both a certificate and a token, and the certificate was revoked later. The client is then identified by its
   * token, and its connection must lose the rights of the certificate.
   */
  hasChanged(request: Request): boolean {
    const known = this.#known.get(request);
    return known !== undefined && known !== this.#find(request);
  }

  #find(request: Request): ClientCaller {
    // If a trusted proxy has forwarded the request, ignore the TLS certificate: it belongs to the proxy, and the client
    // must not get the proxy's rights. This holds even if `X-Forwarded-For` has no valid address.
    const named = this.#proxies.isForOthers(request)
      ? this.#access?.holderOf(request)
      : this.#access?.callerOf(request);
    return named ?? callerAt(this.addressOf(request));
  }

  /**
   * Returns the client's full IP address, for logs. A caller name, in contrast, contains only the /64 network of an
   * IPv6 address.
   */
  addressOf(request: Request): string {
    return this.#proxies.addressOf(request);
  }
}

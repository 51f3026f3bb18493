/**
 * Determines the caller of each request. A proxy sends the requests of many clients. If it is listed in
 * `trustedProxies`, the client is the caller, not the proxy:
 *
 *   sender                            caller
 *   a client                          its certificate, else its token, else its address
 *   a listed proxy                    the token in the request, else the address in `X-Forwarded-For`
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

  /** Returns the caller of the request, and remembers it for `hasChanged`. */
  of(request: Request): ClientCaller {
    const caller = this.#find(request);
    // Without credentials the caller cannot change, and an entry for each call of an etcd client is expensive.
    if (this.#access !== null) this.#known.set(request, caller);
    return caller;
  }

  /**
   * Returns true if the request now has a different caller than `of` returned. This happens if a client sent both a
   * certificate and a token, and the certificate was revoked: its connection must not keep the certificate's rights.
   */
  hasChanged(request: Request): boolean {
    const known = this.#known.get(request);
    return known !== undefined && known !== this.#find(request);
  }

  #find(request: Request): ClientCaller {
    // For a forwarded request only the token counts, even if `X-Forwarded-For` has no valid address. The client must
    // not get the rights of the proxy's certificate.
    const named = this.#proxies.isForOthers(request)
      ? this.#access?.holderOf(request)
      : this.#access?.callerOf(request);
    return named ?? callerAt(this.addressOf(request));
  }

  /**
   * Returns the client's IP address for logs. An IPv6 address is complete, whereas a caller has only its /64 network.
   */
  addressOf(request: Request): string {
    return this.#proxies.addressOf(request);
  }
}

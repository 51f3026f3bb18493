/**
 * Decides which cross-origin web pages may use this node. Only the consoles that other members serve are
 * allowed, so that an open console keeps working when the node that served it fails. Such a page is
 * recognized by its `Origin` header, which must be the client address of a member.
 */
import { consoleOriginsOf } from '../../wire/names/console-origins.ts';

export class ConsoleOrigins {
  readonly #scheme: string;
  /**
   * The origins of each member's console, as browsers send them in `Origin`. Removed members keep their
   * entries.
   */
  readonly #origins = new Map<string, readonly string[]>();

  /** `isSecure` is true if the cluster uses TLS. Pages that were loaded over plain HTTP are then rejected. */
  constructor(isSecure: boolean) {
    this.#scheme = isSecure ? 'https' : 'http';
  }

  /**
   * Allows the console of a member. `client` is the client address that the member reports, as `host:port`.
   */
  addMember(member: string, client: string): void {
    this.#origins.set(member, consoleOriginsOf(`${this.#scheme}://${client}`));
  }

  /**
   * Whether a page is the console of this node or of a current member, and so may also write. A page is this
   * node's own if its origin has the request's `Host`, as behind a tunnel or a proxy. The listener has
   * checked that name.
   */
  isConsole(origin: string, host: string | undefined, isMember: (id: string) => boolean): boolean {
    if (host !== undefined && [`${this.#scheme}://${host}`, `https://${host}`].includes(origin)) return true;
    return [...this.#origins].some(([member, origins]) => origins.includes(origin) && isMember(member));
  }

  isAllowed(origin: string): boolean {
    return [...this.#origins.values()].some((origins) => origins.includes(origin));
  }
}

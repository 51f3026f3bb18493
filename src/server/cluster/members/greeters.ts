/**
 * Remembers who has greeted this node. A member sends join requests to each member that is not connected
 * (join-scheduler.ts). For a node that knows no current member, such a greeting is the only way to learn
 * where to ask for the membership:
 *
 *   this node     follows the greeting of
 *   is empty      any member of a cluster with its cluster name
 *   has data      a node with its cluster id, which reports that it joined after the newest membership that this
 *                 node knows
 *
 * A node that is connected to a quorum follows no greeting. Every membership change passes through that
 * quorum, so the node learns of it from members that it already trusts.
 *
 * With TLS, a node also ignores the certificates of nodes that it knows to be removed, because they could forge
 * a greeting. Without TLS such a sender could claim another name.
 */
import { MAX_MEMBERS } from '../../config/setting-kinds.ts';

export class Greeters {
  /** The peer address of each greeter by its name, ordered by the latest greeting. */
  readonly #addresses = new Map<string, string>();

  get names(): Iterable<string> {
    return this.#addresses.keys();
  }

  addressOf(name: string): string | null {
    return this.#addresses.get(name) ?? null;
  }

  /**
   * Keeps only the latest `MAX_MEMBERS` greeters, because without TLS a sender can claim any name. Members
   * repeat their greeting every second, so they are not displaced for long.
   */
  add(name: string, address: string): void {
    this.#addresses.delete(name);
    this.#addresses.set(name, address);
    const [oldest] = this.#addresses.keys();
    if (oldest !== undefined && this.#addresses.size > MAX_MEMBERS) this.#addresses.delete(oldest);
  }

  clear(): void {
    this.#addresses.clear();
  }
}

/**
 * Remembers who has greeted this node. A member sends join requests to each member that is not connected
 * (join-scheduler.ts). For a node that knows no current member, such a greeting is the only way to learn
 * where to ask for the membership:
 *
 *   this node     follows the greeting of
 *   is empty      any member of a cluster with its cluster name
 *   has data      a node with its cluster id and its history, which joined after the newest membership that this
 *                 node knows. A removed member joined before its removal, so it does not qualify
 *
 * A node that is connected to a quorum follows no greeting. Every change of members passes through that
 * quorum, so the node learns of it from members that it already trusts.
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

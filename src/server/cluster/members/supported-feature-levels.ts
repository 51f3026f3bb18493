/**
 * Tracks the feature levels (format and protocol versions) that the members support
 * (docs/internals/storage.md#feature-levels). A member's level counts only after the member has been
 * connected for ten seconds. So if a new version fails right after its start, the cluster's level has not
 * been raised yet, and the node can still be downgraded. A cluster that has never had an older
 * version does not wait.
 */
import type { Millis } from '../../../base/clock.ts';
import type { MemberId } from '../../../raft/contract/types.ts';
import type { HostClock } from '../../host/node-host.ts';

const CONNECTED_MS: Millis = 10_000;

export class SupportedFeatureLevels {
  readonly #clock: Pick<HostClock, 'now'>;
  readonly #own: number;
  readonly #startedAt: Millis;
  #waitMs: Millis;
  readonly #peers = new Map<MemberId, { readonly level: number; readonly since: Millis }>();

  /** `own` is the highest feature level (format and protocol version) that this node supports. */
  constructor(clock: Pick<HostClock, 'now'>, own: number, { isNewCluster = false } = {}) {
    this.#waitMs = isNewCluster ? 0 : CONNECTED_MS;
    this.#clock = clock;
    this.#own = own;
    this.#startedAt = clock.now();
  }

  /** Returns the highest level that both this node and the peer support. */
  linkUp(peer: MemberId, level: number): number {
    this.#peers.set(peer, { level, since: this.#clock.now() });
    if (level < this.#own) this.#waitMs = CONNECTED_MS;
    return Math.min(level, this.#own);
  }

  /** Whether the peer is connected, and both it and this node support `level`. */
  isSharedWith(peer: MemberId, level: number): boolean {
    return Math.min(this.#peers.get(peer)?.level ?? 0, this.#own) >= level;
  }

  linkDown(peer: MemberId): void {
    this.#peers.delete(peer);
  }

  /**
   * Returns the highest feature level (format and protocol version) that all `members` support. Returns null
   * unless all of them have been connected for long enough.
   */
  highestCommonLevel(members: readonly MemberId[], self: MemberId): number | null {
    const since = this.#clock.now() - this.#waitMs;
    if (this.#startedAt > since) return null;
    let common = this.#own;
    for (const id of members) {
      if (id === self) continue;
      const peer = this.#peers.get(id);
      if (peer === undefined || peer.since > since) return null;
      common = Math.min(common, peer.level);
    }
    return common;
  }
}

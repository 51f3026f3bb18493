import type { Millis } from '../../raft/contract/types.ts';
import type { LinkWarning } from '../../transport/index.ts';
import type { Logger } from '../contract/logger.ts';

/**
 * How long the node's status keeps showing that two processes use the same node id. While the conflict lasts, the
 * transport repeats its warning every 30 s, which restarts this time.
 */
const HOLDS_MS = 60_000;

/** Collects warnings about connections for the node's status. */
export class LinkReports {
  readonly #contestedAt = new Map<string, Millis>();

  take({ kind, peer, code, message }: LinkWarning, log: Logger, now: Millis): void {
    log.warn({ kind, peer, code }, message);
    if (kind === 'contested' && peer !== null) this.#contestedAt.set(peer, now);
  }

  /** Returns the node ids that are each in use by two processes at the same time. */
  contested(now: Millis): readonly string[] {
    return [...this.#contestedAt].flatMap(([peer, at]) => (now - at < HOLDS_MS ? [peer] : []));
  }
}

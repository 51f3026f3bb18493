import type { Millis } from '../../base/clock.ts';
import type { LinkWarning } from '../../transport/index.ts';
import type { Logger } from '../host/logger.ts';

/**
 * How long the node's status keeps showing that two processes use the same node id. While the conflict lasts,
 * the transport repeats its warning every 30 s, which restarts this time.
 */
export const DUPLICATE_EXPIRY_MS = 60_000;

/** Collects warnings about connections for the node's status. */
export class LinkWarningLog {
  readonly #duplicateAt = new Map<string, Millis>();

  record({ kind, peer, code, message }: LinkWarning, log: Logger, now: Millis): void {
    log.warn({ kind, peer, code }, message);
    if (kind === 'duplicate' && peer !== null) this.#duplicateAt.set(peer, now);
  }

  /** Returns the node ids that are each in use by two processes at the same time. */
  duplicateIds(now: Millis): readonly string[] {
    return [...this.#duplicateAt].flatMap(([peer, at]) => (now - at < DUPLICATE_EXPIRY_MS ? [peer] : []));
  }
}

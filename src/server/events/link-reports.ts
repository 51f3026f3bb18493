import type { Millis } from '../../raft/contract/types.ts';
import type { LinkWarning } from '../../transport/index.ts';
import type { Logger } from '../contract/logger.ts';

/**
 * How long a warning about two processes with the same id stays in the status. The transport repeats the warning every
 * 30 s while it is true.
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

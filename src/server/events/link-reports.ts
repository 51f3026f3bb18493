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
  readonly #settings = new Set<string>();
  readonly #contestedAt = new Map<string, Millis>();

  take({ kind, peer, code, message }: LinkWarning, log: Logger, now: Millis): void {
    log.warn({ kind, peer, code }, message);
    if (kind === 'settings') this.#settings.add(message);
    if (kind === 'contested' && peer !== null) this.#contestedAt.set(peer, now);
  }

  /** The warning messages about settings that differ between this node and a peer. */
  get settingsDiffer(): readonly string[] {
    return [...this.#settings];
  }

  /** Returns the node ids that are each in use by two processes at the same time. */
  contested(now: Millis): readonly string[] {
    return [...this.#contestedAt].flatMap(([peer, at]) => (now - at < HOLDS_MS ? [peer] : []));
  }
}

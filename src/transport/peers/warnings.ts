import { printableMessage } from '../../base/printable.ts';
import { type Endpoint, formatEndpoint } from '../../wire/names/endpoints.ts';
import type { LinkWarning } from './peer-links-types.ts';

export const REPEAT_MS = 30_000;
/**
 * The maximum number of warnings that are remembered to suppress repeats. A limit is needed, because
 * untrusted senders can cause any number of different warnings.
 */
const MAX_CACHE_ENTRIES = 256;

/** A warning may quote untrusted text from a peer, and is shown in terminals. */
export function sanitizeWarning(warning: LinkWarning): LinkWarning {
  const { peer, message } = warning;
  return {
    ...warning,
    peer: peer === null ? null : printableMessage(peer),
    message: printableMessage(message),
  };
}

/**
 * Suppresses repeats of a warning for 30 s, because a failing connection is retried several times a second.
 */
export class WarningFilter {
  readonly #reportedAt = new Map<string, number>();

  shouldReport(warning: LinkWarning, nowMs: number): boolean {
    const key = `${warning.kind} ${warning.peer ?? ''} ${warning.message}`;
    const reportedAt = this.#reportedAt.get(key);
    if (reportedAt !== undefined && nowMs - reportedAt < REPEAT_MS) return false;
    if (this.#reportedAt.size >= MAX_CACHE_ENTRIES) this.#reportedAt.clear();
    this.#reportedAt.set(key, nowMs);
    return true;
  }
}

export function wrongServerWarning(peer: string, address: Endpoint, reason: string): LinkWarning {
  const message = `cannot connect to ${peer} at its peer address ${formatEndpoint(address)}: ${reason}`;
  return { kind: 'wrongServer', peer, code: 'WRONG_NODE', message };
}

export function duplicateNodeWarning(peer: string): LinkWarning {
  const message = `two processes are running as ${peer}, with the same data directory or a copy of it; stop one of them`;
  return { kind: 'duplicate', peer, code: 'WRONG_NODE', message };
}

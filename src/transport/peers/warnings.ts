import { formatEndpoint } from '../../wire/names/endpoints.ts';
import type { Endpoint } from '../../wire/names/endpoints.ts';
import type { LinkWarning } from './peer-links-io.ts';

const REPEAT_MS = 30_000;
/**
 * The maximum number of warnings that are remembered to suppress repeats. A limit is needed, because untrusted senders
 * can cause any number of different warnings.
 */
const REMEMBERED_MAX = 256;

/** The maximum length of a warning. It equals the limit for a refusal's message (wire/messages/shared-shapes.ts). */
const LENGTH_MAX = 4_096;
/** Characters that move the cursor, colour the screen or change the direction of the text. */
const UNSEEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/**
 * Replaces control characters in a warning. A warning may quote untrusted text from a peer, and is shown in terminals.
 */
export function legible(warning: LinkWarning): LinkWarning {
  const { peer, message } = warning;
  return { ...warning, peer: peer === null ? null : plain(peer), message: plain(message) };
}

function plain(text: string): string {
  return text.slice(0, LENGTH_MAX).replace(UNSEEN, '\uFFFD');
}

/** Suppresses repeats of a warning for 30 s, because a failing connection is retried several times a second. */
export class WarningFilter {
  readonly #saidAt = new Map<string, number>();

  passes(warning: LinkWarning, nowMs: number): boolean {
    const key = `${warning.kind} ${warning.peer ?? ''} ${warning.message}`;
    const saidAt = this.#saidAt.get(key);
    if (saidAt !== undefined && nowMs - saidAt < REPEAT_MS) return false;
    if (this.#saidAt.size >= REMEMBERED_MAX) this.#saidAt.clear();
    this.#saidAt.set(key, nowMs);
    return true;
  }
}

export function foreign(peer: string, address: Endpoint, reason: string): LinkWarning {
  const message = `cannot connect to ${peer} at its peer address ${formatEndpoint(address)}: ${reason}`;
  return { kind: 'foreign', peer, code: 'WRONG_NODE', message };
}

export function contested(peer: string): LinkWarning {
  const message = `two processes run as ${peer}, with the same data directory or a copy of it; stop one of them`;
  return { kind: 'contested', peer, code: 'WRONG_NODE', message };
}

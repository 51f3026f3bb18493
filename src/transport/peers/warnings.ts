import { formatEndpoint } from '../../wire/names/endpoints.ts';
import type { Endpoint } from '../../wire/names/endpoints.ts';
import type { LinkWarning } from './peer-links-io.ts';

const REPEAT_MS = 30_000;
/**
 * The most warnings that are remembered to suppress repeats. Untrusted senders can cause any number of different ones.
 */
const REMEMBERED_MAX = 256;

/** The most characters in a warning, the same limit as for the message of a refusal (wire/messages/shared-shapes.ts). */
const LENGTH_MAX = 4_096;
/** Characters that move the cursor, colour the screen or change the direction of the text. */
const UNSEEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** Replaces control characters in a warning, because it may quote text from the peer and is read in a terminal. */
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

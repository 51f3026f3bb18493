/**
 * Converts the `fence` option to its wire form. A fence names a lock and a fencing token. A program sends it with a
 * write to prove that the program still holds the lock.
 */
import type { Fence } from '../../wire/messages/client-protocol.ts';
import { QuorateError } from '../../wire/errors.ts';
import { lineOf, ticketKey } from '../../wire/keys/ticket-prefixes.ts';
import { wholeNumber } from './checked-options.ts';
import { keyBytes, keyText } from './keys.ts';
import type { FenceChoice, Grant, Line } from './options.ts';

/**
 * If `write` fails with FENCED (a stale fencing token), adds the lock's key and the token to the error message. A
 * program that holds several locks can then tell which lock it has lost.
 */
export function withTicketNamed<T>(fence: Fence | undefined, write: Promise<T>): Promise<T> {
  if (fence === undefined) return write;
  return write.catch((error: unknown) => {
    if (!QuorateError.is(error) || error.code !== 'FENCED') throw error;
    const shown = keyText(ticketKey(fence.line, fence.token));
    const { outcome, details, cause } = error;
    throw new QuorateError('FENCED', `${error.message}; the write had ${shown}`, {
      outcome,
      details,
      cause,
    });
  });
}

export function fenceOf(options: FenceChoice): { readonly fence?: Fence } {
  return 'fence' in options ? { fence: fenceFrom(options.fence) } : {};
}

export function fenceFrom(grant: Grant | undefined): Fence {
  const line = lineFrom(grant);
  return { line, token: wholeNumber('token', grant?.token, 1) };
}

export function lineFrom(line: Line | undefined): Uint8Array {
  if (typeof line === 'object' && line !== null) {
    if ('line' in line) return keyBytes(line.line, undefined);
    if ('lock' in line) return lineOf('lock', line.lock);
    if ('election' in line) return lineOf('election', line.election);
  }
  throw new QuorateError('INVALID_ARGUMENT', 'a fence needs a lock or an election, and a token');
}

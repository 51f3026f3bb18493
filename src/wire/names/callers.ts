/**
 * Creates caller identities (kv/contract/caller.ts), and validates those that another node sends. A caller consists of
 * printable ASCII characters, so its length is its size in bytes and it cannot contain terminal escapes.
 */
import type { Caller, ClientCaller } from '../../kv/contract/caller.ts';
import { networkOf } from './networks.ts';
import { encoder } from '../bytes/text-coders.ts';

/**
 * Maximum length of a caller, in characters; longer names are truncated. A name in a certificate has at most 64
 * characters (X.520), and percent-encoding turns each into at most 12.
 */
const CALLER_LENGTH_MAX = 800;
const CALLER = /^(?:cert|token|address):[!-~]*$/u;

const NAME_LENGTH_MAX = CALLER_LENGTH_MAX - 'address:'.length;

export function callerNamed(kind: 'cert' | 'token', name: string): ClientCaller {
  return `${kind}:${printable(name)}`;
}

/** Returns the caller for a client that is known only by its address. Both loopback addresses give the same caller. */
export function callerAt(address: string): ClientCaller {
  const network = networkOf(address);
  return `address:${network === '::1' ? '127.0.0.1' : printable(network)}`;
}

export function isCaller(text: string): text is Caller {
  return text === 'node' || (text.length <= CALLER_LENGTH_MAX && CALLER.test(text));
}

/** Percent-encodes `%` and everything except visible ASCII, as in a URL, and truncates the result. */
function printable(name: string): string {
  const text = name.replace(/[^!-$&-~]/gu, (character) =>
    Array.from(encoder.encode(character), percentHex).join(''),
  );
  return text.slice(0, NAME_LENGTH_MAX);
}

function percentHex(byte: number): string {
  return `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
}

/**
 * Creates and validates callers: the strings that identify clients, such as `cert:app` (kv/contract/caller.ts). Such a
 * string contains only printable ASCII, so its length equals its size in bytes, and it cannot contain terminal escapes.
 */
import type { Caller, ClientCaller } from '../../kv/contract/caller.ts';
import { networkOf } from './networks.ts';
import { encoder } from '../bytes/text-coders.ts';

/**
 * Maximum length of a client identity such as `cert:app`, in characters; longer names are truncated. Any certificate
 * name fits: it has at most 64 characters (X.520), and percent-encoding turns each character into at most 12.
 */
const CALLER_LENGTH_MAX = 800;
const CALLER = /^(?:cert|token|address):[!-~]*$/u;

export function callerNamed(kind: 'cert' | 'token', name: string): ClientCaller {
  return `${kind}:${printable(name)}`;
}

/** Returns the identity of a client that has no certificate or token. `::1` gets the same identity as `127.0.0.1`. */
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
  return text.slice(0, CALLER_LENGTH_MAX - 'address:'.length);
}

function percentHex(byte: number): string {
  return `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
}

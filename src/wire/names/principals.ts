/**
 * Creates and validates principals: the strings that identify clients, such as `user:app`
 * (kv/contract/principal.ts). Such a string contains only printable ASCII, so its length equals its size in
 * bytes, and it cannot contain terminal escapes.
 */
import type { ClientPrincipal, Principal } from '../../kv/contract/principal.ts';
import { encoder } from '../bytes/text-coders.ts';

/**
 * Maximum length of a client identity such as `user:app`, in characters; longer names are truncated. Any
 * certificate name fits: it has at most 64 characters (X.520), and percent-encoding turns each character into
 * at most 12.
 */
const MAX_PRINCIPAL_LENGTH = 800;
const PRINCIPAL = /^(?:user|address):[!-~]*$/u;

export function userPrincipal(name: string): ClientPrincipal {
  return `user:${percentEncode(name)}`;
}

export function isPrincipal(text: string): text is Principal {
  return text === 'node' || (text.length <= MAX_PRINCIPAL_LENGTH && PRINCIPAL.test(text));
}

/**
 * Percent-encodes `%`, `"`, `#`, `*` and everything except visible ASCII, as in a URL, and truncates the
 * result. The access rules hold the names of users and roles in this form.
 */
export function percentEncode(name: string): string {
  const text = name.replace(/[^!$&-)+-~]/gu, (character) =>
    Array.from(encoder.encode(character), percentHex).join(''),
  );
  return text.slice(0, MAX_PRINCIPAL_LENGTH - 'address:'.length);
}

function percentHex(byte: number): string {
  return `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
}

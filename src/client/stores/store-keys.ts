/** Converts the names and durations of the libraries to valid keys and TTLs. */
import { createHash } from 'node:crypto';

import { MAX_TTL_MS } from '../../wire/defaults.ts';

/** Far below the key size limit, because visitors choose these names and nodes keep all keys in memory. */
const MAX_PLAIN_NAME_LENGTH = 256;

/** Converts a name to text as Redis clients do, with U+FFFD in place of each lone surrogate. */
export function toWellFormed(name: string | number): string {
  return String(name).replaceAll(/\p{Surrogate}/gu, '\ufffd');
}

/**
 * Returns a valid key for any name. Empty and long names are hashed. So is a name that looks like a hash,
 * which could otherwise address the key of another name.
 */
export function storeKey(name: string | number): string {
  const text = toWellFormed(name);
  if (text !== '' && text.length <= MAX_PLAIN_NAME_LENGTH && !text.startsWith('sha256:')) return text;
  return `sha256:${createHash('sha256').update(text).digest('hex')}`;
}

/** Returns the nearest valid TTL. The libraries also accept fractions, negative durations and `Infinity`. */
export function clampTtl(durationMs: number): number {
  return Math.min(Math.max(Math.ceil(durationMs), 1), MAX_TTL_MS);
}

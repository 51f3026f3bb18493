/**
 * What the stores for other libraries share: their namespace, keys, TTLs and deadlines.
 *
 * Every request of a store runs outside an enclosing `transact`, as it would with Redis. A library cannot use
 * `tx`, and Keyv would swallow the error that reports a bypassed transaction.
 */
import { createHash } from 'node:crypto';

import { MAX_TTL_MS } from '../../wire/defaults.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import { IDENTITY_CODEC } from '../arguments/codec.ts';
import type { DeleteRange } from '../arguments/delete-ranges.ts';
import { START_DEADLINE } from '../arguments/start-deadline.ts';
import type { Namespace } from '../namespace.ts';

/** Far below the key size limit, because visitors choose these names and nodes keep all keys in memory. */
const MAX_PLAIN_NAME_LENGTH = 256;

/** Returns the namespace of a store. A store encodes its own values, so the codec of `db` must not apply. */
export function storeNamespace(db: Namespace, prefix: string): Namespace {
  // `instanceof` would reject a client of the other package or module format.
  if (typeof db?.namespace !== 'function') {
    throw invalidArgumentError(
      'the first argument of a store must be a client or a namespace',
      'pass the result of await connect()',
    );
  }
  return db.namespace(prefix).withCodec(IDENTITY_CODEC);
}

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

/**
 * Returns a view in which the client's `timeoutMs` is the deadline of one call. Web requests keep arriving
 * while the cluster is slow, so a timeout that restarts on progress would never limit their wait.
 */
export function withDeadline(db: Namespace): Namespace {
  const remaining = db[START_DEADLINE]();
  return remaining();
}

/** Deletes a key or a range, and returns whether any key existed. */
export async function deleteKeys(db: Namespace, target: string | DeleteRange): Promise<boolean> {
  return (await db.outsideTransaction(() => db.delete(target))).deleted > 0;
}

/** Returns the nearest valid TTL. The libraries also accept fractions, negative durations and `Infinity`. */
export function clampTtl(durationMs: number): number {
  return Math.min(Math.max(Math.ceil(durationMs), 1), MAX_TTL_MS);
}

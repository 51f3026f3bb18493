/**
 * What the stores for other libraries share: the namespace that holds their keys, and the TTLs of those keys.
 */
import { MAX_TTL_MS } from '../../wire/defaults.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import { IDENTITY_CODEC } from '../arguments/codec.ts';
import type { Namespace } from '../namespace.ts';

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

/** Returns the nearest valid TTL. The libraries also accept fractions, negative durations and `Infinity`. */
export function clampTtl(durationMs: number): number {
  return Math.min(Math.max(Math.ceil(durationMs), 1), MAX_TTL_MS);
}

/** Keeps the keys of stores apart, so that clearing one store deletes nothing else. */
import { invalidArgumentError } from '../../wire/errors.ts';
import { describeValue } from '../arguments/checked-options.ts';
import { IDENTITY_CODEC } from '../arguments/codec.ts';
import { FINAL_SEPARATOR } from '../arguments/delete-ranges.ts';
import { VIEW_PROPERTY } from '../arguments/keyspace-view.ts';
import type { Namespace } from '../namespace.ts';

/** The store that uses a prefix. */
export interface PrefixOwner {
  readonly store: 'SessionStore' | 'RateLimitStore' | 'KeyvStore';
  /** Two exclusive owners cannot share a prefix. Other stores of one class can. */
  readonly isExclusive?: boolean;
}

/** Stores that are created per tenant or per request must not use up memory. Later ones are still checked. */
const MAX_CLAIMS_PER_CLIENT = 1_000;

/** The claims are global, because each store's CommonJS bundle has its own copy of this module. */
const CLAIMS = Symbol.for('quorate.storePrefixes');
const globals: typeof globalThis & { [CLAIMS]?: WeakMap<object, Map<string, PrefixOwner>> } = globalThis;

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

/** Throws if the namespace may contain other keys than those of its store, as `sess` contains `session-ttl`. */
export function checkClearable(namespace: Namespace): void {
  const { prefixText } = namespace[VIEW_PROPERTY];
  if (FINAL_SEPARATOR.test(prefixText)) return;
  throw invalidArgumentError(
    `clearing the store could delete other keys, because its prefix ${describeValue(prefixText)} does not end with a separator`,
    'end the prefix with "/" or ":", or delete its keys with the client',
  );
}

/** Records that `owner` uses all keys of `namespace`. Throws if another store of the client uses some. */
export function claimPrefix(namespace: Namespace, owner: PrefixOwner): void {
  const { client, prefixText: prefix } = namespace[VIEW_PROPERTY];
  globals[CLAIMS] ??= new WeakMap();
  const claims = globals[CLAIMS].getOrInsertComputed(client, () => new Map());
  for (const [taken, other] of claims) {
    const overlaps = taken.startsWith(prefix) || prefix.startsWith(taken);
    if (!overlaps || (taken === prefix && other.store === owner.store)) continue;
    throw invalidArgumentError(
      `the keys of this ${owner.store}, under ${describeValue(prefix)}, overlap with those of ` +
        `a ${other.store} under ${describeValue(taken)}`,
      'choose prefixes of which neither begins with the other',
    );
  }
  if (claims.get(prefix)?.isExclusive !== true) {
    if (claims.has(prefix) || claims.size < MAX_CLAIMS_PER_CLIENT) claims.set(prefix, owner);
  } else if (owner.isExclusive === true) {
    throw invalidArgumentError(
      `another ${owner.store} of this client already uses the keys under ${describeValue(prefix)}`,
      'pass a "prefix" to both stores: different ones to separate them, or the same one to share the keys',
    );
  }
}

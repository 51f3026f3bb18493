/**
 * Builds the key prefixes of locks, elections and similar wait queues. Each waiter has a sequential key: a
 * key made of the queue's prefix and the revision that created the key. The code that creates sequential keys
 * and the code that lists them share these functions.
 *
 *   lock jobs/nightly     ~lock/jobs/nightly#0000000000000042
 *   election primary      ~election/primary#0000000000000057
 *
 * Each prefix ends with #, which an escaped name cannot contain, so no prefix is a prefix of another. In a
 * name, # is escaped as %23 and % as %25.
 */
import type { Bytes } from '../../kv/contract/operation-and-query-types.ts';
import { encoder } from '../bytes/text-coders.ts';
import { invalidArgumentError } from '../errors.ts';

export const WAIT_QUEUE_KINDS = ['lock', 'election', 'semaphore', 'queue'] as const;
export type WaitQueueKind = (typeof WAIT_QUEUE_KINDS)[number];

const LONE_SURROGATE = /\p{Surrogate}/u;
const SEQUENTIAL_SUFFIX_DIGITS = 16;

/** Returns the key prefix of the wait queue of the named lock, election, semaphore or queue. */
export function waitQueuePrefix(kind: WaitQueueKind, name: string): Bytes {
  return encoder.encode(`${waitQueueNamePrefix(kind, checkWaitQueueName(kind, name))}#`);
}

/** Returns the key prefix of all wait queues of a kind whose names begin with `start`. */
export function waitQueueNamePrefix(kind: WaitQueueKind, start: string): string {
  return `~${kind}/${start.replaceAll('%', '%25').replaceAll('#', '%23')}`;
}

/** Returns `namespace` followed by `name`. Throws unless `name` is non-empty text and `namespace` is text. */
export function checkWaitQueueName(kind: WaitQueueKind, name: string, namespace = ''): string {
  if (typeof name !== 'string' || name === '' || LONE_SURROGATE.test(name)) {
    throw invalidArgumentError(`${kind} name must be a non-empty string`);
  }
  if (!LONE_SURROGATE.test(namespace)) return namespace + name;
  throw invalidArgumentError(`${kind} "${name}" requires a UTF-8 namespace prefix`);
}

/**
 * Returns the kind and the name of the wait queue that a key or prefix belongs to; null for any other key.
 */
export function parseWaitQueue(key: string): { readonly kind: WaitQueueKind; readonly name: string } | null {
  const [, word, escaped = ''] = /^~(\w+)\/([^#]+)#/u.exec(key) ?? [];
  const kind = WAIT_QUEUE_KINDS.find((each) => each === word);
  return kind === undefined ? null : { kind, name: escaped.replaceAll('%23', '#').replaceAll('%25', '%') };
}

/**
 * Returns the words for a key in messages: `lock "nightly"` for a key of that lock, and else the key in
 * quotes.
 */
export function describeWaitQueue(key: string): string {
  const found = parseWaitQueue(key);
  return found === null ? `"${key}"` : `${found.kind} "${found.name}"`;
}

/**
 * Returns a waiter's key (its sequential key): the wait queue's prefix `waitQueue`, followed by the revision
 * as 16 digits.
 */
export function toSequentialKey(waitQueue: Bytes, revision: number): Bytes {
  return Uint8Array.from([
    ...waitQueue,
    ...encoder.encode(String(revision).padStart(SEQUENTIAL_SUFFIX_DIGITS, '0')),
  ]);
}

/**
 * Maintains the hash of all sessions and their stored responses. The hash is rarely read, and most responses
 * are dropped between two reads. So hashing is lazy: a new or changed item is only marked as pending
 * (`isOpen`).
 *
 *   item added or changed   mark it as pending; hash it when the digest is read, or when too many items are pending
 *   item removed            subtract its hash from the digest, if it was ever hashed
 */

import type { OperationResponse } from '../contract/operation-and-query-types.ts';
import { CanonicalEncoder } from '../digest/canonical-encoder.ts';
import type { Hash128 } from '../digest/murmur128.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { type SessionFields, SessionHasher } from '../digest/state-hash.ts';

/**
 * The hashing state of a session or a stored response. The state is kept on the object itself, because
 * looking it up in a map would cost as much as hashing.
 */
interface DigestItem {
  /** This item's hash as it was added to the digest; null if the item is not in the digest. */
  hash: Hash128 | null;
  /** True if this item is new or has changed, so that it must be hashed before the digest is read. */
  isDirty: boolean;
}

export type HashedSession = SessionFields & DigestItem;

/** A response that a session stores. `response` is null if the request was canceled. */
export interface HashedResponse extends DigestItem {
  readonly session: bigint;
  readonly sequence: number;
  readonly response: OperationResponse | null;
  /** Approximate size of the response, in bytes. */
  readonly bytes: number;
}

/**
 * If more than this many sessions and responses wait to be added to the digest, they are all hashed at once,
 * which takes a millisecond or two. Closed sessions and dropped responses do not count.
 * `#pruneOrHashDirtyItems` checks this limit whenever the backlog has doubled in length.
 */
const MAX_DIRTY = 2_048;
const MAX_DIRTY_BYTES = 1 << 20;
const MIN_PRUNE_LENGTH = 128;

export class SessionDigest {
  readonly #sum = new SetDigest();
  #sessions: HashedSession[] = [];
  #responses: HashedResponse[] = [];
  #backlogBytes = 0;
  #pruneAtLength = MIN_PRUNE_LENGTH;
  readonly #hasher = new SessionHasher();
  readonly #responseBytes = new CanonicalEncoder();

  get value(): SetDigest {
    this.#hashDirty();
    return this.#sum;
  }

  /** Marks a new or changed session as needing to be hashed. */
  markDirty(session: HashedSession): void {
    if (session.isDirty) return;
    session.isDirty = true;
    this.#sessions.push(session);
    this.#pruneOrHashDirtyItems();
  }

  removeSession(session: HashedSession): void {
    session.isDirty = false;
    this.#subtractItemHash(session);
  }

  addResponse(response: HashedResponse): void {
    response.isDirty = true;
    this.#responses.push(response);
    this.#backlogBytes += response.bytes;
    this.#pruneOrHashDirtyItems();
  }

  removeResponse(response: HashedResponse): void {
    response.isDirty = false;
    this.#subtractItemHash(response);
  }

  #pruneOrHashDirtyItems(): void {
    if (!this.#dirtyItemsExceed(this.#pruneAtLength, 2 * MAX_DIRTY_BYTES)) return;
    this.#sessions = this.#sessions.filter(({ isDirty }) => isDirty);
    this.#responses = this.#responses.filter(({ isDirty }) => isDirty);
    this.#backlogBytes = this.#responses.reduce((sum, { bytes }) => sum + bytes, 0);
    if (this.#dirtyItemsExceed(MAX_DIRTY, MAX_DIRTY_BYTES)) this.#hashDirty();
    this.#pruneAtLength = Math.max(MIN_PRUNE_LENGTH, 2 * (this.#responses.length + this.#sessions.length));
  }

  #dirtyItemsExceed(count: number, bytes: number): boolean {
    return this.#responses.length + this.#sessions.length > count || this.#backlogBytes > bytes;
  }

  #hashDirty(): void {
    for (const session of this.#sessions) {
      if (session.isDirty) this.#replaceItemHash(session, this.#hasher.hash(session));
    }
    this.#sessions = [];
    for (const response of this.#responses) {
      if (!response.isDirty) continue;
      this.#responseBytes.write(response.response, response.bytes);
      this.#replaceItemHash(
        response,
        this.#hasher.hashResponse(response.session, response.sequence, this.#responseBytes),
      );
    }
    this.#responses = [];
    this.#backlogBytes = 0;
  }

  #replaceItemHash(member: DigestItem, { a, b, c, d }: Hash128): void {
    this.#subtractItemHash(member);
    member.hash = { a, b, c, d };
    member.isDirty = false;
    this.#sum.add(member.hash);
  }

  #subtractItemHash(member: DigestItem): void {
    if (member.hash === null) return;
    this.#sum.subtract(member.hash);
    member.hash = null;
  }
}

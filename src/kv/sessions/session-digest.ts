/**
 * Maintains the hash of all sessions and their stored replies. The hash is rarely read, and most replies are dropped
 * between two reads. So hashing is lazy: a new or changed item is only marked as pending (`isOpen`).
 *
 *   item added or changed   mark it as pending; hash it when the digest is read, or when too many items are pending
 *   item removed            subtract its hash from the digest, if it was ever hashed
 */
import type { Lanes } from '../digest/murmur128.ts';
import type { Reply } from '../contract/operation.ts';
import { ReplyBytes } from '../digest/reply-bytes.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { type SessionFields, SessionHasher } from '../digest/state-hash.ts';

/**
 * The hashing state of a session or a stored reply. The state is kept on the object itself, because looking it up in a
 * map would cost as much as hashing.
 */
interface Member {
  /** This item's hash as it was added to the digest; null if the item is not in the digest. */
  hash: Lanes | null;
  /** True if this item is new or has changed, so that it must be hashed before the digest is read. */
  isOpen: boolean;
}

export type SessionMember = SessionFields & Member;

/** A reply that a session stores. `reply` is null if the request was cancelled by a `resolve` operation. */
export interface ReplyFields extends Member {
  readonly session: bigint;
  readonly sequence: number;
  readonly reply: Reply | null;
  /** Approximate size of the reply, in bytes. */
  readonly bytes: number;
}

/**
 * If more than this many sessions and replies wait to be added to the digest, they are all hashed at once, which takes
 * a millisecond or two. Closed sessions and dropped replies do not count. `#boundListed` checks this limit whenever the
 * backlog has doubled in length.
 */
const OPEN_MAX = 2_048;
const OPEN_BYTES_MAX = 1 << 20;
const LOOK_THROUGH_MIN = 128;

export class SessionDigest {
  readonly #sum = new SetDigest();
  #sessions: SessionMember[] = [];
  #replies: ReplyFields[] = [];
  #replyBytesListed = 0;
  #lookThroughAt = LOOK_THROUGH_MIN;
  readonly #hasher = new SessionHasher();
  readonly #replyBytes = new ReplyBytes();

  get value(): SetDigest {
    this.#hashOpen();
    return this.#sum;
  }

  /** Marks a new or changed session as needing to be hashed. */
  changed(session: SessionMember): void {
    if (session.isOpen) return;
    session.isOpen = true;
    this.#sessions.push(session);
    this.#boundListed();
  }

  closed(session: SessionMember): void {
    session.isOpen = false;
    this.#takeBack(session);
  }

  kept(reply: ReplyFields): void {
    reply.isOpen = true;
    this.#replies.push(reply);
    this.#replyBytesListed += reply.bytes;
    this.#boundListed();
  }

  forgotten(reply: ReplyFields): void {
    reply.isOpen = false;
    this.#takeBack(reply);
  }

  #boundListed(): void {
    if (!this.#areListed(this.#lookThroughAt, 2 * OPEN_BYTES_MAX)) return;
    this.#sessions = this.#sessions.filter(({ isOpen }) => isOpen);
    this.#replies = this.#replies.filter(({ isOpen }) => isOpen);
    this.#replyBytesListed = this.#replies.reduce((sum, { bytes }) => sum + bytes, 0);
    if (this.#areListed(OPEN_MAX, OPEN_BYTES_MAX)) this.#hashOpen();
    this.#lookThroughAt = Math.max(LOOK_THROUGH_MIN, 2 * (this.#replies.length + this.#sessions.length));
  }

  #areListed(count: number, bytes: number): boolean {
    return this.#replies.length + this.#sessions.length > count || this.#replyBytesListed > bytes;
  }

  #hashOpen(): void {
    for (const session of this.#sessions) if (session.isOpen) this.#add(session, this.#hasher.hash(session));
    this.#sessions = [];
    for (const reply of this.#replies) {
      if (!reply.isOpen) continue;
      this.#replyBytes.write(reply.reply, reply.bytes);
      this.#add(reply, this.#hasher.hashReply(reply.session, reply.sequence, this.#replyBytes));
    }
    this.#replies = [];
    this.#replyBytesListed = 0;
  }

  #add(member: Member, { a, b, c, d }: Lanes): void {
    this.#takeBack(member);
    member.hash = { a, b, c, d };
    member.isOpen = false;
    this.#sum.add(member.hash);
  }

  #takeBack(member: Member): void {
    if (member.hash === null) return;
    this.#sum.subtract(member.hash);
    member.hash = null;
  }
}

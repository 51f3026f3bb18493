/** What the login may do, so that the page offers only that. The nodes still decide each request. */
import type { ResponseOf } from '../../admin/routes.ts';
import { compareKeys, keyText, rangeBoundBytes } from '../../client/arguments/keys.ts';
import { prefixRange } from '../../wire/keys/ranges.ts';
import { parseWaitQueue, type WaitQueueKind } from '../../wire/keys/wait-queue-keys.ts';
import { linkTo } from './address.ts';

/** What a list shows: ordinary keys, or the locks, queues and so on of one kind. */
export type ListingKind = 'key' | WaitQueueKind;

export interface ReadableScope {
  readonly label: string;
  /** Null for a range that no view can list. */
  readonly link: string | null;
}

interface Permission {
  readonly permission: string;
  readonly start: Uint8Array;
  /** Empty if the range has no end. */
  readonly end: Uint8Array;
}

export class LoginPermissions {
  #principal = '';
  #permissions: readonly Permission[] = [];
  #fingerprint = '';

  /** Without a node's response, the page offers everything. */
  constructor(granted: ResponseOf<'permissions'> = { principal: '', permissions: [{ permission: 'all' }] }) {
    this.update(granted);
  }

  /** A text that changes whenever the permissions do. */
  get fingerprint(): string {
    return this.#fingerprint;
  }

  update({ principal, permissions }: ResponseOf<'permissions'>): void {
    this.#fingerprint = JSON.stringify(permissions);
    this.#principal = principal;
    this.#permissions = permissions.map(({ permission, start, end }) => ({
      permission,
      start: Uint8Array.fromBase64(start ?? ''),
      end: Uint8Array.fromBase64(end ?? ''),
    }));
  }

  /** The name of the user; null if the cluster needs no login. */
  get user(): string | null {
    return /^user:(.+)$/su.exec(this.#principal)?.[1] ?? null;
  }

  has(wanted: 'observe' | 'snapshot' | 'all'): boolean {
    return this.#permissions.some(({ permission }) => permission === wanted || permission === 'all');
  }

  mayObserve(): boolean {
    return this.has('observe') || this.has('snapshot');
  }

  mayRevokeLeaseOf(owner: string): boolean {
    return this.has('all') || owner === this.#principal;
  }

  /** The keys of locks and queues do not count. */
  mayWriteSomeKey(): boolean {
    return (
      this.has('all') ||
      this.#permissions.some(({ permission, start }) => permission === 'write' && ownerOf(start) === null)
    );
  }

  mayWrite(key: string): boolean {
    const bytes = rangeBoundBytes(key);
    const covers = ({ permission, start, end }: Permission): boolean =>
      permission === 'write' &&
      compareKeys(start, bytes) <= 0 &&
      (end.length === 0 || compareKeys(bytes, end) < 0);
    return this.has('all') || this.#permissions.some(covers);
  }

  /** Returns where a login that may not list everything can go instead. */
  readableParts(subject: ListingKind): readonly ReadableScope[] {
    const parts = this.#permissions
      .filter(({ permission, start }) => permission === 'read' && (ownerOf(start)?.kind ?? 'key') === subject)
      .map(toPart);
    return [...new Map(parts.map((part) => [part.label, part])).values()];
  }
}

function toPart({ start, end }: Permission): ReadableScope {
  const first = keyText(start);
  if (keyText(end) === `${first}\0`) return { label: first, link: linkTo('keys', { key: first }) };
  if (compareKeys(end, prefixRange(start).end ?? end) !== 0) {
    return { label: `from ${first}${end.length === 0 ? '' : ` to ${keyText(end)} (exclusive)`}`, link: null };
  }
  const owner = ownerOf(start);
  if (owner?.kind === 'queue' && first.includes('#')) {
    return { label: owner.name, link: linkTo('queues', { queue: owner.name }) };
  }
  // The permission to one lock does not cover the names that begin with its name, so only its keys can be
  // listed.
  if (owner === null || first.includes('#')) {
    return { label: owner?.name ?? `${first}*`, link: linkTo('keys', { prefix: first }) };
  }
  const prefix = owner.name.slice(0, -1);
  return { label: owner.name, link: linkTo(owner.kind === 'queue' ? 'queues' : 'locks', { prefix }) };
}

/** If `start` has only the beginning of a name, the name that is returned ends with `*`. */
function ownerOf(start: Uint8Array): ReturnType<typeof parseWaitQueue> {
  return parseWaitQueue(`${keyText(start)}*#`);
}

/**
 * How permissions are written. The rules hold only permissions to ranges of keys, as etcd's do, so the words
 * for locks and queues stand for permissions to the keys that store them.
 *
 *   read KEYS        get, scan, watch, and compare
 *   write KEYS       put and delete. Conditions, previous values and counters need `read`, too
 *   readwrite KEYS   both
 *   lock NAME        take the lock; NAME* is a prefix. `election`, `semaphore` and `queue` work alike
 *   use KEYS         `readwrite`, and the locks, elections, semaphores and queues of these names
 *   observe, snapshot, all
 */
import { isUtf8 } from 'node:buffer';

import { type Grant, grantTargetOf, type KeyGrant } from '../../../kv/access/rules.ts';
import { keyToLatin1, prefixTextRange, type TextRange } from '../../../kv/tables/key-text.ts';
import { WAIT_QUEUE_KINDS, type WaitQueueKind, waitQueuePrefix } from '../../../wire/keys/wait-queue-keys.ts';
import { formatKeyRange, parseKeyRange, parsePattern } from '../../config/key-patterns.ts';
import { toUnambiguousPattern, whyPatternMisleads } from '../../config/misleading-patterns.ts';

/**
 * The syntax of a permission. `argument` describes its argument for error messages, and is null if it takes
 * no argument.
 */
type PermissionSyntax =
  | { readonly argument: null; readonly grants: readonly Grant[] }
  | { readonly argument: string; readonly grants: (text: string) => readonly Grant[] | null };

const KEYS = 'a key such as config/db, or a prefix such as config/*';

export const PERMISSIONS: ReadonlyMap<string, PermissionSyntax> = new Map<string, PermissionSyntax>([
  ...(['read', 'write', 'readwrite'] as const).map(
    (permission) =>
      [
        permission,
        { argument: KEYS, grants: (text: string) => keyGrants(permission, [parseKeyRange(text)]) },
      ] as const,
  ),
  ['use', { argument: KEYS, grants: useGrants }],
  ...WAIT_QUEUE_KINDS.map((kind) => [kind, waitQueueSyntax(kind)] as const),
  ...(['observe', 'snapshot', 'all'] as const).map(
    (permission) => [permission, { argument: null, grants: [{ permission }] }] as const,
  ),
]);

/** Returns null if one of the ranges is null. */
function keyGrants(
  permission: KeyGrant['permission'],
  ranges: readonly (TextRange | null)[],
): readonly Grant[] | null {
  return ranges.every((keys) => keys !== null) ? ranges.map((keys) => ({ permission, keys })) : null;
}

function useGrants(text: string): readonly Grant[] | null {
  return keyGrants('readwrite', [
    parseKeyRange(text),
    ...WAIT_QUEUE_KINDS.map((kind) => waitQueueRange(kind, text)),
  ]);
}

function waitQueueSyntax(kind: WaitQueueKind): PermissionSyntax {
  return {
    argument: `a ${kind} name, or a name prefix such as jobs/*`,
    grants: (text) => keyGrants('readwrite', [waitQueueRange(kind, text)]),
  };
}

/** Returns the keys that store the locks (or elections, and so on) whose names the pattern matches. */
function waitQueueRange(kind: WaitQueueKind, text: string): TextRange | null {
  const pattern = parsePattern(text);
  if (pattern === null || !isUtf8(pattern.key)) return null;
  const name = Buffer.from(pattern.key).toString('utf8');
  // A prefix of names may be empty, and its keys do not go on with `#`. So a placeholder is appended and
  // removed again.
  const prefix = pattern.isPrefix
    ? waitQueuePrefix(kind, `${name}.`).subarray(0, -2)
    : waitQueuePrefix(kind, name);
  return prefixTextRange(keyToLatin1(prefix));
}

/** Returns the error for the argument of a permission in a file; null unless it is misleading. */
export function checkPermissionArgument(pattern: string): string | null {
  const reason = whyPatternMisleads(pattern);
  if (reason === null) return null;
  return `${pattern} is misleading: ${reason}. If you mean it literally, write ${toUnambiguousPattern(pattern)}`;
}

/** A permission in its shortest words. `pattern` is empty if it takes no argument. */
interface Permission {
  readonly word: string;
  readonly pattern: string;
}

/** Returns the shortest words for the grants of one role, such as `use app/*` and `observe`. */
export function formatGrants(grants: readonly Grant[]): readonly string[] {
  return toPermissions(grants).map(({ word, pattern }) =>
    `${word} ${toUnambiguousPattern(pattern)}`.trimEnd(),
  );
}

/** Returns the permissions of one role that may have been written by mistake, each with the reason. */
export function findMisleadingGrants(
  grants: readonly Grant[],
): readonly { readonly permission: string; readonly reason: string }[] {
  return toPermissions(grants).flatMap(({ word, pattern }) => {
    const reason = whyPatternMisleads(pattern);
    return reason === null ? [] : { permission: `${word} ${pattern}`, reason };
  });
}

function toPermissions(grants: readonly Grant[]): readonly Permission[] {
  const writable = new Set(
    grants.flatMap((grant) => (grant.permission === 'readwrite' ? grantTargetOf(grant) : [])),
  );
  const uses = new Map<Grant, Permission>();
  const implied = new Set<string>();
  for (const grant of grants) {
    if (grant.permission !== 'readwrite') continue;
    const keys = formatKeyRange(grant.keys, Infinity);
    const queues = useGrants(keys)?.slice(1).map(grantTargetOf);
    if (queues?.every((target) => writable.has(target)) !== true) continue;
    uses.set(grant, { word: 'use', pattern: keys });
    for (const target of queues) implied.add(target);
  }
  return grants.flatMap(
    (grant) => uses.get(grant) ?? (implied.has(grantTargetOf(grant)) ? [] : toPermission(grant)),
  );
}

function toPermission(grant: Grant): Permission {
  if (!('keys' in grant)) return { word: grant.permission, pattern: '' };
  const asWaitQueue = grant.permission === 'readwrite' ? toWaitQueuePermission(grant.keys) : null;
  return asWaitQueue ?? { word: grant.permission, pattern: formatKeyRange(grant.keys, Infinity) };
}

/** Returns words such as `lock nightly` if they stand for exactly these keys. */
function toWaitQueuePermission(keys: TextRange): Permission | null {
  const [, word, escaped = '', mark] = /^~(\w+)\/([^#]*)(#?)$/u.exec(keys.start) ?? [];
  const kind = WAIT_QUEUE_KINDS.find((each) => each === word);
  if (kind === undefined) return null;
  const name = escaped.replaceAll('%23', '#').replaceAll('%25', '%');
  const text = formatKeyRange(
    mark === '' ? prefixTextRange(name) : { start: name, end: `${name}\0` },
    Infinity,
  );
  const range = waitQueueRange(kind, text);
  return range?.start === keys.start && range.end === keys.end ? { word: kind, pattern: text } : null;
}

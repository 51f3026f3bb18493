/**
 * Keeps an outdated rules file from undoing a revocation. The cluster does not remember the passwords and
 * tokens that it had, so a new one in a file cannot be told from a revoked one:
 *
 *   the file has                                         without --replace-credentials
 *   another password, or none, for an existing user      rejected
 *   a token that the cluster lacks                       rejected, because only an export writes tokens
 *   a password for a missing user, from an export        rejected, because the user has been deleted since
 *   a password for any other missing user                applied
 *
 * A cluster without users has nothing to protect, and takes every file.
 */
import type { AccessRules } from '../../../kv/access/rules.ts';
import { isConversionOf } from '../../../server/access/authentication/passwords.ts';
import type { RulesFile } from '../../../server/access/authorization/rules-parser.ts';
import { errorWithHint } from '../../../wire/errors.ts';

/** A comment, so that earlier versions can read an export too. */
const EXPORT_MARK = '# exported with the passwords of:';
const MAX_LISTED = 10;

/** Returns the lines that tell a later `apply` which passwords of a file were exported. */
export function markExport({ users }: AccessRules): readonly string[] {
  const names = [...users].flatMap(([name, { passwordHash }]) => (passwordHash === null ? [] : name));
  return names.length === 0 ? [] : [[EXPORT_MARK, ...names].join(' ')];
}

/** Keeps each hash that a login has converted from the bcrypt hash in the file: the password is the same. */
export function keepConvertedHashes(present: AccessRules, wanted: AccessRules): AccessRules {
  const users = [...wanted.users].map(([name, user]) => {
    const passwordHash = present.users.get(name)?.passwordHash ?? null;
    return [
      name,
      isConversionOf(passwordHash, user.passwordHash) ? { ...user, passwordHash } : user,
    ] as const;
  });
  return { ...wanted, users: new Map(users) };
}

/** Throws ACCESS_CHANGE_REJECTED if `wanted`, the rules from the file `text`, replace a credential. */
export function rejectCredentialChanges(present: AccessRules, wanted: AccessRules, text: string): void {
  if (present.users.size === 0) return;
  const differences = [
    ...passwordDifferences(present, wanted, exportedUsers(text)),
    ...[...wanted.tokens].flatMap(([id, { user }]) =>
      present.tokens.has(id) ? [] : `user ${user} has no token ${id}`,
    ),
  ];
  if (differences.length === 0) return;
  const more = differences.length > MAX_LISTED ? `; and ${differences.length - MAX_LISTED} more` : '';
  throw errorWithHint(
    'ACCESS_CHANGE_REJECTED',
    `nothing was applied, because the file would change credentials. In the cluster, ${differences.slice(0, MAX_LISTED).join('; ')}${more}`,
    'if the file is outdated, delete these passwords and tokens from it; to apply them, add --replace-credentials',
  );
}

function* passwordDifferences(
  present: AccessRules,
  wanted: AccessRules,
  exported: ReadonlySet<string>,
): Iterable<string> {
  for (const [name, { passwordHash }] of wanted.users) {
    const user = present.users.get(name);
    if (user === undefined) {
      if (passwordHash !== null && exported.has(name)) yield `user ${name} does not exist`;
    } else if (user.passwordHash !== passwordHash) {
      const password = passwordHash === null ? 'a' : 'a different';
      yield `user ${name} has ${user.passwordHash === null ? 'no' : password} password`;
    }
  }
}

function exportedUsers(text: string): ReadonlySet<string> {
  const marks = text.split('\n').filter((line) => line.trimStart().startsWith(EXPORT_MARK));
  return new Set(marks.flatMap((line) => line.replace(EXPORT_MARK, '').split(/\s+/u)));
}

/** Throws ACCESS_CHANGE_REJECTED if the file gives an existing token another user or expiry. */
export function rejectEditedTokens(present: AccessRules, file: RulesFile): void {
  for (const [id, { user, expiresAtMs }] of file.tokens) {
    const token = present.tokens.get(id);
    if (token === undefined || (token.user === user && token.expiresAtMs === expiresAtMs)) continue;
    throw errorWithHint(
      'ACCESS_CHANGE_REJECTED',
      `nothing was applied: the user and the expiry of token ${id} cannot be changed`,
      'delete its line; to replace the token, use quorate access token add and token revoke',
    );
  }
}

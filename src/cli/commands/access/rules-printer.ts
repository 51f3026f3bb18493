/** Writes rules in the format of server/access/authorization/rules-parser.ts. */
import { type AccessRules, type AccessToken, ROOT, type User } from '../../../kv/access/rules.ts';
import { formatGrants } from '../../../server/access/authorization/grant-syntax.ts';

/**
 * Returns the lines of a file that `apply` would leave unchanged. Hashes are included only `withCredentials`.
 */
export function formatRules(
  rules: AccessRules,
  { withCredentials }: { readonly withCredentials: boolean },
): readonly string[] {
  const personal = personalRoles(rules);
  const permissionsOf = (role: string): readonly string[] =>
    formatGrants([...(rules.roles.get(role)?.values() ?? [])]);
  const wordsOf = (name: string, { roles, passwordHash }: User): readonly string[] => [
    ...roles.toSorted().flatMap((role) => (personal.has(role) ? [] : `role ${role}`)),
    ...(personal.has(name) ? permissionsOf(name) : []),
    ...(withCredentials && passwordHash !== null ? [`password ${passwordHash}`] : []),
  ];
  return [
    rules.isEnabled ? 'auth on' : 'auth off',
    ...(rules.allowsAnonymous ? ['anonymous on'] : []),
    ...sorted(rules.roles).flatMap(([role]) =>
      personal.has(role) ? [] : line('role', role, permissionsOf(role)),
    ),
    ...sorted(rules.users).map(([name, user]) => line('user', name, wordsOf(name, user))),
    ...sorted(withCredentials ? rules.tokens : new Map<string, AccessToken>()).map(([, token]) =>
      line('token', token.user, [token.hash, ...expiryOf(token)]),
    ),
    ...[...rules.revokedSerials].toSorted().map((serial) => `revoked ${serial}`),
  ];
}

/**
 * Returns the roles that can be written as the permissions of a user: only the user of that name has them.
 */
function personalRoles({ users, roles }: AccessRules): ReadonlySet<string> {
  const personal = new Set([...users].flatMap(([name, user]) => (user.roles.includes(name) ? name : [])));
  for (const [name, user] of users) for (const role of user.roles) if (role !== name) personal.delete(role);
  return new Set([...personal].filter((role) => role !== ROOT && (roles.get(role)?.size ?? 0) > 0));
}

function line(kind: string, name: string, words: readonly string[]): string {
  return [`${kind} ${name}`, ...words].join('  ');
}

function sorted<V>(map: ReadonlyMap<string, V>): readonly (readonly [string, V])[] {
  return [...map].toSorted(([one], [other]) => (one < other ? -1 : 1));
}

function expiryOf({ expiresAtMs }: AccessToken): readonly string[] {
  return expiresAtMs === null ? [] : [`expires ${new Date(expiresAtMs).toISOString()}`];
}

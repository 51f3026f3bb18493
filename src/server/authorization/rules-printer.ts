/** Writes rules in the format of rules-parser.ts, and changes in words. */
import type { AccessChange } from '../../kv/access/changes.ts';
import { tokenIdOf } from '../../kv/access/credentials.ts';
import { type AccessRules, type AccessToken, type Grant, ROOT, type User } from '../../kv/access/rules.ts';
import { formatGrants } from './grant-syntax.ts';

/** Returns the lines of a file that `apply` would leave unchanged. Hashes are included only `withCredentials`. */
export function formatRules(
  rules: AccessRules,
  { withCredentials }: { readonly withCredentials: boolean },
): readonly string[] {
  const personal = personalRoles(rules);
  const rightsOf = (role: string): readonly string[] =>
    formatGrants([...(rules.roles.get(role)?.values() ?? [])]);
  const wordsOf = (name: string, { roles, passwordHash }: User): readonly string[] => [
    ...roles.toSorted().flatMap((role) => (personal.has(role) ? [] : `role ${role}`)),
    ...(personal.has(name) ? rightsOf(name) : []),
    ...(withCredentials && passwordHash !== null ? [`password ${passwordHash}`] : []),
  ];
  return [
    `auth ${onOrOff(rules.isEnabled)}`,
    ...(rules.allowsAnonymous ? ['anonymous on'] : []),
    ...sorted(rules.roles).flatMap(([role]) =>
      personal.has(role) ? [] : line('role', role, rightsOf(role)),
    ),
    ...sorted(rules.users).map(([name, user]) => line('user', name, wordsOf(name, user))),
    ...sorted(withCredentials ? rules.tokens : new Map<string, AccessToken>()).map(([, token]) =>
      line('token', token.user, [token.hash, ...expiryOf(token)]),
    ),
    ...[...rules.revokedSerials].toSorted().map((serial) => `revoked ${serial}`),
  ];
}

/** Returns the roles that can be written as the rights of a user: only the user of that name has them. */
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

function onOrOff(isOn: boolean): string {
  return isOn ? 'on' : 'off';
}

/** Returns lines such as `+ role app  use app/*`, for people and the audit trail. They contain no hash. */
export function describeChanges(changes: readonly AccessChange[]): readonly string[] {
  const lines: string[] = [];
  let grants: Grant[] = [];
  for (const [at, change] of changes.entries()) {
    if (!('grant' in change)) {
      lines.push(describeChange(change));
      continue;
    }
    grants.push(change.grant);
    const next = changes[at + 1];
    if (next?.type === change.type && next.role === change.role) continue;
    lines.push(`${change.type === 'grant' ? '+' : '-'} ${line('role', change.role, formatGrants(grants))}`);
    grants = [];
  }
  return lines;
}

function describeChange(change: Exclude<AccessChange, { readonly grant: Grant }>): string {
  switch (change.type) {
    case 'addUser':
      return `+ user ${change.user}${change.passwordHash === null ? '' : '  password'}`;
    case 'setPassword':
      return `${change.passwordHash === null ? '-' : '~'} user ${change.user}  password`;
    case 'deleteUser':
      return `- user ${change.user}`;
    case 'grantRole':
    case 'revokeRole':
      return `${change.type === 'grantRole' ? '+' : '-'} user ${change.user}  role ${change.role}`;
    case 'addRole':
    case 'deleteRole':
      return `${change.type === 'addRole' ? '+' : '-'} role ${change.role}`;
    case 'addToken':
      return `+ ${line('token', change.user, [tokenIdOf(change.hash), ...expiryOf(change)])}`;
    case 'revokeToken':
      return `- token ${change.id}`;
    case 'revokeCertificate':
      return `+ revoked ${change.serial}`;
    case 'setEnabled':
    case 'setAnonymous':
      return `~ ${change.type === 'setEnabled' ? 'auth' : 'anonymous'} ${onOrOff(change.isOn)}`;
    case 'requireTls':
      return '~ the cluster uses TLS';
  }
}

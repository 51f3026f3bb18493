/** Computes the changes that lead from one version of the rules to another. */
import type { AccessChange } from './changes.ts';
import { type AccessRules, type Role, ROOT, type User } from './rules.ts';

/** Returns changes, in an order that `applyChanges` accepts. Revocations of certificates and `usesTls` are never undone. */
export function differenceOf(from: AccessRules, to: AccessRules): readonly AccessChange[] {
  return [
    ...when(to.usesTls && !from.usesTls, { type: 'requireTls' }),
    ...when(from.isEnabled && !to.isEnabled, { type: 'setEnabled', isOn: false }),
    ...when(from.allowsAnonymous !== to.allowsAnonymous, { type: 'setAnonymous', isOn: to.allowsAnonymous }),
    ...[...to.roles].flatMap(([role, grants]) => roleChanges(role, from.roles.get(role), grants)),
    ...[...to.users].flatMap(([name, user]) => userChanges(name, from.users.get(name), user)),
    ...missingIn(to.tokens, from.tokens).map((id): AccessChange => ({ type: 'revokeToken', id })),
    ...[...to.tokens].flatMap(([id, token]) => when(!from.tokens.has(id), { type: 'addToken', ...token })),
    ...missingIn(to.users, from.users).map((user): AccessChange => ({ type: 'deleteUser', user })),
    // The role root has all rights whether or not it was added, and deleting it would take it from its users.
    ...missingIn(to.roles, from.roles).flatMap((role) => when(role !== ROOT, { type: 'deleteRole', role })),
    ...missingIn(from.revokedSerials, to.revokedSerials).map(
      (serial): AccessChange => ({ type: 'revokeCertificate', serial }),
    ),
    ...when(to.isEnabled && !from.isEnabled, { type: 'setEnabled', isOn: true }),
  ];
}

function roleChanges(role: string, from: Role | undefined, to: Role): readonly AccessChange[] {
  return [
    ...when(from === undefined, { type: 'addRole', role }),
    ...[...(from ?? [])].flatMap(([target, grant]) => when(!to.has(target), { type: 'revoke', role, grant })),
    ...[...to].flatMap(([target, grant]) =>
      when(from?.get(target)?.right !== grant.right, { type: 'grant', role, grant }),
    ),
  ];
}

function userChanges(
  user: string,
  from: User | undefined,
  { passwordHash, roles }: User,
): readonly AccessChange[] {
  const [before, after] = [new Set(from?.roles), new Set(roles)];
  return [
    ...when(from?.passwordHash !== passwordHash, {
      type: from === undefined ? 'addUser' : 'setPassword',
      user,
      passwordHash,
    }),
    ...missingIn(after, before).map((role): AccessChange => ({ type: 'revokeRole', user, role })),
    ...missingIn(before, after).map((role): AccessChange => ({ type: 'grantRole', user, role })),
  ];
}

function when(isNeeded: boolean, change: AccessChange): readonly AccessChange[] {
  return isNeeded ? [change] : [];
}

type Names = ReadonlyMap<string, unknown> | ReadonlySet<string>;

/** Returns the names of `others` that `names` lacks. */
function missingIn(names: Names, others: Names): readonly string[] {
  return [...others.keys()].filter((name) => !names.has(name));
}

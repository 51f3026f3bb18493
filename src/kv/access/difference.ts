/** Computes the changes that lead from one version of the rules to another. */
import type { AccessChange } from './changes.ts';
import { type AccessRules, NO_RULES, ROOT, type Role, type User } from './rules.ts';

/**
 * Returns changes, in an order that `applyChanges` accepts. Revocations of certificates and `usesTls` are
 * never undone.
 */
export function diffRules(from: AccessRules, to: AccessRules): readonly AccessChange[] {
  return [...changesBetween(from, to)];
}

/** Yields the changes of `diffRules` one by one, so that the caller can pause between them. */
function* changesBetween(from: AccessRules, to: AccessRules): Iterable<AccessChange> {
  if (to.usesTls && !from.usesTls) yield { type: 'requireTls' };
  if (from.isEnabled && !to.isEnabled) yield { type: 'setEnabled', isOn: false };
  if (from.allowsAnonymous !== to.allowsAnonymous) yield { type: 'setAnonymous', isOn: to.allowsAnonymous };
  for (const [role, grants] of to.roles) yield* roleChanges(role, from.roles.get(role), grants);
  for (const [name, user] of to.users) yield* userChanges(name, from.users.get(name), user);
  yield* tokenChanges(from.tokens, to.tokens);
  yield* removals(from, to);
  if (to.isEnabled && !from.isEnabled) yield { type: 'setEnabled', isOn: true };
}

function* roleChanges(role: string, from: Role | undefined, to: Role): Iterable<AccessChange> {
  if (from === undefined) yield { type: 'addRole', role };
  for (const [target, grant] of from ?? []) if (!to.has(target)) yield { type: 'revoke', role, grant };
  for (const [target, grant] of to) {
    if (from?.get(target)?.permission !== grant.permission) yield { type: 'grant', role, grant };
  }
}

function* userChanges(
  user: string,
  from: User | undefined,
  { passwordHash, roles }: User,
): Iterable<AccessChange> {
  const before = new Set(from?.roles);
  const after = new Set(roles);
  if (from?.passwordHash !== passwordHash) {
    yield { type: from === undefined ? 'addUser' : 'setPassword', user, passwordHash };
  }
  for (const role of before) if (!after.has(role)) yield { type: 'revokeRole', user, role };
  for (const role of after) if (!before.has(role)) yield { type: 'grantRole', user, role };
}

function* tokenChanges(from: AccessRules['tokens'], to: AccessRules['tokens']): Iterable<AccessChange> {
  for (const id of from.keys()) if (!to.has(id)) yield { type: 'revokeToken', id };
  for (const [id, token] of to) if (!from.has(id)) yield { type: 'addToken', ...token };
}

function* removals(from: AccessRules, to: AccessRules): Iterable<AccessChange> {
  for (const user of from.users.keys()) if (!to.users.has(user)) yield { type: 'deleteUser', user };
  // The role root has all permissions whether or not it was added, and deleting it would take it from its
  // users.
  for (const role of from.roles.keys()) {
    if (role !== ROOT && !to.roles.has(role)) yield { type: 'deleteRole', role };
  }
  for (const serial of to.revokedSerials) {
    if (!from.revokedSerials.has(serial)) yield { type: 'revokeCertificate', serial };
  }
}

/** Encoding this many changes takes about half a millisecond. */
const CHANGES_PER_PAGE = 512;

/** Yields the changes that build the rules from none, in pages. Empty rules have one empty page. */
export function* paginateRules(rules: AccessRules): Iterable<readonly AccessChange[]> {
  const page: AccessChange[] = [];
  for (const change of changesBetween(NO_RULES, rules)) {
    if (page.length === CHANGES_PER_PAGE) yield page.splice(0);
    page.push(change);
  }
  yield page;
}

/** The changes of users, roles, tokens and revocations. Most are a method of etcd's Auth service, with its rules. */
import { unreachable } from '../contract/assert.ts';
import { tokenIdOf } from './credentials.ts';
import {
  type AccessRules,
  type AccessToken,
  type Grant,
  hasAllRights,
  type Role,
  ROOT,
  targetOf,
  type User,
} from './rules.ts';

export type AccessChange =
  | { readonly type: 'addUser' | 'setPassword'; readonly user: string; readonly passwordHash: string | null }
  /** Also deletes the user's tokens. */
  | { readonly type: 'deleteUser'; readonly user: string }
  | { readonly type: 'grantRole' | 'revokeRole'; readonly user: string; readonly role: string }
  | { readonly type: 'addRole' | 'deleteRole'; readonly role: string }
  /** `grant` replaces the role's grant for the same keys, and `revoke` removes it whatever its right. */
  | { readonly type: 'grant' | 'revoke'; readonly role: string; readonly grant: Grant }
  | ({ readonly type: 'addToken' } & AccessToken)
  | { readonly type: 'revokeToken'; readonly id: string }
  /** A revocation is permanent. */
  | { readonly type: 'revokeCertificate'; readonly serial: string }
  | { readonly type: 'setEnabled' | 'setAnonymous'; readonly isOn: boolean }
  | { readonly type: 'requireTls' };

/** Why a list of changes has no effect. The text is part of the error's message. */
export type ChangeRejectionReason =
  | 'the user exists'
  | 'no such user'
  | 'the role exists'
  | 'no such role'
  | 'the user does not have the role'
  | 'the role does not have the right'
  | 'the user has too many roles'
  | 'the token exists'
  | 'no such token'
  | 'the user root does not exist'
  | 'the user root does not have the role root'
  | 'root is needed while the rules are enforced'
  | 'without TLS, a user with all rights needs a password'
  | 'the rules would be too large'
  | 'the rules have changed meanwhile'
  | 'the changes are malformed';

export interface ChangeRejection {
  readonly reason: ChangeRejectionReason;
  /** The user, role or token that the reason is about; may be empty. */
  readonly subject: string;
}

/** Returns the rules after all changes, or why they are not possible. `rules` stay as they are. */
export function applyChanges(
  rules: AccessRules,
  changes: readonly AccessChange[],
): AccessRules | ChangeRejection {
  const draft = new Draft(rules);
  for (const change of changes) {
    const rejection = draft.apply(change);
    if (rejection !== null) return rejection;
  }
  return isLockedOut(draft) ? rejected('without TLS, a user with all rights needs a password', '') : draft;
}

/** With TLS, a root certificate always gets in. */
function isLockedOut(rules: AccessRules): boolean {
  if (!rules.isEnabled || rules.usesTls) return false;
  return ![...rules.users.values()].some((user) => user.passwordHash !== null && hasAllRights(rules, user));
}

function rejected(reason: ChangeRejectionReason, subject: string): ChangeRejection {
  return { reason, subject };
}

/** Each change of a user copies its list of roles. */
const MAX_ROLES_PER_USER = 256;

const ROOT_IS_NEEDED = rejected('root is needed while the rules are enforced', '');

type ChangeOf<Type> = AccessChange & { readonly type: Type };

class Draft implements AccessRules {
  isEnabled: boolean;
  allowsAnonymous: boolean;
  usesTls: boolean;
  readonly users: Map<string, User>;
  readonly roles: Map<string, Role>;
  readonly tokens: Map<string, AccessToken>;
  readonly revokedSerials: Set<string>;
  /** The roles that this draft has copied, and so may change. */
  readonly #ownRoles = new Map<string, Map<string, Grant>>();
  /** The users of each role and the tokens of each user, so that a deletion need not search. They may list too many. */
  readonly #usersOfRole = new Map<string, string[]>();
  readonly #tokensOfUser = new Map<string, string[]>();

  constructor(rules: AccessRules) {
    this.isEnabled = rules.isEnabled;
    this.allowsAnonymous = rules.allowsAnonymous;
    this.usesTls = rules.usesTls;
    this.users = new Map(rules.users);
    this.roles = new Map(rules.roles);
    this.tokens = new Map(rules.tokens);
    this.revokedSerials = new Set(rules.revokedSerials);
    for (const [name, { roles }] of rules.users)
      for (const role of roles) append(this.#usersOfRole, role, name);
    for (const [id, { user }] of rules.tokens) append(this.#tokensOfUser, user, id);
  }

  apply(change: AccessChange): ChangeRejection | null {
    switch (change.type) {
      case 'addUser':
        if (this.users.has(change.user)) return rejected('the user exists', change.user);
        this.users.set(change.user, { passwordHash: change.passwordHash, roles: [] });
        return null;
      case 'setPassword':
        return this.#changeUser(change.user, ({ roles }) => ({ roles, passwordHash: change.passwordHash }));
      case 'deleteUser':
        return this.#deleteUser(change.user);
      case 'grantRole':
        append(this.#usersOfRole, change.role, change.user);
        return this.#changeUser(change.user, (user) => this.#withRole(user, change.role));
      case 'revokeRole':
        if (this.isEnabled && change.user === ROOT && change.role === ROOT) return ROOT_IS_NEEDED;
        return this.#changeUser(change.user, (user) => withoutRole(user, change.role));
      case 'addRole':
        if (this.roles.has(change.role)) return rejected('the role exists', change.role);
        this.roles.set(change.role, new Map());
        return null;
      case 'deleteRole':
        return this.#deleteRole(change.role);
      case 'grant':
      case 'revoke':
        return this.#changeGrant(change);
      case 'addToken':
        return this.#addToken(change);
      case 'revokeToken':
        return this.tokens.delete(change.id) ? null : rejected('no such token', change.id);
      case 'revokeCertificate':
        this.revokedSerials.add(change.serial);
        return null;
      case 'setEnabled':
        return this.#setEnabled(change);
      case 'setAnonymous':
        this.allowsAnonymous = change.isOn;
        return null;
      case 'requireTls':
        this.usesTls = true;
        return null;
      default:
        return unreachable(change);
    }
  }

  #changeUser(name: string, change: (user: User) => User | ChangeRejection): ChangeRejection | null {
    const user = this.users.get(name);
    const changed = user === undefined ? rejected('no such user', name) : change(user);
    if ('reason' in changed) return changed;
    this.users.set(name, changed);
    return null;
  }

  #withRole(user: User, role: string): User | ChangeRejection {
    if (role !== ROOT && !this.roles.has(role)) return rejected('no such role', role);
    if (user.roles.includes(role)) return user;
    if (user.roles.length === MAX_ROLES_PER_USER)
      return rejected('the user has too many roles', `the limit is ${MAX_ROLES_PER_USER}`);
    return { ...user, roles: [...user.roles, role] };
  }

  #deleteUser(name: string): ChangeRejection | null {
    if (this.isEnabled && name === ROOT) return ROOT_IS_NEEDED;
    if (!this.users.delete(name)) return rejected('no such user', name);
    for (const id of this.#tokensOfUser.get(name) ?? [])
      if (this.tokens.get(id)?.user === name) this.tokens.delete(id);
    this.#tokensOfUser.delete(name);
    return null;
  }

  #deleteRole(role: string): ChangeRejection | null {
    if (this.isEnabled && role === ROOT) return ROOT_IS_NEEDED;
    if (!this.roles.delete(role)) return rejected('no such role', role);
    this.#ownRoles.delete(role);
    for (const name of this.#usersOfRole.get(role) ?? [])
      this.#changeUser(name, (user) => withoutRole(user, role));
    this.#usersOfRole.delete(role);
    return null;
  }

  #changeGrant({ type, role, grant }: ChangeOf<'grant' | 'revoke'>): ChangeRejection | null {
    const present = this.roles.get(role);
    if (present === undefined) return rejected('no such role', role);
    const grants = this.#ownRoles.get(role) ?? new Map(present);
    this.#ownRoles.set(role, grants);
    this.roles.set(role, grants);
    if (type === 'grant') grants.set(targetOf(grant), grant);
    else if (!grants.delete(targetOf(grant))) return rejected('the role does not have the right', role);
    return null;
  }

  #addToken({ hash, user, expiresAtMs }: AccessToken): ChangeRejection | null {
    if (!this.users.has(user)) return rejected('no such user', user);
    const id = tokenIdOf(hash);
    if (this.tokens.has(id)) return rejected('the token exists', id);
    this.tokens.set(id, { hash, user, expiresAtMs });
    append(this.#tokensOfUser, user, id);
    return null;
  }

  #setEnabled({ isOn }: { readonly isOn: boolean }): ChangeRejection | null {
    const root = this.users.get(ROOT);
    if (isOn && root === undefined) return rejected('the user root does not exist', '');
    if (isOn && root?.roles.includes(ROOT) !== true)
      return rejected('the user root does not have the role root', '');
    this.isEnabled = isOn;
    return null;
  }
}

function withoutRole(user: User, role: string): User | ChangeRejection {
  if (!user.roles.includes(role)) return rejected('the user does not have the role', role);
  return { ...user, roles: user.roles.filter((each) => each !== role) };
}

function append(lists: Map<string, string[]>, key: string, value: string): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}

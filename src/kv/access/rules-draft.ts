/**
 * Applies changes to a version of the rules. The new version shares everything else with the old one, so a
 * change costs what it adds and removes, however large the rules are.
 */
import { invariant, unreachable } from '../../base/assert.ts';
import type { AccessChange, ChangeRejection, ChangeRejectionReason } from './changes.ts';
import { tokenIdOf } from './credentials.ts';
import { diffRules } from './difference.ts';
import { RoleGrants } from './role-grants.ts';
import {
  type AccessRules,
  type AccessToken,
  grantTargetOf,
  hasAllPermissions,
  NO_RULES,
  ROOT,
  type User,
} from './rules.ts';
import { SortedMap, SortedSet } from './sorted-map.ts';

/**
 * Receives each item that the rules gain (1) or lose (-1). An item is one of the changes that build the rules
 * from none (`diffRules`).
 */
export type ItemListener = (sign: 1 | -1, item: AccessChange) => void;

/** Returns the rules after all changes, or why they are not possible. `rules` stay as they are. */
export function applyChanges(
  rules: AccessRules,
  changes: readonly AccessChange[],
  onItem: ItemListener = () => {},
): AccessRules | ChangeRejection {
  const draft = new Draft(rules instanceof Draft ? rules : draftOf(rules), onItem);
  for (const change of changes) {
    const rejection = draft.apply(change);
    if (rejection !== null) return rejection;
  }
  return draft.isLockedOut()
    ? rejected('without TLS, a user with all permissions needs a password', '')
    : draft;
}

/** Converts rules that `applyChanges` has not made, such as those of a file. */
function draftOf(rules: AccessRules): Draft {
  const draft = new Draft(null, () => {});
  for (const change of diffRules(NO_RULES, rules)) {
    invariant(draft.apply(change) === null, 'access rules refer to an unknown user or role');
  }
  return draft;
}

function rejected(reason: ChangeRejectionReason, subject: string): ChangeRejection {
  return { reason, subject };
}

/** Each change of a user copies its list of roles. */
const MAX_ROLES_PER_USER = 256;

const ROOT_IS_NEEDED = rejected('root is required while authentication is enabled', '');
const NO_GRANTS = new RoleGrants();
const NO_NAMES = new SortedSet();

type ChangeOf<Type> = AccessChange & { readonly type: Type };
type Index = SortedMap<SortedSet>;

class Draft implements AccessRules {
  isEnabled = false;
  allowsAnonymous = false;
  usesTls = false;
  users = new SortedMap<User>();
  roles = new SortedMap<RoleGrants>();
  tokens = new SortedMap<AccessToken>();
  revokedSerials = NO_NAMES;
  /** The users of each role and the tokens of each user, so that a deletion need not search. */
  #usersOfRole: Index = new SortedMap();
  #tokensOfUser: Index = new SortedMap();
  /** The user with all permissions and a password that `isLockedOut` has found last, and checks first. */
  #administrator = ROOT;
  readonly #onItem: ItemListener;

  constructor(from: Draft | null, onItem: ItemListener) {
    this.#onItem = onItem;
    if (from === null) return;
    Object.assign(this, from);
    this.#usersOfRole = from.#usersOfRole;
    this.#tokensOfUser = from.#tokensOfUser;
    this.#administrator = from.#administrator;
  }

  /** With TLS, a root certificate always gets in. */
  isLockedOut(): boolean {
    if (!this.isEnabled || this.usesTls || this.#mayAdminister(this.users.get(this.#administrator))) {
      return false;
    }
    for (const [name, user] of this.users) {
      this.#administrator = name;
      if (this.#mayAdminister(user)) return false;
    }
    return true;
  }

  #mayAdminister(user: User | undefined): boolean {
    return user !== undefined && user.passwordHash !== null && hasAllPermissions(this, user);
  }

  apply(change: AccessChange): ChangeRejection | null {
    switch (change.type) {
      case 'addUser':
      case 'setPassword':
        return this.#setUser(change);
      case 'deleteUser':
        return this.#deleteUser(change.user);
      case 'grantRole':
        return this.#grantRole(change.user, change.role);
      case 'revokeRole':
        return this.#revokeRole(change.user, change.role);
      case 'addRole':
        return this.#addRole(change.role);
      case 'deleteRole':
        return this.#deleteRole(change.role);
      case 'grant':
      case 'revoke':
        return this.#changeGrant(change);
      case 'addToken':
        return this.#addToken(change);
      case 'revokeToken':
        return this.#revokeToken(change.id);
      case 'revokeCertificate':
        return this.#revokeCertificate(change.serial);
      case 'setEnabled':
        return this.#setEnabled(change);
      case 'setAnonymous':
        return this.#setFlag('allowsAnonymous', change, { type: 'setAnonymous', isOn: true });
      case 'requireTls':
        return this.#setFlag('usesTls', { isOn: true }, change);
      default:
        return unreachable(change);
    }
  }

  #setUser({ type, user, passwordHash }: ChangeOf<'addUser' | 'setPassword'>): ChangeRejection | null {
    const present = this.users.get(user);
    if (type === 'addUser' && present !== undefined) return rejected('user already exists', user);
    if (type === 'setPassword' && present === undefined) return rejected('no such user', user);
    if (present !== undefined) {
      this.#onItem(-1, { type: 'addUser', user, passwordHash: present.passwordHash });
    }
    this.users = this.users.with(user, { passwordHash, roles: present?.roles ?? [] });
    this.#onItem(1, { type: 'addUser', user, passwordHash });
    return null;
  }

  #deleteUser(user: string): ChangeRejection | null {
    if (this.isEnabled && user === ROOT) return ROOT_IS_NEEDED;
    const present = this.users.get(user);
    if (present === undefined) return rejected('no such user', user);
    for (const role of present.roles) this.#revokeRole(user, role);
    for (const id of this.#tokensOfUser.get(user) ?? []) this.#revokeToken(id);
    this.users = this.users.without(user);
    this.#onItem(-1, { type: 'addUser', user, passwordHash: present.passwordHash });
    return null;
  }

  #grantRole(user: string, role: string): ChangeRejection | null {
    const present = this.users.get(user);
    if (present === undefined) return rejected('no such user', user);
    if (role !== ROOT && !this.roles.has(role)) return rejected('no such role', role);
    const { passwordHash, roles } = present;
    if (roles.includes(role)) return null;
    if (roles.length === MAX_ROLES_PER_USER) {
      return rejected('the user has too many roles', `the limit is ${MAX_ROLES_PER_USER}`);
    }
    this.users = this.users.with(user, { passwordHash, roles: roles.concat(role) });
    this.#usersOfRole = withPair(this.#usersOfRole, role, user);
    this.#onItem(1, { type: 'grantRole', user, role });
    return null;
  }

  #revokeRole(user: string, role: string): ChangeRejection | null {
    if (this.isEnabled && user === ROOT && role === ROOT) return ROOT_IS_NEEDED;
    const present = this.users.get(user);
    if (present === undefined) return rejected('no such user', user);
    const { passwordHash, roles } = present;
    const position = roles.indexOf(role);
    if (position < 0) return rejected('role is not granted to the user', role);
    this.users = this.users.with(user, { passwordHash, roles: roles.toSpliced(position, 1) });
    this.#usersOfRole = withoutPair(this.#usersOfRole, role, user);
    this.#onItem(-1, { type: 'grantRole', user, role });
    return null;
  }

  #addRole(role: string): ChangeRejection | null {
    if (this.roles.has(role)) return rejected('role already exists', role);
    this.roles = this.roles.with(role, NO_GRANTS);
    this.#onItem(1, { type: 'addRole', role });
    return null;
  }

  #deleteRole(role: string): ChangeRejection | null {
    if (this.isEnabled && role === ROOT) return ROOT_IS_NEEDED;
    const grants = this.roles.get(role);
    if (grants === undefined) return rejected('no such role', role);
    for (const user of this.#usersOfRole.get(role) ?? []) this.#revokeRole(user, role);
    for (const grant of grants.values()) this.#onItem(-1, { type: 'grant', role, grant });
    this.roles = this.roles.without(role);
    this.#onItem(-1, { type: 'addRole', role });
    return null;
  }

  #changeGrant({ type, role, grant }: ChangeOf<'grant' | 'revoke'>): ChangeRejection | null {
    const grants = this.roles.get(role);
    if (grants === undefined) return rejected('no such role', role);
    const target = grantTargetOf(grant);
    const present = grants.get(target);
    if (present !== undefined) this.#onItem(-1, { type: 'grant', role, grant: present });
    else if (type === 'revoke') return rejected('permission is not granted to the role', role);
    this.roles = this.roles.with(
      role,
      type === 'grant' ? grants.with(target, grant) : grants.without(target),
    );
    if (type === 'grant') this.#onItem(1, { type, role, grant });
    return null;
  }

  #addToken({ hash, user, expiresAtMs }: AccessToken): ChangeRejection | null {
    if (!this.users.has(user)) return rejected('no such user', user);
    const id = tokenIdOf(hash);
    if (this.tokens.has(id)) return rejected('token already exists', id);
    const token = { hash, user, expiresAtMs };
    this.tokens = this.tokens.with(id, token);
    this.#tokensOfUser = withPair(this.#tokensOfUser, user, id);
    this.#onItem(1, { type: 'addToken', ...token });
    return null;
  }

  #revokeToken(id: string): ChangeRejection | null {
    const token = this.tokens.get(id);
    if (token === undefined) return rejected('no such token', id);
    this.tokens = this.tokens.without(id);
    this.#tokensOfUser = withoutPair(this.#tokensOfUser, token.user, id);
    this.#onItem(-1, { type: 'addToken', ...token });
    return null;
  }

  #revokeCertificate(serial: string): null {
    const { size } = this.revokedSerials;
    this.revokedSerials = this.revokedSerials.with(serial);
    if (this.revokedSerials.size > size) this.#onItem(1, { type: 'revokeCertificate', serial });
    return null;
  }

  #setEnabled({ isOn }: { readonly isOn: boolean }): ChangeRejection | null {
    const root = this.users.get(ROOT);
    if (isOn && root === undefined) return rejected('root user does not exist', '');
    if (isOn && root?.roles.includes(ROOT) !== true) {
      return rejected('root user does not have the root role', '');
    }
    return this.#setFlag('isEnabled', { isOn }, { type: 'setEnabled', isOn: true });
  }

  #setFlag(
    flag: 'isEnabled' | 'allowsAnonymous' | 'usesTls',
    { isOn }: { readonly isOn: boolean },
    item: AccessChange,
  ): null {
    if (this[flag] !== isOn) this.#onItem(isOn ? 1 : -1, item);
    this[flag] = isOn;
    return null;
  }
}

function withPair(index: Index, key: string, name: string): Index {
  return index.with(key, (index.get(key) ?? NO_NAMES).with(name));
}

function withoutPair(index: Index, key: string, name: string): Index {
  const names = (index.get(key) ?? NO_NAMES).without(name);
  return names.size === 0 ? index.without(key) : index.with(key, names);
}

/** One version of the rules. It never changes, so a node notices new rules by comparing references. */
import { type Principal, type SenderIdentity, userNameOf } from '../contract/principal.ts';
import { type CredentialId, isRevoked, isRootCertificate } from './credentials.ts';
import { GrantedPermissions, noPermissions, type Permissions } from './permissions.ts';
import { type AccessRules, hasAllPermissions, NO_RULES, needsLogin } from './rules.ts';

/** The revision of rules that no client has changed, as in etcd. */
export const FIRST_ACCESS_REVISION = 1;
/** The most principals whose permissions are cached. Every request needs them. */
const MAX_CACHED_PRINCIPALS = 4_096;

const ANONYMOUS = noPermissions('anonymous');
const REVOKED = noPermissions('revoked');
const UNKNOWN_USER = noPermissions('unknownUser');

interface CachedPermissions {
  readonly permissions: Permissions | null;
  /** The credential of the principal's last request that was not revoked. */
  accepted: CredentialId | null;
}

export class AccessState {
  readonly rules: AccessRules;
  readonly revision: number;
  /** The size of the encoded rules; 0 for rules that are not in a state machine. */
  readonly bytes: number;
  readonly #needsLogin: boolean;
  readonly #cache = new Map<Principal, CachedPermissions>();

  constructor(rules: AccessRules = NO_RULES, revision: number = FIRST_ACCESS_REVISION, bytes = 0) {
    this.rules = rules;
    this.revision = revision;
    this.bytes = bytes;
    this.#needsLogin = needsLogin(rules);
  }

  /** Whether nothing has ever changed the rules. */
  get isInitial(): boolean {
    return this.revision === FIRST_ACCESS_REVISION && !this.rules.usesTls;
  }

  /** Returns the permissions of a request's sender, or null if the sender may do everything. */
  permissionsOf({ principal, credential = '' }: SenderIdentity): Permissions | null {
    if (!this.#needsLogin || principal === 'node') return null;
    const cached = this.#cache.get(principal) ?? this.#remember(principal);
    if (cached.accepted === credential) return cached.permissions;
    if (isRevoked(this.rules, userNameOf(principal) ?? '', credential)) return REVOKED;
    if (isRootCertificate(credential)) return null;
    cached.accepted = credential;
    return cached.permissions;
  }

  #remember(principal: Principal): CachedPermissions {
    if (this.#cache.size === MAX_CACHED_PRINCIPALS) this.#cache.clear();
    const cached = { permissions: this.#permissionsOfUser(userNameOf(principal)), accepted: null };
    this.#cache.set(principal, cached);
    return cached;
  }

  #permissionsOfUser(name: string | null): Permissions | null {
    const { rules } = this;
    if (name === null) return ANONYMOUS;
    if (!rules.isEnabled) return null;
    const user = rules.users.get(name);
    if (user === undefined) return UNKNOWN_USER;
    return hasAllPermissions(rules, user)
      ? null
      : new GrantedPermissions(user.roles.flatMap((role) => rules.roles.get(role) ?? []));
  }
}

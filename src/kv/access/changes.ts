/** The changes of users, roles, tokens and revocations. Most are a method of etcd's Auth service, with its rules. */
import type { AccessToken, Grant } from './rules.ts';

export type AccessChange =
  | { readonly type: 'addUser' | 'setPassword'; readonly user: string; readonly passwordHash: string | null }
  /** Also deletes the user's tokens. */
  | { readonly type: 'deleteUser'; readonly user: string }
  | { readonly type: 'grantRole' | 'revokeRole'; readonly user: string; readonly role: string }
  | { readonly type: 'addRole' | 'deleteRole'; readonly role: string }
  /** `grant` replaces the role's grant for the same keys, and `revoke` removes it whatever its permission. */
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
  | 'the role does not have the permission'
  | 'the user has too many roles'
  | 'the token exists'
  | 'no such token'
  | 'the user root does not exist'
  | 'the user root does not have the role root'
  | 'root is required while authentication is enabled'
  | 'without TLS, a user with all permissions needs a password'
  | 'the rules would be too large'
  | 'the access rules were modified concurrently'
  | 'the changes are malformed';

export interface ChangeRejection {
  readonly reason: ChangeRejectionReason;
  /** The user, role or token that the reason is about; may be empty. */
  readonly subject: string;
}

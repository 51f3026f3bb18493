/**
 * The changes of users, roles, tokens and revocations. Most are a method of etcd's Auth service, with its
 * rules.
 */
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
  | 'user already exists'
  | 'no such user'
  | 'role already exists'
  | 'no such role'
  | 'role is not granted to the user'
  | 'permission is not granted to the role'
  | 'the user has too many roles'
  | 'token already exists'
  | 'no such token'
  | 'root user does not exist'
  | 'root user does not have the root role'
  | 'root is required while authentication is enabled'
  | 'without TLS, a user with all permissions needs a password'
  | 'access rules exceed the size limit'
  | 'the access rules were modified concurrently'
  | 'malformed access rule changes';

export interface ChangeRejection {
  readonly reason: ChangeRejectionReason;
  /** The user, role or token that the reason is about; may be empty. */
  readonly subject: string;
}

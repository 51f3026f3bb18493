/**
 * Finds the user of a certificate, a token or a password in the replicated access rules. It knows no sockets,
 * so the simulator runs it too. As in etcd, a token or password counts before a certificate, and where no
 * login is needed, a credential that is not accepted is ignored.
 */
import type { NodeStatus } from '../../../admin/status.ts';
import type { AccessChange } from '../../../kv/access/changes.ts';
import {
  certificateCredential,
  isRevoked,
  passwordCredential,
  tokenCredential,
} from '../../../kv/access/credentials.ts';
import { type AccessRules, NO_RULES, ROOT } from '../../../kv/access/rules.ts';
import { type ClientPrincipal, userNameOf } from '../../../kv/contract/principal.ts';
import { describeCertificateError } from '../../../network/tls-failures.ts';
import type { CertificateCheckResult } from '../../../transport/index.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { addressPrincipal } from '../../../wire/names/client-address.ts';
import { percentEncode, userPrincipal } from '../../../wire/names/principals.ts';
import type {
  AuthenticationService,
  ClientIdentity,
  LoginClient,
  PresentedCredentials,
} from '../../host/listening.ts';
import type { NodeHost } from '../../host/node-host.ts';
import type { AuthFailureLog } from './auth-failures.ts';
import { ExpiringCredentials } from './expiring-credentials.ts';
import { LoginLifetimes, type LoginLifetimesDeps } from './login-lifetimes.ts';
import { createLoginToken, LoginTokens } from './login-tokens.ts';
import type { NodeAccess } from './node-access.ts';
import { PasswordVerifier } from './password-verifier.ts';
import type { PasswordKey } from './passwords.ts';
import { findToken } from './tokens.ts';

interface AuthenticatorParts extends Pick<NodeHost, 'clock' | 'wallNow' | 'audit'> {
  readonly access: NodeAccess;
  readonly failures: AuthFailureLog;
  readonly logins: LoginLifetimesDeps;
  /**
   * Whether a present or former node has this name. Without it, only marked certificates count as a node's.
   */
  readonly isNodeName?: (name: string) => boolean;
  /** Returns the cluster's feature level, if the node knows it. */
  readonly level?: () => number | undefined;
  /** Resolves when the node has applied every acknowledged write. Rejects if there is no leader. */
  readonly catchUp: (timeoutMs: number) => Promise<unknown>;
  /** Changes the rules in the name of the node. */
  readonly change: (changes: readonly AccessChange[], ifRevision: number) => Promise<unknown>;
}

/** How long a login waits for the leader, before it uses the rules that this node has. */
const CATCH_UP_MS = 1_000;
/** How often a login tries to replace a hash of bcrypt while other changes of the rules come between. */
const MAX_REHASH_ATTEMPTS = 5;
const MAX_AUDITED_ADDRESSES = 256;

export const UNKNOWN_RENEWAL = 'cannot check token expiry: this node has not caught up with a leader';

export class Authenticator implements AuthenticationService {
  readonly access: NodeAccess;
  readonly failures: AuthFailureLog;
  readonly #parts: AuthenticatorParts;
  readonly #passwords: PasswordVerifier;
  readonly #logins = new LoginTokens();
  readonly #expiring = new ExpiringCredentials();
  readonly #lifetimes: LoginLifetimes;
  /** For each cached result of a password check, the addresses whose login is in the audit log already. */
  readonly #audited = new WeakMap<PasswordKey, Set<string>>();

  constructor(parts: AuthenticatorParts) {
    this.#parts = parts;
    this.access = parts.access;
    this.failures = parts.failures;
    this.#passwords = new PasswordVerifier(parts.clock.now);
    this.#lifetimes = new LoginLifetimes(parts.logins);
  }

  get #rules(): AccessRules {
    return this.access.state?.rules ?? NO_RULES;
  }

  get #nowMs(): number {
    return this.#parts.wallNow?.() ?? 0;
  }

  /** Returns the client's identity, or why it has none although a login is needed. */
  identify(presented: PresentedCredentials): ClientIdentity | string {
    const { token, address } = presented;
    const byToken = token === null ? null : this.#identifyToken(token, address);
    const { needsLogin, state } = this.access;
    if (byToken !== null && (needsLogin || byToken !== UNKNOWN_RENEWAL)) return byToken;
    if (token !== null && needsLogin && state !== null) return 'the token is unknown, revoked or expired';
    const byCertificate = this.#identifyCertificate(presented);
    return typeof byCertificate === 'string' && !needsLogin ? anonymousIdentity(address) : byCertificate;
  }

  /** Whether a connection or stream that began with this identity may stay open. */
  isStillValid({ principal, credential, validUntilMs }: ClientIdentity): boolean {
    if (!this.access.needsLogin) return true;
    return this.#nowMs < validUntilMs && !isRevoked(this.#rules, userNameOf(principal) ?? '', credential);
  }

  get expiringCredentials(): NodeStatus['expiringCredentials'] {
    return this.#expiring.list(this.#rules, this.#nowMs);
  }

  keepOpen(identity: ClientIdentity): number {
    const { login } = identity;
    const nowMs = this.#nowMs;
    if (login === undefined) return this.#expiring.recordUse(identity, nowMs);
    this.#lifetimes.recordUse(login, nowMs);
    return nowMs + this.#lifetimes.renewEveryMs;
  }

  async renewLogins(): Promise<void> {
    await this.#lifetimes.renew(this.#nowMs);
  }

  #identifyToken(token: string, address: string): ClientIdentity | typeof UNKNOWN_RENEWAL | null {
    const rules = this.#rules;
    const nowMs = this.#nowMs;
    const login = this.#logins.check(token, rules);
    if (login !== null) {
      const state = this.#lifetimes.stateOf(login, nowMs);
      if (state === 'valid') return { ...identityOfPassword(login.user, login.passwordHash, address), login };
      return state === 'unknown' ? UNKNOWN_RENEWAL : null;
    }
    const found = findToken(rules, token, nowMs);
    if (found === null) return null;
    const validUntilMs = found.expiresAtMs ?? Infinity;
    return {
      principal: `user:${found.user}`,
      credential: tokenCredential(found.hash),
      address,
      validUntilMs,
    };
  }

  #identifyCertificate({
    certificate,
    address,
    isBootstrapping = false,
  }: PresentedCredentials): ClientIdentity | string {
    if (certificate.kind !== 'valid') return describeCertificateProblem(certificate);
    const { name, node, serials, isFromPeerCa, expiresAt } = certificate;
    if (name === null) return 'the certificate has no common name or URI SAN to identify the user';
    const isNode =
      node !== null && (certificate.isMarkedAsNode === true || this.#parts.isNodeName?.(node) === true);
    // Otherwise a removed member, or anyone with a copy of its directory, could read and write as a client.
    if (isNode && !isBootstrapping) {
      return `the certificate of node ${name} is for peer connections only: create a client certificate with quorate certs --clients NAME`;
    }
    const isRoot = (name === ROOT || isNode) && isFromPeerCa;
    const credential = certificateCredential(isRoot ? 'root' : 'certificate', serials);
    const identity = { principal: userPrincipal(name), credential, address, validUntilMs: expiresAt };
    if (expiresAt <= this.#nowMs) {
      return describeCertificateProblem({ kind: 'rejected', fault: 'CERT_HAS_EXPIRED' });
    }
    if (!isRevoked(this.#rules, name, credential)) return identity;
    return describeCertificateProblem({ kind: 'rejected', fault: 'CERT_REVOKED' });
  }

  /** Checks `Basic` credentials. Resolves with null if they are wrong, and rejects as `logIn` does. */
  async identifyPassword(
    name: string,
    password: string,
    client: LoginClient,
  ): Promise<ClientIdentity | null> {
    const user = percentEncode(name);
    const key = await this.#checkPassword(user, password, client);
    if (key === null) return null;
    const { address } = client;
    const addresses = this.#audited.getOrInsertComputed(key, () => new Set());
    if (!addresses.has(address)) this.#recordLogin(user, address);
    if (addresses.size === MAX_AUDITED_ADDRESSES) addresses.clear();
    addresses.add(address);
    return identityOfPassword(user, key.hash, address);
  }

  /**
   * Returns a token for the user, or null if the user or the password is wrong. One of the user's access
   * tokens works as a password too, and is returned as it is. Rejects with OVERLOADED after too many
   * attempts.
   */
  async logIn(name: string, password: string, client: LoginClient): Promise<string | null> {
    // The user may have been added through another node a moment ago.
    await this.#parts.catchUp(CATCH_UP_MS).catch(ignoreQuorateError);
    const user = percentEncode(name);
    const isToken = findToken(this.#rules, password, this.#nowMs)?.user === user;
    const key = isToken ? null : await this.#checkPassword(user, password, client);
    if (!isToken && key === null) return null;
    this.#recordLogin(user, client.address);
    return key === null ? password : createLoginToken(user, key, this.#lifetimes.expiryFrom(this.#nowMs));
  }

  /** Hashes a new password off the event loop. Rejects with OVERLOADED if too many wait. */
  async hashPassword(password: string, client: LoginClient): Promise<string> {
    return await this.#passwords.hash(password, client);
  }

  /** Returns the key of the user's present password, or null. */
  async #checkPassword(user: string, password: string, client: LoginClient): Promise<PasswordKey | null> {
    if (this.access.state === null) {
      throw new QuorateError('UNAVAILABLE', "this node has not loaded the cluster's users yet");
    }
    const { address } = client;
    for (let attempt = 0; attempt < MAX_REHASH_ATTEMPTS; attempt += 1) {
      const hash = this.#passwordHashOf(user);
      const level = this.#parts.level?.();
      const key = await this.#passwords
        .check({ user, password, hash, client, level })
        .catch((error: unknown) => {
          this.#recordRejection('password not verified', user, address);
          throw error;
        });
      if (key === null) return this.#recordRejection('wrong password', user, address);
      if (key.hash !== hash && hash === this.#passwordHashOf(user)) await this.#replaceHash(user, key.hash);
      if (key.hash === this.#passwordHashOf(user)) return key;
    }
    throw new QuorateError('UNAVAILABLE', 'the password changed during login; try again');
  }

  #passwordHashOf(user: string): string | null {
    return this.#rules.users.get(user)?.passwordHash ?? null;
  }

  /** Replaces a hash of bcrypt, with which no login token can be checked. */
  async #replaceHash(user: string, passwordHash: string): Promise<void> {
    try {
      await this.#parts.change(
        [{ type: 'setPassword', user, passwordHash }],
        this.access.state?.revision ?? 1,
      );
    } catch (error) {
      if (!QuorateError.is(error) || error.code !== 'ACCESS_CHANGE_REJECTED') throw error;
    }
  }

  #recordLogin(user: string, address: string): void {
    const principal: ClientPrincipal = `user:${user}`;
    this.#parts.audit?.record({ audit: 'login', principal, address, operation: 'login', outcome: 'applied' });
  }

  #recordRejection(what: string, user: string, address: string): null {
    // An unknown name is not recorded: it may be a password that was typed into the wrong field.
    const target = this.#rules.users.has(user) ? `user ${user}` : 'an unknown user';
    this.failures.record('password', address, `${what} for ${target}`, {
      operation: 'login',
      target,
    });
    return null;
  }
}

export function anonymousIdentity(address: string): ClientIdentity {
  return { principal: addressPrincipal(address), credential: '', address, validUntilMs: Infinity };
}

function identityOfPassword(user: string, passwordHash: string, address: string): ClientIdentity {
  return {
    principal: `user:${user}`,
    credential: passwordCredential(passwordHash),
    address,
    validUntilMs: Infinity,
  };
}

export function describeCertificateProblem(
  certificate: Exclude<CertificateCheckResult, { readonly kind: 'valid' }>,
): string {
  if (certificate.kind === 'none') return 'no certificate was sent';
  return `the certificate ${describeCertificateError(certificate.fault) ?? 'is not accepted'}`;
}

function ignoreQuorateError(error: unknown): void {
  if (!QuorateError.is(error)) throw error;
}

/**
 * Remembers the certificates and access tokens that clients use and that expire soon, for `quorate doctor`.
 */
import { INCIDENT_WINDOW_MS } from '../../../admin/incidents.ts';
import type { NodeStatus } from '../../../admin/status.ts';
import { isCertificate, isRevoked } from '../../../kv/access/credentials.ts';
import type { AccessRules } from '../../../kv/access/rules.ts';
import { userNameOf } from '../../../kv/contract/principal.ts';
import { EXPIRY_WARNING_MS } from '../../../wire/node-defaults.ts';
import type { ClientIdentity } from '../../host/listening.ts';

/** How often a connection that stays open counts as a use. */
const USE_INTERVAL_MS = INCIDENT_WINDOW_MS / 3;
/** Beyond this, the credential that was unused for longest is forgotten. */
const MAX_CACHE_ENTRIES = 1_000;
const MAX_LISTED = 20;

export class ExpiringCredentials {
  /**
   * The last use by each user from each address, so a client that has renewed its credential is no longer
   * listed.
   */
  readonly #uses = new Map<string, { readonly identity: ClientIdentity; readonly atMs: number }>();

  /**
   * Returns when the caller must call again if the connection is still open. Times are milliseconds
   * since 1970.
   */
  recordUse(identity: ClientIdentity, nowMs: number): number {
    const { principal, address, credential, validUntilMs } = identity;
    const warnFromMs = validUntilMs - EXPIRY_WARNING_MS;
    if (nowMs < warnFromMs && this.#uses.size === 0) return warnFromMs;
    const key = `${principal} ${address} ${isCertificate(credential)}`;
    this.#uses.delete(key);
    if (nowMs < warnFromMs) return warnFromMs;
    this.#uses.set(key, { identity, atMs: nowMs });
    const [oldest = ''] = this.#uses.keys();
    if (this.#uses.size > MAX_CACHE_ENTRIES) this.#uses.delete(oldest);
    return Math.min(validUntilMs, nowMs + USE_INTERVAL_MS);
  }

  list(rules: AccessRules, nowMs: number): NodeStatus['expiringCredentials'] {
    const expiring = [...this.#uses.values()].flatMap(({ identity, atMs }) => {
      const { principal, address, credential, validUntilMs } = identity;
      const user = userNameOf(principal) ?? '';
      if (nowMs - atMs >= INCIDENT_WINDOW_MS || isRevoked(rules, user, credential)) return [];
      const kind = isCertificate(credential) ? 'certificate' : 'token';
      return { kind, user, address, validMs: Math.max(0, validUntilMs - nowMs) } as const;
    });
    // Tokens are often short-lived on purpose, and must not crowd out the certificates.
    return expiring
      .toSorted((a, b) => a.kind.localeCompare(b.kind) || a.validMs - b.validMs)
      .slice(0, MAX_LISTED);
  }
}

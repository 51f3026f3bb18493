/**
 * The access rules as this node last applied them. They outlast its Raft core and its process
 * (stored-access.ts), so that a node which replays its log, installs a snapshot or takes part in a recovery
 * still knows its users.
 */
import type { Cancel } from '../../../base/clock.ts';
import type { AccessState } from '../../../kv/access/access-state.ts';
import { isRootCertificate } from '../../../kv/access/credentials.ts';
import type { AccessPermission } from '../../../kv/access/required-permissions.ts';
import { needsLogin } from '../../../kv/access/rules.ts';
import type { SenderIdentity } from '../../../kv/contract/principal.ts';
import { describeDenial, type RequestRejection } from '../authorization/rejections.ts';

export const CORRUPT_RULES: string =
  'quorate.access is corrupt; this node rejects all clients until it recovers the access rules from its log ' +
  'or its peers. If that fails, block untrusted clients, delete the file and restart the node';

const INIT_NEEDS_ROOT: RequestRejection = {
  code: 'PERMISSION_DENIED',
  message: "init requires the root user's certificate or a node certificate",
  details: { hint: 'use --tls with the "root" directory created by quorate certs' },
};

type KnownRules =
  | { readonly source: 'none' | 'corrupt file'; readonly state: null }
  | { readonly source: 'file' | 'runtime'; readonly state: AccessState };

const NO_STATE: RequestRejection = {
  code: 'PERMISSION_DENIED',
  message:
    "this node has not loaded the cluster's access rules, so this request requires the root user's certificate",
  details: {
    hint: 'use --tls with the "root" directory created by quorate certs, or wait for the node to catch up',
  },
};

export class NodeAccess {
  readonly hasTls: boolean;
  readonly #listeners = new Set<() => void>();
  #known: KnownRules = { source: 'none', state: null };

  constructor({ hasTls }: { readonly hasTls: boolean }) {
    this.hasTls = hasTls;
  }

  /**
   * null if the node has neither stored rules, nor had the cluster's state in this process
   * (`NodeLoop.access`).
   */
  get state(): AccessState | null {
    return this.#known.state;
  }

  get source(): KnownRules['source'] {
    return this.#known.source;
  }

  get needsLogin(): boolean {
    const { source, state } = this.#known;
    return state === null ? this.hasTls || source === 'corrupt file' : needsLogin(state.rules, this.hasTls);
  }

  /** Takes the rules of the data directory, before the ports open. */
  restore(state: AccessState | 'corrupt'): void {
    this.#known = state === 'corrupt' ? { source: 'corrupt file', state: null } : { source: 'file', state };
  }

  update(state: AccessState): void {
    if (state === this.state) return;
    this.#known = { source: 'runtime', state };
    for (const listener of this.#listeners) listener();
  }

  /** Calls `listener` after each change of the state, until the returned function is called. */
  subscribe(listener: () => void): Cancel {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Checks a request that does not pass through the event loop. Returns null if it is allowed. */
  check(sender: SenderIdentity, permission: AccessPermission, operation: string): RequestRejection | null {
    const { source, state } = this.#known;
    // Without TLS there is no certificate root, and anyone who reaches the node can also act as its peer.
    const isTrusted = !this.hasTls || isRootCertificate(sender.credential ?? '');
    // A node that has run a runtime belongs to a cluster, so `init` bootstraps nothing there.
    if (operation === 'init' && source !== 'runtime' && !isTrusted) return INIT_NEEDS_ROOT;
    if (state !== null) {
      return describeDenial(sender, state.permissionsOf(sender)?.check([permission]) ?? null);
    }
    return isTrusted || permission.permission === 'observe' || operation === 'survey' ? null : NO_STATE;
  }
}

/**
 * The access rules as this node last applied them. They outlast its Raft core, so that a node which installs a snapshot
 * or takes part in a recovery still knows its users.
 */
import type { AccessState } from '../../kv/access/access-state.ts';
import { isRootCertificate } from '../../kv/access/credentials.ts';
import type { AccessRight } from '../../kv/access/required-rights.ts';
import { needsLogin } from '../../kv/access/rules.ts';
import type { Sender } from '../../kv/contract/principal.ts';
import type { Cancel } from '../../transport/index.ts';
import { describeDenial, type RequestRejection } from '../authorization/rejections.ts';

/** What a node without the cluster's state does for every client that gets in. These reveal and change no data. */
const STATELESS_OPERATIONS: ReadonlySet<string> = new Set(['init', 'survey']);

const NO_STATE: RequestRejection = {
  code: 'PERMISSION_DENIED',
  message:
    "this node does not have the cluster's access rules, so it does this only for the certificate root",
  details: {
    hint: 'use --tls with the folder root that quorate certs makes, or wait until the node has caught up',
  },
};

export class NodeAccess {
  readonly hasTls: boolean;
  readonly #listeners = new Set<() => void>();
  #state: AccessState | null = null;

  constructor({ hasTls }: { readonly hasTls: boolean }) {
    this.hasTls = hasTls;
  }

  /** null until the node has had the cluster's state in this process (`NodeLoop.access`). */
  get state(): AccessState | null {
    return this.#state;
  }

  get needsLogin(): boolean {
    return this.#state === null ? this.hasTls : needsLogin(this.#state.rules, this.hasTls);
  }

  update(state: AccessState): void {
    if (state === this.#state) return;
    this.#state = state;
    for (const listener of this.#listeners) listener();
  }

  /** Calls `listener` after each change of the state, until the returned function is called. */
  subscribe(listener: () => void): Cancel {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Judges a request that does not pass through the event loop. Returns null if it is allowed. */
  check(sender: Sender, right: AccessRight, operation: string): RequestRejection | null {
    if (this.#state !== null)
      return describeDenial(sender, this.#state.rightsOf(sender)?.check([right]) ?? null);
    const isHarmless = right.right === 'observe' || STATELESS_OPERATIONS.has(operation);
    // Without TLS there is no certificate root, and anyone who reaches the node can also act as its peer.
    return isHarmless || !this.hasTls || isRootCertificate(sender.credential ?? '') ? null : NO_STATE;
  }
}

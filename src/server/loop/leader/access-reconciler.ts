/**
 * The leader's own changes of the access rules:
 *
 * - A leader with TLS records that the cluster uses it. A node that is later started without TLS then still
 *   needs a login.
 * - After every change it writes an empty one. Nodes store the commit index only with the next entry. Without
 *   that entry, a node that restarts without a majority would not know that a revocation was committed.
 */
import type { AccessState } from '../../../kv/access/access-state.ts';
import { encodeChanges } from '../../../kv/access/change-codec.ts';
import type { Operation } from '../../../kv/contract/operation-and-query-types.ts';
import type { Term } from '../../../raft/contract/types.ts';

interface AccessReconcilerParts {
  readonly hasTls: boolean;
  readonly propose: (operation: Operation, onAppended: (index: number | null) => void) => void;
}

export class AccessReconciler {
  readonly #parts: AccessReconcilerParts;
  /** The state that the last proposal has followed. */
  #handled: AccessState;
  /** The term in which `requireTls` was last proposed. */
  #tlsTerm: Term | null = null;

  constructor(parts: AccessReconcilerParts, access: AccessState) {
    this.#parts = parts;
    this.#handled = access;
  }

  /**
   * Called after entries were applied. `term` is null unless this node leads and has applied an entry of its
   * term.
   */
  onApplied(access: AccessState, term: Term | null): void {
    if (term === null) return;
    const needsTls = this.#parts.hasTls && !access.rules.usesTls && term !== this.#tlsTerm;
    if (!needsTls && access === this.#handled) return;
    const handled = this.#handled;
    this.#handled = access;
    if (needsTls) this.#tlsTerm = term;
    const changes = encodeChanges(needsTls ? [{ type: 'requireTls' }] : []);
    this.#parts.propose({ type: 'accessChange', ifRevision: 0, changes }, (index) => {
      if (index !== null) return;
      this.#handled = handled;
      this.#tlsTerm = null;
    });
  }
}

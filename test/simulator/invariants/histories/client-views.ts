/**
 * Invariant: a client never moves silently to an earlier state or to another cluster. After it has seen a
 * revision, its writes and linearizable reads are answered by the same cluster with at least that revision,
 * or they fail.
 *
 *   c1a writes revision 90; older copies elect a leader; c1a reads revision 41         <- broken
 *   c1a writes revision 90; a backup is restored; c1a writes in the new cluster        <- broken
 */
import type { Revision } from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { ClientOperation } from '../../linearizability/index.ts';
import { InvariantViolation } from '../model/invariant.ts';

// Guarantees: RESTORE-9
const INVARIANT = 'a client never goes back or to another cluster';

export class MonotonicClientViews {
  /** The highest revision that each client has seen. A client has one request at a time. */
  readonly #seen = new Map<string, Revision>();
  /**
   * The origin of each later cluster, by its first revision. A restored cluster is its own origin, and a
   * recovered cluster has that of its original cluster. Each cluster stays below the first revision of the
   * next.
   */
  readonly #origins = new Map<Revision, Revision>();

  onClusterRestored(firstRevision: Revision): void {
    this.#origins.set(firstRevision, firstRevision);
  }

  onRecoveredCluster(firstRevision: Revision, originalClusterRevision: Revision): void {
    this.#origins.set(firstRevision, this.#originOf(originalClusterRevision));
  }

  #originOf(revision: Revision): Revision {
    return (
      this.#origins.get(Math.max(...[...this.#origins.keys()].filter((first) => first <= revision))) ?? 0
    );
  }

  /** @throws InvariantViolation */
  onResponse(operation: ClientOperation, nowMs: number): void {
    if (operation.outcome.type !== 'ok') return;
    const { revision } = operation.outcome.output;
    // The last part of the name counts the client's writes with an unknown outcome.
    const client = operation.client.slice(0, operation.client.lastIndexOf('.'));
    const seen = this.#seen.get(client) ?? revision;
    const isCurrent = operation.type === 'write' || operation.level === 'linearizable';
    const isElsewhere = this.#originOf(seen) !== this.#originOf(revision);
    if (isElsewhere || (isCurrent && revision < seen)) {
      const detail = `${client} had seen revision ${seen}, and its ${operation.type} returned revision ${revision}`;
      throw new InvariantViolation(
        INVARIANT,
        null,
        nowMs,
        isElsewhere ? `${detail} of another cluster` : detail,
      );
    }
    this.#seen.set(client, Math.max(seen, revision));
  }
}

/**
 * Detects a cluster that has gone back in time under the same cluster id, as it does when its data directories are
 * replaced by older copies. A write or a linearizable read takes effect after it was first sent. So its answer has at
 * least the highest revision that the client had seen by then, even if it is the stored reply to an earlier attempt.
 *
 * A write would reveal this only after it was applied. So a client that has lost all its connections asks for the
 * revision before it writes again:
 *
 *   trusted ──► doubted   the client connects again, after it had no connection
 *   doubted ──► asking    the client has submitted `REVISION_READ`
 *   asking  ──► doubted   the read has timed out
 *   asking  ──► trusted   the read was answered, or has failed for good
 */
import type { Revision } from '../../../wire/messages/client-protocol.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { Answered, Request } from './request.ts';
import type { Work } from '../rules/work.ts';

export const REVISION_READ: Work = {
  kind: 'read',
  level: 'linearizable',
  minRevision: 0,
  query: { type: 'get', keys: [] },
};

export class SeenHistory {
  /** The highest revision that a node has reported in an answer or on a watch. */
  revision: Revision = 0;
  state: 'trusted' | 'doubted' | 'asking' = 'trusted';
  /** Set once an answer has contradicted what the client has seen. */
  fork: QuorateError | null = null;

  saw(revision: Revision): void {
    this.revision = Math.max(this.revision, revision);
  }

  reconnected(): void {
    if (this.revision > 0 && this.state === 'trusted') this.state = 'doubted';
  }

  /** Records the revision of an answer. Returns false, and sets `fork`, if the revision is too low. */
  admits({ seenBefore }: Request, answer: Answered, nodeId: string): boolean {
    const isWritten = answer.type === 'written';
    const { revision } = isWritten ? answer.reply : answer;
    this.saw(revision);
    if (revision >= seenBefore || !(isWritten || answer.level === 'linearizable')) return true;
    const message = `the cluster has lost writes: ${nodeId} is at revision ${revision}, but this client has seen ${seenBefore}`;
    const hint = 'were data directories replaced by older copies? A new client accepts the present state';
    this.fork = new QuorateError('HISTORY_FORKED', message, { details: { revision, hint } });
    return false;
  }
}

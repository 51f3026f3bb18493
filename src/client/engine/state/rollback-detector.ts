/**
 * Detects a cluster that has gone back in time under the same cluster id, as it does when its data
 * directories are replaced by older copies. A write or a linearizable read takes effect after it was first
 * sent. So its response has at least the highest revision that the client had seen by then, even if it is the
 * stored response to an earlier attempt.
 *
 * A write would reveal this only after it was applied. So a client that has lost all its connections asks for
 * the revision before it writes again:
 *
 *   trusted    ──► unverified   the client connects again, after it had no connection
 *   unverified ──► verifying    the client has submitted `REVISION_READ`
 *   verifying  ──► unverified   the read has timed out
 *   verifying  ──► trusted      the read was served, or has failed for good
 */

import { QuorateError } from '../../../wire/errors.ts';
import type { Revision } from '../../../wire/messages/client-protocol.ts';
import type { RequestPayload } from '../rules/request-payload.ts';
import type { NodeResponse, PendingRequest } from './request.ts';

export const REVISION_READ: RequestPayload = {
  kind: 'read',
  level: 'linearizable',
  minRevision: 0,
  query: { type: 'get', keys: [] },
};

export class RevisionRollbackDetector {
  /** The highest revision that a node has reported in a response or on a watch. */
  revision: Revision = 0;
  state: 'trusted' | 'unverified' | 'verifying' = 'trusted';
  /** Set once a response has contradicted what the client has seen. */
  fork: QuorateError | null = null;

  observe(revision: Revision): void {
    this.revision = Math.max(this.revision, revision);
  }

  reconnected(): void {
    if (this.revision > 0 && this.state === 'trusted') this.state = 'unverified';
  }

  /** Records the revision of a response. Returns false, and sets `fork`, if the revision is too low. */
  admits({ seenBefore }: PendingRequest, response: NodeResponse, nodeId: string): boolean {
    const isWritten = response.type === 'writeResponse';
    const { revision } = isWritten ? response.response : response;
    this.observe(revision);
    if (revision >= seenBefore || !(isWritten || response.level === 'linearizable')) return true;
    const message = `the cluster has lost writes: ${nodeId} is at revision ${revision}, but this client has seen ${seenBefore}`;
    const hint =
      'data directories may have been replaced by older copies. Create a new client to accept the current state';
    this.fork = new QuorateError('HISTORY_FORKED', message, { details: { revision, hint } });
    return false;
  }
}

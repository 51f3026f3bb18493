import type { NodeStatus } from '../../admin/status.ts';
import type { KvClient } from '../../api/local-client.ts';
import { ignoreApplyBacklog, notReadyReason } from '../status/readiness.ts';
import type { NodeAdminDeps } from './node-admin-deps.ts';
import { READ_BARRIER } from './read-barrier.ts';

const PROBE_TIMEOUT_MS = 2_000;

/**
 * The status by which a probe checks readiness. A busy node often has committed entries that it has not
 * applied yet. If it applies them soon, it is ready, and the status does not show those that were committed
 * meanwhile.
 */
export class ProbeStatus {
  readonly #node: Pick<NodeAdminDeps, 'status'>;
  readonly #client: KvClient;
  /** Resolves with whether the read has succeeded. Probes need no login, so all of them share one read. */
  #probeRead: Promise<boolean> | null = null;

  constructor(node: Pick<NodeAdminDeps, 'status'>, client: KvClient) {
    this.#node = node;
    this.#client = client;
  }

  async read(): Promise<NodeStatus> {
    const status = this.#node.status();
    const isOnlyApplying =
      status.appliedIndex < status.commitIndex && notReadyReason(ignoreApplyBacklog(status), null) === null;
    if (!isOnlyApplying) return status;
    this.#probeRead ??= this.#client
      .read({ ...READ_BARRIER, timeoutMs: PROBE_TIMEOUT_MS })
      .then(
        () => true,
        () => false,
      )
      .finally(() => {
        this.#probeRead = null;
      });
    return (await this.#probeRead) ? ignoreApplyBacklog(this.#node.status()) : this.#node.status();
  }
}

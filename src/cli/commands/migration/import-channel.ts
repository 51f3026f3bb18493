/** Carries the requests of an import to whichever node responds. */
import type { AdminClient, CallOptions } from '../../../admin/client.ts';
import type { ResponseOf } from '../../../admin/routes.ts';
import type { AccessState } from '../../../kv/access/access-state.ts';
import {
  encodeOperation,
  IMPORT_NOT_RUNNING_MESSAGE,
  type ImportOperation,
  RETRY_TIMEOUT_MS,
} from '../../../migration/index.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { clusterClient } from '../../cluster/cluster-client.ts';
import { withKeepAlive } from '../../cluster/connection.ts';
import { withHint } from '../../terminal/format-error.ts';
import { fetchAccess } from '../access/access-client.ts';
import type { MigrationContext } from './context.ts';

const ATTEMPT_MS = 10_000;
const NOT_NEW_HINT =
  'an import requires a new cluster; deleting the keys is not enough. Check --endpoints, or install a separate cluster for the import';

export class ImportChannel {
  /** True from when the cluster may have begun the import until it may have finished it. */
  isOpen = false;
  readonly #context: MigrationContext;
  readonly #admin: AdminClient;

  constructor(context: MigrationContext) {
    this.#context = context;
    this.#admin = clusterClient({ ...context, connection: withKeepAlive(context.connection) });
  }

  async readAccess(): Promise<AccessState> {
    return (await fetchAccess(this.#context, this.#retries)).state;
  }

  /** Sends the operation until it has a response, and returns that. */
  async send(operation: ImportOperation): Promise<ResponseOf<'import'>> {
    const { type } = operation;
    const options = { ...this.#retries, body: encodeOperation(operation), timeoutMs: ATTEMPT_MS };
    const response = await this.#admin.call('import', {}, options).catch((error: unknown) => {
      if (!QuorateError.is(error)) throw error;
      if (type === 'importBegin' && error.code === 'IMPORT_REJECTED') throw withHint(error, NOT_NEW_HINT);
      const mayBeApplied = error.outcome === 'unknown';
      // The end of an import switches on the imported rules, which then reject a repetition.
      const isLockedOut = error.code === 'UNAUTHENTICATED' || error.code === 'PERMISSION_DENIED';
      if (type === 'importFinish' && mayBeApplied && isLockedOut) return { type };
      const mayHaveFinished = type === 'importFinish' && mayBeApplied && error.retryable;
      // The advice for an unfinished import would discard the one that has replaced it.
      this.isOpen =
        (this.isOpen || mayBeApplied) &&
        !mayHaveFinished &&
        error.details.reason !== IMPORT_NOT_RUNNING_MESSAGE;
      throw error;
    });
    this.isOpen = type === 'importBegin' || type === 'importBatch';
    return response;
  }

  get #retries(): CallOptions {
    const { timeoutMs, signal } = this.#context;
    return { signal, retryForMs: Math.max(timeoutMs, this.isOpen ? RETRY_TIMEOUT_MS : 0) };
  }
}

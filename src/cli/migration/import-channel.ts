/** Carries the requests of an import to whichever node answers. */
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeOperation, type ImportOperation, NOT_RUNNING, PATIENCE_MS } from '../../migration/index.ts';
import type { AccessState } from '../../kv/access/access-state.ts';
import { QuorateError } from '../../wire/errors.ts';
import { formatEndpoint, parseEndpoints } from '../../wire/names/endpoints.ts';
import { fetchAccess } from '../access/access-client.ts';
import { followedEndpoints } from '../cluster/follow-cluster.ts';
import { type ConnectionSettings, keptAlive } from '../cluster/connection.ts';
import { requestJson } from '../cluster/json-request.ts';
import { withHint } from '../terminal/format-error.ts';
import type { MigrationContext } from './context.ts';

const ATTEMPT_MS = 10_000;
const RETRY_MS = 200;
const NOT_NEW_HINT =
  'an import needs a new cluster, and deleting the keys is not enough. Check --endpoints, or start nodes with empty data directories and run quorate init';

export class ImportChannel {
  /** True from when the cluster may have begun the import until it has finished it. */
  isOpen = false;
  readonly #context: MigrationContext;
  readonly #connection: ConnectionSettings;
  readonly #endpoints: readonly string[];
  #followed: Promise<readonly string[]> | null = null;
  #failures = 0;

  constructor(context: MigrationContext) {
    this.#context = context;
    this.#connection = keptAlive(context.connection);
    this.#endpoints = parseEndpoints(context.connection.endpoints).map(formatEndpoint);
  }

  async readAccess(): Promise<AccessState> {
    return await this.#retry(async () => (await fetchAccess(this.#context)).state);
  }

  /** Sends the operation until it has a response, and returns that. */
  async send(operation: ImportOperation): Promise<unknown> {
    const body = encodeOperation(operation);
    let mayBeApplied = false;
    const response = await this.#retry(async () => {
      try {
        return await this.#post(body);
      } catch (error) {
        if (!QuorateError.is(error)) throw error;
        if (operation.type === 'importBegin' && error.code === 'IMPORT_REJECTED')
          throw withHint(error, NOT_NEW_HINT);
        // The end of an import switches on the imported rules, which then refuse a repetition.
        const isLockedOut = error.code === 'UNAUTHENTICATED' || error.code === 'PERMISSION_DENIED';
        if (operation.type === 'importFinish' && mayBeApplied && isLockedOut) return {};
        mayBeApplied ||= error.outcome === 'unknown';
        // The advice for an unfinished import would discard the one that has replaced it.
        this.isOpen = (this.isOpen || mayBeApplied) && !error.message.includes(NOT_RUNNING);
        throw error;
      }
    });
    this.isOpen = operation.type === 'importBegin' || operation.type === 'importBatch';
    return response;
  }

  async #post(body: Uint8Array): Promise<unknown> {
    this.#followed ??= followedEndpoints(this.#connection, this.#context.timeoutMs);
    const endpoints = await this.#followed;
    const endpoint = endpoints[this.#failures % endpoints.length] ?? '';
    const request = { path: '/v1/import', body, signal: this.#context.signal };
    return await requestJson({ connection: this.#connection, timeoutMs: ATTEMPT_MS }, endpoint, request);
  }

  async #retry<T>(attempt: () => Promise<T>): Promise<T> {
    const { timeoutMs, signal } = this.#context;
    const giveUpAt = performance.now() + Math.max(timeoutMs, this.isOpen ? PATIENCE_MS : 0);
    for (let count = 1; ; count += 1) {
      try {
        return await attempt();
      } catch (error) {
        const isOver = count >= this.#endpoints.length && performance.now() >= giveUpAt;
        if (!QuorateError.is(error) || !error.retryable || isOver) throw error;
        this.#failures += 1;
        await sleep(RETRY_MS, null, { signal });
      }
    }
  }
}

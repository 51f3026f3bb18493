import type { AnyQuery, Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { RulesName } from '../../../src/kv/contract/rules.ts';
import { createStateMachine } from '../../../src/kv/index.ts';
import { NEWEST_RULES } from '../../../src/kv/state/rules.ts';
import { checkQuery, checkWriteRequest } from '../../../src/server/access/authorization/request-checks.ts';
import { LeaderView } from '../../../src/server/contract/leader-view.ts';
import { Watches } from '../../../src/server/loop/watches/watches.ts';
import { toInternalRequest } from '../../../src/server/loop/writes/write-batches.ts';
import { TimerQueue } from '../../../src/server/scheduling/timer-queue.ts';
import { decodeEnvelope, type EncodedRequest, encodeEnvelope } from '../../../src/wire/log/envelope.ts';
import type { ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { readLevelName } from '../../../src/wire/messages/read-level.ts';
import { asMemberId } from '../../../src/wire/names/member-id.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/node-defaults.ts';
import { decodePrefixedOperation } from '../../../src/wire/operations/session-prefix.ts';
import { FEATURE_LEVELS } from '../../../src/wire/versions.ts';
import { NEVER_FULL } from '../../support/client-memory.ts';
import { newScheduler } from '../../support/scheduler.ts';
import { serveWatches } from '../server/loop/watches/watcher.ts';
import { failedResponse, ScriptedNode, type WatchMessage } from './scripted-node.ts';

/**
 * One node with the real state machine and real watches, but without a cluster. Pages are small, and its time
 * advances only when a test sets it.
 */
export class StoreNode implements AsyncDisposable {
  readonly node: ScriptedNode;
  readonly #machine = createStateMachine();
  readonly #scheduler = newScheduler();
  readonly #timers = new TimerQueue();
  readonly #watches = new Watches({
    timers: this.#timers,
    view: new LeaderView(asMemberId('n1'), 0),
    machine: this.#machine,
    deps: {
      clients: {
        memory: NEVER_FULL,
        send: (connection, message) => {
          if (message.type !== 'changes') this.node.connections[connection]?.send(message);
        },
        close: () => {},
      },
      scheduler: this.#scheduler,
    },
    limits: DEFAULT_LIMITS,
  });
  clusterTimeMs = 0;
  rules: RulesName = NEWEST_RULES;
  maxPageRecords = 2;
  progressRequestCount = 0;
  readonly queries: AnyQuery[] = [];
  /** Called before each operation is applied. */
  beforeWrite: (operation: Operation) => void = () => {};
  /** With false, watches receive no events, but all other requests are served. */
  deliversWatchEvents = true;
  /**
   * Decides when a read is answered: calling `response` sends it. The response reflects the state at the time
   * the request arrived.
   */
  scheduleReadResponse: (response: () => void) => void = (response) => response();
  /** Returns whether the client gets a response. */
  shouldRespond: (operation: Operation) => boolean = () => true;

  private constructor(node: ScriptedNode) {
    this.node = node;
  }

  static async start(): Promise<StoreNode> {
    const store = new StoreNode(await ScriptedNode.start({}));
    store.node.script = {
      read: ({ id, level, query }, to) => {
        store.queries.push(query);
        const rejection = checkQuery(query, DEFAULT_LIMITS);
        if (rejection !== null) return to.send(failedResponse(id, rejection.code));
        const result = store.#machine.query(query, {
          maxPageRecords: store.maxPageRecords,
          maxPageBytes: 1_000,
        });
        const facts = { term: 1, revision: store.revision, level: readLevelName(level), ageMs: 0 };
        store.scheduleReadResponse(() => to.send({ type: 'readResponse', id, ...facts, result }));
      },
      watch: (message, to) => store.#watch(store.node.connections.indexOf(to), message),
      sessions: false,
      write: ({ id, session, sequence, operation }, to) => {
        const decoded = decodePrefixedOperation(operation, DEFAULT_LIMITS);
        if (!decoded.ok) throw new Error(decoded.message);
        const rejection = checkWriteRequest(
          { session, sequence, operation },
          DEFAULT_LIMITS,
          FEATURE_LEVELS.max,
        );
        if (rejection !== null) return to.send(failedResponse(id, rejection.code));
        if (!decoded.value.operation.type.startsWith('session')) store.beforeWrite(decoded.value.operation);
        const response = store.#applied(
          { session, sequence, principal: 'node', credential: '', operation },
          id,
        );
        if (store.shouldRespond(decoded.value.operation)) to.send(response);
      },
    };
    return store;
  }

  get revision(): number {
    return this.#machine.revision;
  }

  /** Applies an operation of another client. */
  apply(operation: Operation, id = 1): ServerMessage {
    return this.#applied(toInternalRequest(operation), id);
  }

  #watch(connection: number, message: WatchMessage): void {
    if (message.type === 'watch') {
      this.#watches.open({ connection, principal: 'address:127.0.0.1' }, message, null, 0);
    }
    if (message.type === 'credit') this.#watches.credit(connection, message.id, message.bytes);
    if (message.type === 'requestProgress') {
      this.progressRequestCount += 1;
      this.#watches.requestProgress(connection, message.id);
    }
    if (message.type === 'cancel') this.#watches.cancel(connection, message.id);
    this.#turn();
  }

  /** Runs until all watches have received all events. */
  #turn(): void {
    if (!this.deliversWatchEvents) return;
    do serveWatches(this.#scheduler, this.#timers, this.#watches, 0);
    while (this.#scheduler.hasWork);
  }

  #applied(request: EncodedRequest, id: number): ServerMessage {
    const index = this.#machine.appliedIndex + 1;
    const { requests } = decodeEnvelope(encodeEnvelope(0, [request]));
    const [response] = this.#machine.applyBatch(
      { index, term: 0 },
      { rules: this.rules, clusterTimeMs: this.clusterTimeMs, requests },
    );
    if (response === undefined) throw new Error('one request, one response');
    this.#turn();
    return { type: 'writeResponse', id, term: 1, response };
  }

  put(key: string, value: string): void {
    const put = { type: 'put', key: Buffer.from(key), value: Buffer.from(value) } as const;
    this.apply({ ...put, conditions: [], returnPrevious: false });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.node[Symbol.asyncDispose]();
  }
}

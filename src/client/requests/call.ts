/**
 * The timeout, abort signal and tracing of one SDK call, which sends all its requests through this object.
 *
 * Like a context in Go, a `Call` is immutable and derives from another. The root belongs to the client, or to
 * a view from `withTimeout`. A method chooses what its `timeoutMs` limits by the way it derives its call:
 *
 *   root.with(options)     each request, page or batch
 *   root.begin(options)    all requests together
 *   root.waiting(options)  a wait for other clients, which has no limit by default
 *
 * The client's own timeout is no deadline. It applies to each request, and progress restarts it
 * (engine/queues/queue-progress.ts).
 */
import { MAX_TIMER_MS } from '../../base/clock.ts';
import { timeoutWithoutEffect } from '../../wire/errors.ts';
import type {
  AnyQuery,
  AnyQueryResult,
  Operation,
  OperationResponse,
} from '../../wire/messages/client-protocol.ts';
import { checkReadOptions, checkSignal, checkTimeout } from '../arguments/checked-options.ts';
import type { CallOptions, ReadOptions } from '../arguments/options.ts';
import { type RequestPayload, writePayload } from '../engine/rules/request-payload.ts';
import type { ResponseMessage } from '../engine/state/request.ts';
import type { CancellableCall, EngineDriver, RequestLimits } from './driver.ts';
import { RegisteredKeys } from './registered-keys.ts';
import { asReadResponse, unwrapReadResponse, unwrapWriteResponse } from './responses.ts';
import { waitAtMost } from './waits.ts';

/** The smallest valid key: a single zero byte. */
const FIRST_KEY = Uint8Array.of(0);

/** Unlike a generic `Extract`, this stays assignable between the declarations of the two packages. */
type ByType<Union extends { readonly type: string }> = { [Member in Union as Member['type']]: Member };

/** A timeout that has started. */
interface Deadline {
  readonly leftMs: () => number;
  /** Says what has not happened in time. */
  readonly describe: () => string;
}

interface CallFields extends Required<RequestLimits> {
  readonly driver: EngineDriver;
  readonly base: Call | undefined;
  readonly registeredKeys: RegisteredKeys;
  readonly isInternal: boolean;
  readonly deadline: Deadline | undefined;
}

export class Call implements CallFields {
  readonly driver: EngineDriver;
  /** The root of the client. Background requests derive from it, and it identifies the client in all views. */
  readonly base: Call;
  readonly registeredKeys: RegisteredKeys;
  /** The whole timeout, also after it has started. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly restartsOnProgress: boolean;
  readonly isTraced: boolean;
  /** Whether the SDK uses its own keys. Such a call may run inside `transact`, and updates no registration. */
  readonly isInternal: boolean;
  /** Without a deadline, each request has the whole timeout. */
  readonly deadline: Deadline | undefined;

  /** Returns the root of a client. `timeoutMs` is the option of `connect`. */
  static root(driver: EngineDriver, timeoutMs: number): Call {
    return new Call({
      driver,
      base: undefined,
      registeredKeys: new RegisteredKeys(),
      timeoutMs,
      signal: undefined,
      restartsOnProgress: true,
      isTraced: true,
      isInternal: false,
      deadline: undefined,
    });
  }

  private constructor(parent: CallFields, changes?: Partial<CallFields>) {
    const fields = { ...parent, ...changes };
    this.driver = fields.driver;
    this.base = fields.base ?? this;
    this.registeredKeys = fields.registeredKeys;
    this.timeoutMs = fields.timeoutMs;
    this.signal = fields.signal;
    this.restartsOnProgress = fields.restartsOnProgress;
    this.isTraced = fields.isTraced;
    this.isInternal = fields.isInternal;
    this.deadline = fields.deadline;
  }

  /** Checks the options, and applies those that are set. Without `timeoutMs`, a deadline is inherited too. */
  with({ timeoutMs, signal }: CallOptions): Call {
    const call = signal === undefined ? this : new Call(this, { signal: checkSignal(signal) });
    return timeoutMs === undefined ? call : call.withTimeout(timeoutMs);
  }

  withTimeout(timeoutMs: number): Call {
    return this.#withTimeout(checkTimeout(timeoutMs));
  }

  #withTimeout(timeoutMs: number): Call {
    return new Call(this, { timeoutMs, restartsOnProgress: false, deadline: undefined });
  }

  /** Like `with`, but all requests share the timeout, unless it is the client's. */
  begin(options: CallOptions = {}): Call {
    const call = this.with(options);
    return call.restartsOnProgress || call.deadline !== undefined ? call : call.start();
  }

  /** Like `with`, but inherits no timeout, and accepts `Infinity`. */
  waiting({ timeoutMs = Infinity, signal }: CallOptions = {}): Call {
    return this.with({ signal }).#withTimeout(timeoutMs === Infinity ? timeoutMs : checkTimeout(timeoutMs));
  }

  /** Starts the timeout, even if it is the client's. `describe` begins the message of the error. */
  start(describe = (): string => 'the call did not finish'): Call {
    return new Call(this, { deadline: { leftMs: this.driver.countDown(this), describe } });
  }

  /** Returns the call for background requests, or for the steps of a call that is traced as a whole. */
  untraced(): Call {
    return new Call(this, { isTraced: false });
  }

  internal(): Call {
    return new Call(this, { isInternal: true });
  }

  /** The time until the deadline, which is negative afterwards. */
  get leftMs(): number {
    return this.deadline?.leftMs() ?? this.timeoutMs;
  }

  /** Returns the timeout of the next request or timer. Throws TIMEOUT after the deadline. */
  nextTimeoutMs(): number {
    const { leftMs } = this;
    if (leftMs > 0) return Math.min(leftMs, MAX_TIMER_MS);
    throw timeoutWithoutEffect(`${this.deadline?.describe()} within ${this.timeoutMs} ms`);
  }

  #limits(): RequestLimits {
    const { signal, restartsOnProgress, isTraced } = this;
    return { timeoutMs: this.nextTimeoutMs(), signal, restartsOnProgress, isTraced };
  }

  /** Sends a request. Like the other methods that send, it throws if the deadline has passed. */
  send(payload: RequestPayload): Promise<ResponseMessage> {
    return this.driver.call(payload, this.#limits());
  }

  write(operation: Operation): Promise<ResponseMessage> {
    const send = (prepared: Operation): Promise<ResponseMessage> => this.send(writePayload(prepared));
    return this.isInternal ? send(operation) : this.registeredKeys.write(operation, send);
  }

  /** Writes, and returns the operation's response. Throws if the state machine rejects the operation. */
  execute<Type extends Operation['type']>(
    operation: Operation & { readonly type: Type },
  ): Promise<ByType<OperationResponse>[Type]>;
  async execute(operation: Operation): Promise<OperationResponse> {
    return unwrapWriteResponse(operation.type, await this.write(operation));
  }

  /**
   * Sends a write that the client may reject when it is overloaded, such as a put
   * (wire/operations/write-priority.ts). `make` builds the operation, and is not called if the write is
   * rejected.
   */
  writeDeferrable(make: () => Operation): Promise<ResponseMessage> {
    return this.driver.rejection(this.#limits()) ?? this.write(make());
  }

  read(query: AnyQuery, options?: ReadOptions): Promise<ResponseMessage> {
    return this.send(toReadPayload(query, options));
  }

  /** Reads at the default level, and returns the result. Throws if the state machine rejects the query. */
  query<Type extends AnyQuery['type']>(
    query: AnyQuery & { readonly type: Type },
  ): Promise<ByType<AnyQueryResult>[Type]>;
  async query(query: AnyQuery): Promise<AnyQueryResult> {
    return unwrapReadResponse(query.type, await this.read(query)).result;
  }

  startRead(query: AnyQuery, options: ReadOptions): CancellableCall {
    return this.driver.start(toReadPayload(query, options), this.#limits());
  }

  /** Returns the store's current revision, by a linearizable read of `key`. */
  async readRevision(key: Uint8Array): Promise<number> {
    const response = await this.read({ type: 'get', keys: [key.length === 0 ? FIRST_KEY : key] });
    return asReadResponse(response).revision;
  }

  /** Waits until `work` settles, the timeout passes or the signal aborts. */
  waitFor(work: Promise<unknown>): Promise<void> {
    return waitAtMost(this.driver, work, this.nextTimeoutMs(), this.signal);
  }

  /** Throws inside the function of a `transact` of the same client. The error recommends `replacement`. */
  checkOutsideTransact(method: string, replacement: string): void {
    if (!this.isInternal) this.driver.transactScope?.checkOutside(this.base, method, replacement);
  }

  /**
   * Runs `work` without that check. Background tasks need this, because they inherit the context that started
   * them.
   */
  outsideTransact<T>(work: () => T): T {
    const scope = this.driver.transactScope;
    return scope === undefined ? work() : scope.exit(work);
  }
}

function toReadPayload(query: AnyQuery, options: ReadOptions = {}): RequestPayload {
  const { level, minRevision } = checkReadOptions(options);
  return { kind: 'read', level, minRevision, query };
}

/** Calls the routes of the table: chooses the node, repeats the request, and makes the error. */
import * as v from 'valibot';

import { messageOf } from '../base/thrown.ts';
import { globalTimers, sleep, sleepUnlessAborted } from '../base/wait.ts';
import { DEFAULT_TIMEOUT_MS } from '../wire/defaults.ts';
import { QuorateError } from '../wire/errors.ts';
import { ADMIN_REQUEST_HEADER } from '../wire/http/headers.ts';
import {
  malformedResponseError,
  requestFailureKind,
  responseError,
  responseTimeoutError,
  unreachableError,
  withOutcome,
} from './failures.ts';
import { formatQuery, MAX_TIMEOUT_MS, type ParamsInput } from './params.ts';
import { isMutation, type Route, routeGroupOf } from './route.ts';
import { type ResponseOf, ROUTES, type RouteName, type Routes } from './routes.ts';
import type { NodeStatus } from './status.ts';

export interface HttpRequest {
  /** The client address of a node, as `host:port`. */
  readonly node: string;
  readonly method: Route['method'];
  /** The path and the query. */
  readonly target: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array | undefined;
  readonly signal: AbortSignal;
  /** Called for each interim response, if the sender can see those. */
  readonly onProgress?: () => void;
}

/**
 * Sends one request with the caller's login. If it knows whether a request that fails was sent, it rejects
 * with a `QuorateError` that has the outcome. After any other error the request may have arrived.
 */
export type SendRequest = (request: HttpRequest) => Promise<{
  readonly status: number;
  readonly body: AsyncIterable<Uint8Array>;
  /** The target of a redirect, which is never followed. */
  readonly location?: string | undefined;
}>;

export interface ClusterNodes {
  /** Returns the addresses to which a read may go. */
  endpoints(): Promise<readonly string[]>;
  /** Returns what the nodes say now; `status` is null for one that does not respond. */
  statuses(): Promise<readonly { readonly client: string; readonly status: NodeStatus | null }[]>;
}

export interface AdminClientOptions {
  readonly send: SendRequest;
  /** Without it, every call must name its node. */
  readonly cluster?: ClusterNodes;
  /** The time for one attempt. @default DEFAULT_TIMEOUT_MS */
  readonly timeoutMs?: number;
  /** Called before each request that may change something, with the `unknownHint` of its route. */
  readonly onChange?: (unknownHint: string | undefined) => void;
}

export interface CallOptions {
  /** The client address of the node to ask. @default the client chooses */
  readonly node?: string;
  readonly body?: string | Uint8Array;
  readonly signal?: AbortSignal | undefined;
  /** The time for one attempt. @default that of the client */
  readonly timeoutMs?: number;
  /** How long the request is retried while it fails for a transient reason. @default 0 */
  readonly retryForMs?: number;
  readonly onRetry?: (error: QuorateError) => void;
}

type NodeCallOptions = CallOptions & { readonly node: string };
/** The routes that need no particular node. */
type ClusterRouteName = { [Name in RouteName]: Routes[Name]['to'] extends 'node' ? never : Name }[RouteName];
export type ArgumentsOf<Name extends RouteName> = ParamsInput<Routes[Name]['params']>;

/**
 * A node times out a request at its `timeoutMs`. Its error, which has the reason, may take this much longer.
 */
const RESPONSE_MARGIN_MS = 500;
const RETRY_DELAY_MS = 200;
/** Longer than the interval of a node's interim responses, and half the shortest idle timeout of a backup. */
export const LIVENESS_POLL_MS = 1_500;
/**
 * Ten minutes. A limit is needed because a load balancer may send the polls to another node than the
 * download.
 */
const MAX_LIVENESS_POLLS = 400;
/** The largest response that is not a download is that with the access rules. */
const MAX_BODY_BYTES = 8 * 1024 * 1024;

export class AdminClient {
  readonly #send: SendRequest;
  readonly #cluster: ClusterNodes | undefined;
  readonly #timeoutMs: number;
  readonly #onChange: AdminClientOptions['onChange'];
  /** The node that this client chose last, unless a request has failed since. */
  #responder: string | null = null;

  constructor({ send, cluster, timeoutMs = DEFAULT_TIMEOUT_MS, onChange }: AdminClientOptions) {
    this.#send = send;
    this.#cluster = cluster;
    this.#onChange = onChange;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Resolves with the response, or rejects with a `QuorateError`. Once the response to a change has been
   * lost, the outcome is `unknown`, whatever error a later attempt fails with.
   */
  call<Name extends RouteName>(
    name: Name,
    params: ArgumentsOf<Name>,
    options: NodeCallOptions,
  ): Promise<ResponseOf<Name>>;
  call<Name extends ClusterRouteName>(
    name: Name,
    params: ArgumentsOf<Name>,
    options?: CallOptions,
  ): Promise<ResponseOf<Name>>;
  async call(name: RouteName, params: object, options: CallOptions = {}): Promise<unknown> {
    const route: Route = ROUTES[name];
    const { node, signal, retryForMs = 0, onRetry } = options;
    const giveUpAt = performance.now() + retryForMs;
    for (let mayBeApplied = false; ;) {
      try {
        if (node === undefined) return await this.#askCluster(route, params, options);
        return await this.#ask(route, params, { ...options, node });
      } catch (error) {
        if (!QuorateError.is(error) || error.outcome === 'applied') throw error;
        this.#responder = null;
        mayBeApplied ||= error.outcome === 'unknown' && isMutation(route, params);
        const mayRetry = isTransient(error) && (!mayBeApplied || route.isRepeatable?.(params) === true);
        if (!mayRetry || signal?.aborted === true || performance.now() >= giveUpAt) {
          throw mayBeApplied
            ? withOutcome(error, 'unknown', route.unknownHint)
            : withOutcome(error, 'not-applied');
        }
        onRetry?.(error);
      }
      await sleep(globalTimers, RETRY_DELAY_MS);
    }
  }

  /**
   * Yields the body of a response in pieces. `timeoutMs` limits the time in which the node sends nothing; the
   * time in which the caller does not read is not counted.
   */
  async *download<Name extends RouteName>(
    name: Name,
    params: ArgumentsOf<Name>,
    { node, signal, timeoutMs = this.#timeoutMs }: Pick<NodeCallOptions, 'node' | 'signal' | 'timeoutMs'>,
  ): AsyncGenerator<Uint8Array> {
    signal?.throwIfAborted();
    const limit = new IdleLimit(timeoutMs, signal);
    // A node may need minutes to prepare a snapshot, and its interim responses do not pass a proxy.
    const polling = new AbortController();
    if (name === 'snapshot') void this.#extendWhileAlive(node, limit, polling.signal);
    const onProgress = (): void => {
      polling.abort();
      limit.restart();
    };
    const request = { node, body: undefined, signal: limit.signal, onProgress };
    try {
      for await (const piece of await this.#open(ROUTES[name], params, request).finally(() =>
        polling.abort(),
      )) {
        limit.pause();
        yield piece;
        limit.restart();
      }
    } catch (cause) {
      signal?.throwIfAborted();
      if (QuorateError.is(cause) && !limit.signal.aborted) throw withOutcome(cause, 'not-applied');
      const why = limit.signal.aborted ? `no data received for ${timeoutMs} ms` : messageOf(cause);
      throw new QuorateError('UNAVAILABLE', `the download from ${node} failed: ${why}`, { cause });
    } finally {
      limit.end();
    }
  }

  /** Restarts the limit whenever the node passes its liveness check, until `signal` aborts. Never rejects. */
  async #extendWhileAlive(node: string, limit: IdleLimit, signal: AbortSignal): Promise<void> {
    for (let polls = 0; polls < MAX_LIVENESS_POLLS; polls += 1) {
      if (!(await sleepUnlessAborted(globalTimers, LIVENESS_POLL_MS, signal))) return;
      const [check] = await Promise.allSettled([this.#ask(ROUTES.live, {}, { node, signal })]);
      if (check.status === 'fulfilled' && !signal.aborted) limit.restart();
    }
  }

  /** Sends the request to all chosen nodes, and resolves with the first response. */
  async #askCluster(route: Route, params: object, options: CallOptions): Promise<unknown> {
    const nodes = await this.#chooseNodes(route);
    const settled = new AbortController();
    const signal = AbortSignal.any([settled.signal, ...(options.signal ? [options.signal] : [])]);
    const ask = async (node: string): Promise<unknown> => {
      const response = await this.#ask(route, params, { ...options, node, signal });
      this.#responder ??= node;
      return response;
    };
    const asked = nodes.map(ask);
    try {
      return await Promise.any(asked);
    } catch {
      const errors = await Promise.all(asked.map((each) => each.catch((error: unknown) => error)));
      // A node that has responded says more than one that is down.
      const nodeError = errors.find((each) => QuorateError.is(each) && each.code !== 'UNAVAILABLE');
      throw nodeError ?? errors[0] ?? new QuorateError('UNAVAILABLE', 'no nodes are reachable');
    } finally {
      if (nodes.length > 1) settled.abort();
    }
  }

  /**
   * A read may go to several nodes. Anything else goes to one: the leader, or else a node that knows a
   * leader.
   */
  async #chooseNodes({ method, path }: Route): Promise<readonly string[]> {
    if (this.#cluster === undefined) {
      throw new Error(`${path} requires a node address because the client has no endpoints`);
    }
    if (this.#responder !== null) return [this.#responder];
    if (method === 'GET') return await this.#cluster.endpoints();
    const up = (await this.#cluster.statuses()).flatMap(({ client, status }) =>
      status === null ? [] : { client, status },
    );
    const led = up
      .filter(({ status }) => status.leader !== null)
      .toSorted((a, b) => b.status.term - a.status.term);
    const best = led.find(({ status }) => status.id === led[0]?.status.leader) ?? led[0] ?? up[0];
    return best === undefined ? [] : [best.client];
  }

  async #ask(
    route: Route,
    params: object,
    { node, body, signal, timeoutMs = this.#timeoutMs }: NodeCallOptions,
  ): Promise<unknown> {
    const isTimed = 'timeoutMs' in route.params;
    const timed = isTimed ? { timeoutMs: Math.min(Math.ceil(timeoutMs), MAX_TIMEOUT_MS), ...params } : params;
    const timeout = AbortSignal.timeout(Math.ceil(timeoutMs) + (isTimed ? RESPONSE_MARGIN_MS : 0));
    const end = signal === undefined ? timeout : AbortSignal.any([signal, timeout]);
    if (isMutation(route, params)) this.#onChange?.(route.unknownHint);
    try {
      const text = await readText(await this.#open(route, timed, { node, body, signal: end }));
      return parseResponse(route, node, text);
    } catch (cause) {
      const error = QuorateError.is(cause) ? cause : unreachableError(node, cause, 'unknown');
      throw timeout.aborted && requestFailureKind(error) === 'unreachable'
        ? responseTimeoutError(node, error.outcome)
        : error;
    }
  }

  /** Resolves with the body of a response that has the status 200. */
  async #open(
    route: Route,
    params: object,
    request: Omit<HttpRequest, 'method' | 'target' | 'headers'>,
  ): Promise<AsyncIterable<Uint8Array>> {
    const query = formatQuery(params);
    const { status, body, location } = await this.#send({
      ...request,
      method: route.method,
      target: query === '' ? route.path : `${route.path}?${query}`,
      headers: routeGroupOf(route) === 'Administer' ? { [ADMIN_REQUEST_HEADER]: '1' } : {},
    });
    if (status !== 200) throw responseError(status, await readText(body), location);
    return body;
  }
}

/**
 * An administrative route returns CONFLICT while another change is in progress, or a node has not caught up.
 */
export function isTransient(error: QuorateError): boolean {
  return error.retryable || error.code === 'CONFLICT';
}

async function readText(body: AsyncIterable<Uint8Array>): Promise<string> {
  const decoder = new TextDecoder();
  let text = '';
  let bytes = 0;
  for await (const piece of body) {
    bytes += piece.length;
    if (bytes > MAX_BODY_BYTES) {
      throw new Error('response size limit exceeded; the endpoint may not be a Quorate node');
    }
    text += decoder.decode(piece, { stream: true });
  }
  return text + decoder.decode();
}

function parseResponse({ response }: Route, node: string, text: string): unknown {
  try {
    return typeof response === 'string' ? text : v.parse(response, JSON.parse(text));
  } catch (cause) {
    throw malformedResponseError(node, cause);
  }
}

/** Aborts a download that makes no progress, or whose caller aborts. */
class IdleLimit {
  readonly #controller = new AbortController();
  readonly signal = this.#controller.signal;
  readonly #abort = (): void => this.#controller.abort();
  readonly #timeoutMs: number;
  readonly #caller: AbortSignal | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(timeoutMs: number, caller: AbortSignal | undefined) {
    this.#timeoutMs = timeoutMs;
    this.#caller = caller;
    // This listener must be removed at the end, because the log archiver reuses one signal for all downloads.
    caller?.addEventListener('abort', this.#abort);
    this.restart();
  }

  pause(): void {
    clearTimeout(this.#timer);
  }

  restart(): void {
    this.pause();
    this.#timer = setTimeout(this.#abort, this.#timeoutMs);
  }

  end(): void {
    this.pause();
    this.#caller?.removeEventListener('abort', this.#abort);
  }
}

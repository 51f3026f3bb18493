/** Asks a node, or whichever endpoint answers first, on an HTTP route that answers with JSON. */
import { QuorateError } from '../../wire/errors.ts';
import { errorFromTlsFailure } from '../../wire/tls-failures.ts';
import { followedEndpoints } from './follow-cluster.ts';
import { type ConnectionSettings, fetchResponseBody } from './connection.ts';

export interface RequestContext {
  readonly connection: ConnectionSettings;
  readonly timeoutMs: number;
}

export interface JsonRequest {
  readonly path: string;
  /** Parameters besides `timeoutMs`, each beginning with `&`. */
  readonly params?: string;
  /** Makes the request a POST. */
  readonly body?: string | Uint8Array;
  readonly signal?: AbortSignal;
}

/** The node's own error should arrive before the command gives up. */
const RESPONSE_MARGIN_MS = 500;
const MAX_NODE_TIMEOUT_MS = 60_000;

/** Sends a GET to all endpoints but those of a replaced cluster, and resolves with the first answer. */
export async function getFromAnyNode(
  context: RequestContext,
  path: string,
): Promise<{ readonly endpoint: string; readonly json: unknown }> {
  const endpoints = await followedEndpoints(context.connection, context.timeoutMs);
  const answered = new AbortController();
  const ask = async (endpoint: string) => ({
    endpoint,
    json: await requestJson(context, endpoint, { path, signal: answered.signal }),
  });
  try {
    return await Promise.any(endpoints.map(ask));
  } catch (error) {
    if (!(error instanceof AggregateError)) throw error;
    const errors: readonly unknown[] = error.errors;
    // A node that has answered says more than one that is down.
    throw errors.find((each) => QuorateError.is(each) && each.code !== 'UNAVAILABLE') ?? errors[0];
  } finally {
    answered.abort();
  }
}

export async function requestJson(
  { connection, timeoutMs }: RequestContext,
  endpoint: string,
  { path, params = '', body, signal }: JsonRequest,
): Promise<unknown> {
  const target = `${path}?timeoutMs=${Math.min(timeoutMs, MAX_NODE_TIMEOUT_MS)}${params}`;
  const timeout = AbortSignal.timeout(timeoutMs + RESPONSE_MARGIN_MS);
  const end = signal === undefined ? timeout : AbortSignal.any([signal, timeout]);
  const method = body === undefined ? 'GET' : { body };
  try {
    return JSON.parse(await fetchResponseBody(connection, endpoint, target, end, method));
  } catch (cause) {
    if (QuorateError.is(cause) || !(cause instanceof Error)) throw cause;
    const message = `${endpoint}: ${timeout.aborted ? 'no response in time' : cause.message}`;
    const outcome = body === undefined ? 'not-applied' : 'unknown';
    throw (
      errorFromTlsFailure(cause, connection.tls !== undefined) ??
      new QuorateError('UNAVAILABLE', message, { outcome, cause })
    );
  }
}

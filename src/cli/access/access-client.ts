/** Reads and changes the access rules of a cluster, through whichever endpoint answers. */
import * as v from 'valibot';
import {
  type AccessChange,
  AccessState,
  applyChanges,
  isChangeList,
  NO_RULES,
} from '../../server/access-exports.ts';
import {
  errorFromTlsFailure,
  formatEndpoint,
  parseEndpoints,
  QuorateError,
} from '../../server/cli-exports.ts';
import { fetchResponseBody } from '../cluster/fetch-status.ts';
import type { ConnectionSettings } from '../cluster/http-request.ts';
import type { Io } from '../terminal/io.ts';
import type { Output } from '../terminal/output.ts';

export interface AccessContext {
  readonly connection: ConnectionSettings;
  readonly timeoutMs: number;
  readonly out: Output;
  readonly io: Io;
}

/** The rules, and the endpoint that has answered with them. */
export interface ClusterAccess {
  readonly state: AccessState;
  readonly endpoint: string;
}

const responseSchema = v.object({
  revision: v.number(),
  changes: v.custom<readonly AccessChange[]>(isChangeList),
});
/** The node's own error should arrive before the command gives up. */
const RESPONSE_MARGIN_MS = 500;
const MAX_NODE_TIMEOUT_MS = 60_000;

export async function fetchAccess(context: AccessContext): Promise<ClusterAccess> {
  const answered = new AbortController();
  const ask = async (endpoint: string): Promise<ClusterAccess> => {
    const { revision, changes } = v.parse(
      responseSchema,
      await request(context, endpoint, '', answered.signal),
    );
    const rules = applyChanges(NO_RULES, changes);
    if ('reason' in rules)
      throw new QuorateError('PROTOCOL_MISMATCH', `${endpoint} sent invalid rules: ${rules.reason}`);
    return { state: new AccessState(rules, revision), endpoint };
  };
  try {
    return await Promise.any(parseEndpoints(context.connection.endpoints).map(formatEndpoint).map(ask));
  } catch (error) {
    if (!(error instanceof AggregateError)) throw error;
    const errors: readonly unknown[] = error.errors;
    // A node that has answered says more than one that is down.
    throw errors.find((each) => QuorateError.is(each) && each.code !== 'UNAVAILABLE') ?? errors[0];
  } finally {
    answered.abort();
  }
}

/** Applies changes that were made for `access`. If the rules have changed since, they are refused. */
export async function sendChanges(
  context: AccessContext,
  { state, endpoint }: ClusterAccess,
  changes: readonly AccessChange[],
): Promise<void> {
  if (changes.length === 0) return;
  await request(
    context,
    endpoint,
    `&ifRevision=${state.revision}`,
    new AbortController().signal,
    JSON.stringify(changes),
  );
}

/** How often a command repeats itself while other changes come between its read and its write. */
const MAX_ATTEMPTS = 20;

/** Makes changes from the present rules, applies them, and returns them. */
export async function updateAccess(
  context: AccessContext,
  changesFor: (state: AccessState) => readonly AccessChange[],
): Promise<readonly AccessChange[]> {
  for (let attempt = 1; ; attempt += 1) {
    const access = await fetchAccess(context);
    const changes = changesFor(access.state);
    try {
      await sendChanges(context, access, changes);
      return changes;
    } catch (error) {
      const isOvertaken = QuorateError.is(error) && error.message === 'the rules have changed meanwhile';
      if (!isOvertaken || attempt === MAX_ATTEMPTS) throw error;
    }
  }
}

async function request(
  { connection, timeoutMs }: AccessContext,
  endpoint: string,
  params: string,
  abort: AbortSignal,
  body?: string,
): Promise<unknown> {
  const path = `/v1/access?timeoutMs=${Math.min(timeoutMs, MAX_NODE_TIMEOUT_MS)}${params}`;
  const timeout = AbortSignal.timeout(timeoutMs + RESPONSE_MARGIN_MS);
  const method = body === undefined ? 'GET' : { body };
  try {
    return JSON.parse(
      await fetchResponseBody(connection, endpoint, path, AbortSignal.any([abort, timeout]), method),
    );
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

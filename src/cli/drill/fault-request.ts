/**
 * Sends the request that makes the leader inject a drill's fault. A dry run only asks whether the leader would accept.
 */
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import * as v from 'valibot';
import { ERROR_CODES, QuorateError } from '../../wire/errors.ts';
import type { ErrorCode } from '../../wire/errors.ts';
import { sendHttpRequest } from '../cluster/connection.ts';
import type { ConnectionSettings } from '../cluster/connection.ts';
import type { FaultName } from '../../server/runtime/host/faults.ts';

export interface FaultRequest {
  readonly fault: FaultName;
  readonly forMs: number;
}

/** Timeout of the drill request. It exceeds the node's own timeout, so that the node's error arrives first. */
const TIMEOUT_MS = 5_000;

const startedDrillSchema = v.object({
  fault: v.string(),
  node: v.string(),
  term: v.number(),
  forMs: v.number(),
  /** The time of the drill's record, in milliseconds since 1970. */
  atMs: v.number(),
});

export type StartedDrill = v.InferOutput<typeof startedDrillSchema>;

const rejectionSchema = v.object({
  code: v.picklist(Object.keys(ERROR_CODES).filter(isErrorCode)),
  message: v.string(),
  details: v.object({ hint: v.optional(v.string()), retryAfterMs: v.optional(v.number()) }),
});

/** Asks the leader whether a drill could begin now, without starting one. Rejects with DRILL_REJECTED if not. */
export async function checkDrillAllowed(
  connection: ConnectionSettings,
  client: string,
  faultRequest: FaultRequest,
): Promise<void> {
  await postDrillRequest(connection, client, faultRequest, true);
}

/**
 * Asks the leader to inject the drill's fault. The fault begins when this resolves. Rejects with DRILL_REJECTED if the
 * leader refuses.
 */
export async function injectFault(
  connection: ConnectionSettings,
  client: string,
  faultRequest: FaultRequest,
): Promise<StartedDrill> {
  return v.parse(
    v.pipe(v.string(), v.parseJson(), startedDrillSchema),
    await postDrillRequest(connection, client, faultRequest, false),
  );
}

async function postDrillRequest(
  connection: ConnectionSettings,
  client: string,
  { fault, forMs }: FaultRequest,
  dryRun: boolean,
): Promise<string> {
  const path = `/v1/drill?fault=${fault}&forMs=${forMs}&dryRun=${dryRun}`;
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    sendHttpRequest(connection, client, path, AbortSignal.timeout(TIMEOUT_MS), resolve, 'POST').on(
      'error',
      reject,
    );
  });
  const body = await text(response);
  if (response.statusCode === 200) return body;
  const rejection = v.safeParse(v.pipe(v.string(), v.parseJson(), rejectionSchema), body);
  if (!rejection.success) {
    const why = `${client} answers HTTP ${response.statusCode}: ${body.trim()}`;
    throw new QuorateError('UNAVAILABLE', why, { details: { hint: 'is it a node of an older version?' } });
  }
  const { code, message, details } = rejection.output;
  const givenDetails = Object.fromEntries(Object.entries(details).filter(([, fact]) => fact !== undefined));
  throw new QuorateError(code, message, { outcome: 'not-applied', details: givenDetails });
}

function isErrorCode(name: string): name is ErrorCode {
  return Object.hasOwn(ERROR_CODES, name);
}

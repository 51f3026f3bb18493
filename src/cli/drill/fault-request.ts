/**
 * Sends the request that makes the leader inject a drill's fault. A dry run only asks whether the leader would accept.
 */
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import * as v from 'valibot';
import { ERROR_CODES, QuorateError } from '../../server/cli-exports.ts';
import type { ErrorCode } from '../../server/cli-exports.ts';
import { askAt } from '../cluster/http-request.ts';
import type { Reach } from '../cluster/http-request.ts';
import type { FaultName } from '../../server/contract/faults.ts';

export interface Order {
  readonly fault: FaultName;
  readonly forMs: number;
}

/** Timeout of the drill request. It exceeds the node's own timeout, so that the node's error arrives first. */
const TIMEOUT_MS = 5_000;

const begunSchema = v.object({
  fault: v.string(),
  node: v.string(),
  term: v.number(),
  forMs: v.number(),
  /** The key under which the drill is stored. */
  key: v.string(),
});

export type Begun = v.InferOutput<typeof begunSchema>;

const refusalSchema = v.object({
  code: v.picklist(Object.keys(ERROR_CODES).filter(isCode)),
  message: v.string(),
  details: v.object({ hint: v.optional(v.string()), retryAfterMs: v.optional(v.number()) }),
});

/** Asks the leader whether a drill could begin now, without starting one. Rejects with DRILL_REFUSED if not. */
export async function mayBegin(reach: Reach, client: string, order: Order): Promise<void> {
  await answerTo(reach, client, order, true);
}

/**
 * Asks the leader to inject the drill's fault. The fault begins when this resolves. Rejects with DRILL_REFUSED if the
 * leader refuses.
 */
export async function begin(reach: Reach, client: string, order: Order): Promise<Begun> {
  return v.parse(v.pipe(v.string(), v.parseJson(), begunSchema), await answerTo(reach, client, order, false));
}

async function answerTo(
  reach: Reach,
  client: string,
  { fault, forMs }: Order,
  dryRun: boolean,
): Promise<string> {
  const path = `/v1/drill?fault=${fault}&forMs=${forMs}&dryRun=${dryRun}`;
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    askAt(reach, client, path, AbortSignal.timeout(TIMEOUT_MS), resolve, 'POST').on('error', reject);
  });
  const body = await text(response);
  if (response.statusCode === 200) return body;
  const refusal = v.safeParse(v.pipe(v.string(), v.parseJson(), refusalSchema), body);
  if (!refusal.success) {
    const why = `${client} answers HTTP ${response.statusCode}: ${body.trim()}`;
    throw new QuorateError('UNAVAILABLE', why, { details: { hint: 'is it a node of an older version?' } });
  }
  const { code, message, details } = refusal.output;
  const told = Object.fromEntries(Object.entries(details).filter(([, fact]) => fact !== undefined));
  throw new QuorateError(code, message, { outcome: 'not-applied', details: told });
}

function isCode(name: string): name is ErrorCode {
  return Object.hasOwn(ERROR_CODES, name);
}

/** `runRecover`: runs the procedure of a recovery over HTTP. */
import { setTimeout as sleep } from 'node:timers/promises';
import * as v from 'valibot';
import { QuorateError } from '../../wire/errors.ts';
import { formatEndpoint, parseEndpoints } from '../../wire/names/endpoints.ts';
import { errorFromTlsFailure } from '../../wire/tls-failures.ts';
import type { Assessment } from '../../server/restore/recovery/assessment.ts';
import { recover, type RecoveryOptions } from '../../server/restore/recovery/procedure.ts';
import type { RecoveryRequest, SurvivorReport } from '../../server/restore/recovery/steps.ts';
import { type ConnectionSettings, fetchResponseBody } from '../cluster/connection.ts';
import type { Io } from '../terminal/io.ts';
import type { Output } from '../terminal/output.ts';
import { printAssessment, printResult } from './print-recovery.ts';

const strings = v.array(v.string());
const addresses = v.array(v.object({ id: v.string(), address: v.string() }));
const time = v.nullable(v.number());

const logSchema = v.object({
  last: v.object({ index: v.number(), term: v.number() }),
  committedIndex: v.number(),
  revision: v.number(),
  isTrusted: v.boolean(),
  voterLists: v.array(v.array(strings)),
  names: strings,
  completeUntilMs: time,
  leaderLostAtMs: time,
});

const takenOverSchema = v.object({
  lastIndex: v.number(),
  revision: v.number(),
  terms: v.array(v.object({ from: v.number(), term: v.number(), id: v.number() })),
});

const reportSchema = v.object({
  id: v.string(),
  member: v.string(),
  zone: v.nullable(v.string()),
  peer: v.string(),
  clients: strings,
  lastClients: addresses,
  peers: v.nullable(v.object({ running: strings, obstacle: v.nullable(v.string()) })),
  clusterId: v.nullable(v.string()),
  succession: v.nullable(
    v.object({
      predecessors: strings,
      ...takenOverSchema.entries,
      earlier: v.array(takenOverSchema),
      survivors: strings,
      formerPeers: addresses,
    }),
  ),
  state: v.variant('kind', [
    v.object({ kind: v.literal('busy'), reason: v.string() }),
    v.object({ kind: v.literal('empty') }),
    v.object({ kind: v.literal('unusable'), reason: v.string() }),
    v.object({
      kind: v.literal('running'),
      log: logSchema,
      leader: v.nullable(v.string()),
      isSettled: v.boolean(),
    }),
    v.object({ kind: v.literal('retired'), log: logSchema, founder: v.nullable(v.string()) }),
  ]),
});

interface RecoverContext {
  readonly connection: ConnectionSettings;
  readonly out: Output;
  readonly io: Io;
}

export async function runRecover(
  { connection, out, io }: RecoverContext,
  options: Omit<RecoveryOptions, 'endpoints'>,
): Promise<void> {
  const endpoints = parseEndpoints(connection.endpoints).map(formatEndpoint);
  let before: Assessment | null = null;
  const result = await recover(
    { ...options, endpoints },
    {
      ask: (client, request, timeoutMs) => askNode(connection, client, request, timeoutMs),
      sleep: (ms) => sleep(ms),
      now: () => performance.now(),
      timeOfDayMs: () => Date.now(),
      assessed: async (assessment) => {
        before = assessment;
        await printAssessment(out, assessment, options, Date.now());
      },
      progress: (text) => void io.stderr.write(`${text}\n`),
    },
  );
  await printResult(out, result, before, Date.now());
}

/** Sends one step to a node. Resolves with null if no node answers there. */
export async function askNode(
  connection: ConnectionSettings,
  client: string,
  { step, ...request }: RecoveryRequest,
  timeoutMs: number,
): Promise<SurvivorReport | null> {
  const path = `/v1/recover?step=${step}&request=${encodeURIComponent(JSON.stringify(request))}`;
  let body: string;
  try {
    body = await fetchResponseBody(
      connection,
      client,
      path,
      AbortSignal.timeout(Math.ceil(timeoutMs)),
      'POST',
    );
  } catch (error) {
    // A node that rejects this principal, or whose certificate is not accepted, runs. It must not count as lost.
    const tls = error instanceof Error ? errorFromTlsFailure(error, connection.tls !== undefined) : null;
    const rejection = QuorateError.is(error) ? error : tls;
    if (rejection === null || rejection.code === 'UNAVAILABLE') return null;
    const { code, message, details, outcome } = rejection;
    throw new QuorateError(code, `${client}: ${message}`, { details, outcome });
  }
  const report = v.safeParse(v.pipe(v.string(), v.parseJson(), reportSchema), body);
  if (report.success) return report.output;
  throw new QuorateError('PROTOCOL_MISMATCH', `${client} is not a Quorate node, or one of another version`);
}

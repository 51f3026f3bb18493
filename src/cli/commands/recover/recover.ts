/** `runRecover`: runs the procedure of a recovery over HTTP. */

import { requestFailureKind } from '../../../admin/failures.ts';
import type { SurvivorReport } from '../../../admin/survivor-report.ts';
import { systemClock } from '../../../base/system-clock.ts';
import { sleep } from '../../../base/wait.ts';
import { isProxyError } from '../../../network/proxy-failures.ts';
import type { RecoveryAssessment } from '../../../restore/recovery/assessment.ts';
import { type RecoveryOptions, recover } from '../../../restore/recovery/procedure.ts';
import type { RecoveryRequest } from '../../../server/recovery/steps.ts';
import { errorWithHint, invalidArgumentError, QuorateError } from '../../../wire/errors.ts';
import { formatEndpoint, parseEndpoints } from '../../../wire/names/endpoints.ts';
import { type ConnectionSettings, isSecure } from '../../cluster/connection.ts';
import { nodeClient } from '../../cluster/node-client.ts';
import { isTlsMismatch } from '../../cluster/tls-mismatch.ts';
import type { Io } from '../../terminal/io.ts';
import type { Output } from '../../terminal/output.ts';
import { printAssessment, printResult } from './print-recovery.ts';

interface RecoverContext {
  readonly connection: ConnectionSettings;
  /** For the command that a dry run prints, which must reach the same cluster. */
  readonly connectionFlags: string;
  readonly out: Output;
  readonly io: Io;
}

export async function runRecover(
  { connection, connectionFlags, out, io }: RecoverContext,
  options: Omit<RecoveryOptions, 'endpoints'>,
): Promise<void> {
  const endpoints = parseEndpoints(connection.endpoints).map(formatEndpoint);
  const unchecked = new Set(endpoints);
  let before: RecoveryAssessment | null = null;
  const result = await recover(
    { ...options, endpoints },
    {
      ask: async (client, request, timeoutMs) => {
        const send = (): Promise<SurvivorReport | null> =>
          sendRecoveryRequest(connection, client, request, timeoutMs);
        const report = await send();
        // The first request to an endpoint is a survey, which changes nothing and may be repeated.
        if (report !== null && unchecked.delete(client)) await requireOneNode(client, report.id, send);
        return report;
      },
      sleep: (ms) => sleep(systemClock, ms),
      now: () => performance.now(),
      timeOfDayMs: () => Date.now(),
      assessed: async (assessment) => {
        before = assessment;
        await printAssessment(out, assessment, options, Date.now());
      },
      progress: (text) => void io.stderr.write(`${text}\n`),
    },
  );
  const bump = options.bumpRevision === null ? '' : ` --bump-revision ${options.bumpRevision}`;
  await printResult({ out, repeatedFlags: `${bump}${connectionFlags}` }, result, before, Date.now());
}

/**
 * How often an endpoint is asked again. Random balancing between two nodes then goes unnoticed once in 65,536
 * times.
 */
const BALANCER_PROBES = 16;

/**
 * Throws if an address leads to several nodes. The recovery would overlook survivors, and send steps that
 * cannot be undone to the wrong node. A path prefix is rejected too, because the nodes store the addresses of
 * the survivors.
 */
async function requireOneNode(
  client: string,
  id: string,
  survey: () => Promise<SurvivorReport | null>,
): Promise<void> {
  const reports = await Promise.all(Array.from({ length: BALANCER_PROBES }, survey));
  if (!client.includes('/') && reports.every((report) => (report?.id ?? id) === id)) return;
  throw invalidArgumentError(
    `recover cannot work through the proxy or load balancer at ${client}`,
    'set --endpoints to the client addresses of the surviving nodes',
  );
}

/** Sends one step to a node. Resolves with null if no node responds there. */
export async function sendRecoveryRequest(
  connection: ConnectionSettings,
  client: string,
  { step, ...request }: RecoveryRequest,
  timeoutMs: number,
): Promise<SurvivorReport | null> {
  try {
    const params = { step, request: JSON.stringify(request) };
    return await nodeClient(connection).call('recover', params, { node: client, timeoutMs });
  } catch (error) {
    if (!QuorateError.is(error) || requestFailureKind(error) === 'malformed') throw error;
    if (await isTlsMismatch(error, client, timeoutMs)) {
      const how = isSecure(connection) ? 'without' : 'with';
      const hint = `its cluster may be serving: run quorate status ${how} --tls, and see docs/operate/security.md#enable-tls`;
      throw errorWithHint('RECOVERY_REJECTED', `the node at ${client} is running ${how} TLS`, hint);
    }
    // A node that rejects this principal, or whose certificate is not accepted, runs. It must not count as
    // lost. Nor must a node whose proxy has responded without passing the request on.
    const isIntercepted = isProxyError(error) && error.outcome === 'not-applied';
    if (error.code === 'UNAVAILABLE' && !isIntercepted) return null;
    const { message, details, outcome } = error;
    const code = isIntercepted ? 'PROTOCOL_MISMATCH' : error.code;
    throw new QuorateError(code, `${client}: ${message}`, { details, outcome });
  }
}

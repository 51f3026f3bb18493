/** `runRecover`: runs the procedure of a recovery over HTTP. */
import { systemClock } from '../../base/system-clock.ts';
import { sleep } from '../../base/wait.ts';
import { requestFailureKind } from '../../admin/failures.ts';
import { QuorateError } from '../../wire/errors.ts';
import { formatEndpoint, parseEndpoints } from '../../wire/names/endpoints.ts';
import type { RecoveryAssessment } from '../../server/restore/recovery/assessment.ts';
import { recover, type RecoveryOptions } from '../../server/restore/recovery/procedure.ts';
import type { RecoveryRequest } from '../../server/restore/recovery/steps.ts';
import type { SurvivorReport } from '../../admin/survivor-report.ts';
import type { ConnectionSettings } from '../cluster/connection.ts';
import { nodeClient } from '../cluster/node-client.ts';
import type { Io } from '../terminal/io.ts';
import type { Output } from '../terminal/output.ts';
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
  let before: RecoveryAssessment | null = null;
  const result = await recover(
    { ...options, endpoints },
    {
      ask: (client, request, timeoutMs) => sendRecoveryRequest(connection, client, request, timeoutMs),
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
    // A node that rejects this principal, or whose certificate is not accepted, runs. It must not count as lost.
    if (error.code === 'UNAVAILABLE') return null;
    const { code, message, details, outcome } = error;
    throw new QuorateError(code, `${client}: ${message}`, { details, outcome });
  }
}

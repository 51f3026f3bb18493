/** `transfer`: makes another node the leader, without failing any call. */
import * as v from 'valibot';
import { QuorateError } from '../../wire/errors.ts';
import { writeRejectionReason, unhealthyReason } from '../../health/diagnose.ts';
import type { ClusterReport } from '../../health/report.ts';
import type { Output } from '../terminal/output.ts';
import { type ConnectionSettings, fetchResponseBody } from '../cluster/connection.ts';

const responseSchema = v.looseObject({ leader: v.string(), term: v.number(), leaderlessMs: v.number() });

/** Asks the leader to transfer leadership to node `to`, and prints the result. Without `to`, the leader chooses. */
export async function transferLeadership(
  out: Output,
  connection: ConnectionSettings,
  report: ClusterReport,
  to: string | undefined,
  timeoutMs: number,
): Promise<void> {
  const previous = requireLeader(report);
  const target = report.nodes.find(({ id }) => id === to)?.status ?? null;
  // Refuse a target node that is not serving clients. Such a node may still vote and acknowledge entries, so the leader
  // itself would accept it as a target.
  if (target !== null && target.phase !== 'serving')
    throw new QuorateError('TRANSFER_REJECTED', `${to} is ${target.phase}: ${target.waitingFor}`);
  const query = to === undefined ? '' : `?to=${encodeURIComponent(to)}`;
  const { leader, term, leaderlessMs } = await requestTransfer(
    connection,
    previous.client,
    `/v1/transfer${query}`,
    timeoutMs,
  );
  const isNew = leader !== previous.id;
  await out.printOne({
    json: { leader, previous: previous.id, term, leaderlessMs },
    raw: leader,
    cells: [
      isNew
        ? `${leader} is the leader now (was ${previous.id}); there was no leader for ${leaderlessMs} ms`
        : `${leader} is already the leader`,
    ],
  });
}

/** Returns the leader. Throws NO_QUORUM if there is none, and UNAVAILABLE if this machine cannot reach it. */
export function requireLeader(report: ClusterReport): { readonly id: string; readonly client: string } {
  const leader = report.nodes.find(({ id }) => id === report.leader);
  if (leader !== undefined) return leader;
  const why = unhealthyReason(report) ?? 'there is no leader';
  throw new QuorateError(writeRejectionReason(report) === null ? 'UNAVAILABLE' : 'NO_QUORUM', why);
}

async function requestTransfer(
  connection: ConnectionSettings,
  client: string,
  path: string,
  timeoutMs: number,
): Promise<v.InferOutput<typeof responseSchema>> {
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    return v.parse(
      responseSchema,
      JSON.parse(await fetchResponseBody(connection, client, path, signal, 'POST')),
    );
  } catch (cause) {
    if (QuorateError.is(cause)) throw cause;
    const hint = 'quorate status shows the current leader';
    const [code, message] = signal.aborted
      ? (['TIMEOUT', `${client} did not answer within ${timeoutMs} ms`] as const)
      : (['UNAVAILABLE', `the connection to the leader at ${client} failed during the transfer`] as const);
    throw new QuorateError(code, message, { cause, outcome: 'unknown', details: { hint } });
  }
}

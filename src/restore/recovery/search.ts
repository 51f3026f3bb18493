/**
 * Finds the nodes for a recovery: asks at every address that the operator or a node knows, and lets each ask
 * its peers.
 */

import type { SurvivorReport } from '../../admin/survivor-report.ts';
import type { RecoveryStep } from '../../server/recovery/steps.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { NodeResponse } from './assessment.ts';

export interface DiscoveryResult {
  /** One response for each node, sorted by name. */
  readonly found: readonly NodeResponse[];
  /** The client addresses that were tried, and the names of the members that were expected there. */
  readonly tried: readonly string[];
  readonly asked: readonly string[];
}

type Ask = (client: string, step: RecoveryStep) => Promise<SurvivorReport | null>;

/** `known` has the responses of an earlier search. Rejects with the error of a node. */
export async function discoverSurvivors(
  endpoints: readonly string[],
  known: readonly NodeResponse[],
  ask: Ask,
): Promise<DiscoveryResult> {
  const tried = new Set<string>();
  const asked = new Set<string>();
  const found = new Map<string, NodeResponse>();
  /** The errors from remembered addresses at which a node differs from the command in its use of TLS. */
  const mismatches = new Map<string, QuorateError>();
  const follow = async (report: SurvivorReport): Promise<void> => {
    for (const { id } of report.lastClients) asked.add(id);
    const clients = [...report.clients, ...report.lastClients.map(({ address }) => address)];
    await Promise.all(clients.map((client) => visit(client, report)));
  };
  const poll = async (client: string, first: SurvivorReport): Promise<void> => {
    const report = await ask(client, { step: 'survey', asksPeers: true });
    const state = { kind: 'busy', reason: 'it has not polled its peers yet' } as const;
    const isComplete = report !== null && report.peers !== null;
    found.set(first.member, isComplete ? { ...report, client } : { ...first, state, client });
    if (report !== null) await follow(report);
  };
  const visit = async (client: string, source: SurvivorReport | null): Promise<void> => {
    if (tried.has(client)) return;
    tried.add(client);
    const report =
      source === null ? await ask(client, { step: 'survey' }) : await askFormerAddress(ask, client, source);
    if (QuorateError.is(report)) return void mismatches.set(client, report);
    if (report === null || found.has(report.member)) return;
    found.set(report.member, { ...report, client });
    await Promise.all([follow(report), poll(client, report)]);
  };
  await Promise.all(
    [...known.map(({ client }) => client), ...endpoints].map((client) => visit(client, null)),
  );
  const sorted = [...found.values()].toSorted((a, b) => (a.id < b.id ? -1 : 1));
  for (const { id, address } of sorted.flatMap(({ lastClients }) => lastClients)) {
    const mismatch = mismatches.get(address);
    // The member may have responded at another address, through a proxy that terminates TLS.
    if (mismatch !== undefined && !sorted.some((node) => node.id === id)) throw mismatch;
  }
  return { found: sorted, tried: [...tried], asked: [...asked] };
}

/**
 * Asks at an address that `source` remembers. Another process or an unrelated cluster may have that address
 * by now. Returns the error if a node responds there in the other protocol.
 */
async function askFormerAddress(
  ask: Ask,
  client: string,
  source: SurvivorReport,
): Promise<SurvivorReport | QuorateError | null> {
  try {
    const report = await ask(client, { step: 'survey' });
    if (report === null || report.clusterId === null || source.clusterId === null) return report;
    return clustersOf(report).some((id) => clustersOf(source).includes(id)) ? report : null;
  } catch (error) {
    if (!QuorateError.is(error)) throw error;
    if (error.code === 'RECOVERY_REJECTED') return error;
    if (error.code === 'PROTOCOL_MISMATCH') return null;
    // No flag skips such a node: it may belong to a majority that has revoked these credentials.
    const hint = `${source.id} accepts this command, but the node at ${client} does not, and may have different access rules. Use credentials that both accept, or stop that node`;
    throw new QuorateError(error.code, error.message, { details: { ...error.details, hint } });
  }
}

function clustersOf({ clusterId, recoveryOrigin }: SurvivorReport): readonly (string | null)[] {
  return [clusterId, ...(recoveryOrigin?.originalClusters ?? [])];
}

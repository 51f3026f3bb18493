/** Watches how the other nodes replace the failed leader. */
import { setTimeout as pause } from 'node:timers/promises';
import { askNode } from '../cluster/status.ts';
import type { ClusterReport } from '../../health/report.ts';
import type { Reach } from '../cluster/http-request.ts';

const EVERY_MS = 10;
const NODE_TIMEOUT_MS = 1_000;

/** How the leader was replaced. Times are milliseconds since the fault; null for an event that was not observed. */
export interface ElectionWatch {
  /** When another node first suspected that the leader had failed. */
  readonly noticedMs: number | null;
  /** When one of the other nodes first reported a new leader, which may be that node itself. */
  readonly electedMs: number | null;
  readonly leader: string | null;
}

/** Polls the status of the other nodes until one of them reports a new leader, or `end` aborts. */
export async function watchSuccession(
  reach: Reach,
  { nodes, leader, term }: ClusterReport,
  struckAt: number,
  end: AbortSignal,
): Promise<ElectionWatch> {
  let seen: ElectionWatch = { noticedMs: null, electedMs: null, leader: null };
  const watch = async (client: string): Promise<void> => {
    while (seen.leader === null && !end.aborted) {
      const { status } = await askNode(reach, client, NODE_TIMEOUT_MS);
      const ms = Math.round(performance.now() - struckAt);
      const isNew = status !== null && (status.term > term || status.leader !== leader);
      if (isNew && seen.noticedMs === null) seen = { ...seen, noticedMs: ms };
      if (isNew && status.leader !== null && seen.leader === null)
        seen = { ...seen, electedMs: ms, leader: status.leader };
      await pause(EVERY_MS);
    }
  };
  await Promise.all(nodes.filter(({ id }) => id !== leader).map(({ client }) => watch(client)));
  return seen;
}

/** `init`: founds a cluster, waits for its first leader, and prints the result. */
import { setTimeout as sleep } from 'node:timers/promises';
import { askEndpoints, foundCluster } from '../cluster/found-cluster.ts';
import type { Reach } from '../cluster/http-request.ts';
import type { KnownStatus } from '../../health/status.ts';
import type { Io } from '../terminal/io.ts';
import type { Output } from '../terminal/output.ts';

/** How long to wait for a leader after the founding, so that the next command of a script finds one. */
const LEADER_MS = 5_000;
const LOOK_EVERY_MS = 50;

interface InitParts {
  readonly reach: Reach;
  readonly out: Output;
  readonly io: Io;
  readonly timeoutMs: number;
}

export async function init({ reach, out, io, timeoutMs }: InitParts): Promise<void> {
  const { clusterId, isNew } = await foundCluster(reach, { timeoutMs });
  const statuses = await whenLed(reach, isNew);
  const line = isNew
    ? `founded cluster ${clusterId}`
    : `cluster ${clusterId} exists already; nothing was changed`;
  await out.one({ json: { clusterId, isNew }, raw: line, cells: [line] });
  const notes = statuses.flatMap(({ id, phase, waitingFor }) =>
    phase === 'serving' ? [] : `${id} is ${phase}: ${waitingFor}`,
  );
  if (!statuses.some(hasLeader))
    notes.push('no node of --endpoints has a leader now; quorate doctor shows the cause');
  for (const note of notes) io.stderr.write(`${note}\n`);
}

/** Returns the statuses of the endpoints once one of them has a leader, or all if the cluster is new. */
async function whenLed(reach: Reach, isNew: boolean): Promise<readonly KnownStatus[]> {
  const untilMs = performance.now() + LEADER_MS;
  for (;;) {
    const statuses = (await askEndpoints(reach)).flatMap(({ status }) => status ?? []);
    const isLed = statuses.some(hasLeader) && (!isNew || statuses.every(hasLeader));
    if (isLed || performance.now() >= untilMs) return statuses;
    await sleep(LOOK_EVERY_MS);
  }
}

function hasLeader({ leader }: KnownStatus): boolean {
  return leader !== null;
}

/** `init`: bootstraps a cluster, waits for its first leader, and prints the result. */

import { describeLoopbackNames } from '../../../admin/loopback-names.ts';
import type { NodeStatus } from '../../../admin/status.ts';
import { systemClock } from '../../../base/system-clock.ts';
import { pollUntil } from '../../../base/wait.ts';
import { parseRulesFile } from '../../../server/access/authorization/rules-parser.ts';
import type { ConnectionSettings } from '../../cluster/connection.ts';
import { fetchEndpointStatuses, initCluster } from '../../cluster/init-cluster.ts';
import { inputName, withRereadableFile } from '../../terminal/files.ts';
import type { Io } from '../../terminal/io.ts';
import type { Output } from '../../terminal/output.ts';
import { parseText, readTextBytes } from '../../terminal/text-input.ts';

/** How long to wait for a leader after the bootstrap, so that the next command of a script finds one. */
const LEADER_WAIT_MS = 5_000;
const POLL_INTERVAL_MS = 50;

interface InitCommandOptions {
  readonly connection: ConnectionSettings;
  readonly out: Output;
  readonly io: Io;
  readonly timeoutMs: number;
  readonly accessFile: string | undefined;
}

export async function runInit({
  connection,
  out,
  io,
  timeoutMs,
  accessFile,
}: InitCommandOptions): Promise<void> {
  const access = accessFile === undefined ? undefined : await readRules(accessFile, io);
  const { clusterId, isNew } = await initCluster(connection, { timeoutMs, access });
  const statuses = await waitForLeader(connection, isNew);
  const line = isNew
    ? `bootstrapped cluster ${clusterId}`
    : `cluster ${clusterId} already exists; nothing was changed`;
  await out.printOne({ json: { clusterId, isNew }, raw: line, cells: [line] });
  if (statuses === null) return;
  const notes = statuses.flatMap(({ id, phase, waitingFor }) =>
    phase === 'serving' ? [] : `${id} is ${phase}: ${waitingFor}`,
  );
  notes.push(...statuses.flatMap(describeLoopbackNames));
  if (!statuses.some(hasLeader)) {
    notes.push('no endpoint reports a leader; run quorate doctor to find the cause');
  }
  for (const note of notes) io.stderr.write(`${note}\n`);
}

/** Returns the text of a rules file. It is parsed here too, so that an error names the file. */
async function readRules(file: string, io: Io): Promise<string> {
  const bytes = await withRereadableFile(io, file, null, (input) =>
    readTextBytes(input, 'the --access file'),
  );
  return parseText(bytes, { name: inputName(file) }, (text) => {
    parseRulesFile(text, file);
    // An empty body would bootstrap a cluster without rules.
    return `${text}\n`;
  });
}

/**
 * Returns the statuses of the endpoints once one of them has a leader, or all if the cluster is new. Returns
 * null if all reject the login, as the members of a cluster do with a node's certificate.
 */
async function waitForLeader(
  connection: ConnectionSettings,
  isNew: boolean,
): Promise<readonly NodeStatus[] | null> {
  const fetchStatuses = async (): Promise<readonly NodeStatus[] | null> => {
    const responses = await fetchEndpointStatuses(connection);
    if (responses.every(({ rejection = null }) => rejection !== null)) return null;
    return responses.flatMap(({ status }) => status ?? []);
  };
  const isDone = (statuses: readonly NodeStatus[] | null): boolean =>
    statuses === null || (statuses.some(hasLeader) && (!isNew || statuses.every(hasLeader)));
  const timing = { intervalMs: POLL_INTERVAL_MS, timeoutMs: LEADER_WAIT_MS };
  return await pollUntil(systemClock, timing, fetchStatuses, isDone);
}

function hasLeader({ leader }: NodeStatus): boolean {
  return leader !== null;
}

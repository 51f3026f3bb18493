import type { Operation } from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { Entry } from '../../../../src/raft/contract/entry.ts';
import { encodeEnvelope } from '../../../../src/wire/log/envelope.ts';
import type { Genesis } from '../../../../src/wire/messages/peer-protocol.ts';
import { encodeOperation } from '../../../../src/wire/operations/operation-codec.ts';
import { put } from '../../kv/store.ts';
import { openDirectory, temporaryDirectory } from '../../storage/fixtures.ts';
import { append, MEMBERS, writeToLog } from '../../storage/log-calls.ts';
import { CLUSTER_ID } from '../../storage/snapshot-calls.ts';

export const LAST = 60;
const BATCH = 10;

export function putAt(index: number): Entry {
  return putOf(index, put(`key ${index % 7}`, `value ${index}`));
}

export function putOf(index: number, operation: Operation): Entry {
  const request = {
    session: 0n,
    sequence: 0,
    principal: 'node' as const,
    credential: '',
    operation: encodeOperation(operation),
  };
  return { kind: 'command', index, term: 1, data: encodeEnvelope(index, [request]) };
}

/**
 * Creates the data directory of one node of three, with entries that it does not know to be committed. They
 * are partly in a table file and partly in LevelDB's own log.
 */
export async function survivorDirectory(): Promise<string> {
  const dir = await temporaryDirectory();
  for (const first of [1, LAST / 2 + 1]) {
    const directory = await openDirectory(dir);
    await directory.saveGenesis(genesisWith(directory.identity.incarnation));
    const log = await directory.openLog(MEMBERS);
    for (let from = first; from < first + LAST / 2; from += BATCH) {
      await writeToLog(log, append(Array.from({ length: BATCH }, (_, at) => putAt(from + at))));
    }
    await directory.close();
  }
  return dir;
}

/** Returns the membership record of n1, n2 and n3. */
export function genesisWith(incarnation: string): Genesis {
  const voters = MEMBERS.voters.map((id) => ({
    id,
    incarnation: id === 'n1' ? incarnation : 'f'.repeat(32),
  }));
  return { clusterId: CLUSTER_ID, clusterName: 'orders', voters };
}

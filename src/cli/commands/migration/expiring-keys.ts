/**
 * Lists the keys that have a TTL, for an export. It uses the HTTP API, because etcd's does not show that
 * time.
 */

import { type Base64Json } from '../../../wire/bytes/json-bytes.ts';
import { clusterClient } from '../../cluster/cluster-client.ts';
import { withKeepAlive } from '../../cluster/connection.ts';
import type { MigrationContext } from './context.ts';

/** Returns the remaining milliseconds of the keys at `revision` that expire, by their Latin-1 text. */
export async function listExpiringKeys(
  context: MigrationContext,
  revision: number,
): Promise<ReadonlyMap<string, number>> {
  const admin = clusterClient({ ...context, connection: withKeepAlive(context.connection) });
  const found = new Map<string, number>();
  for (let after: Uint8Array = Buffer.alloc(0); ;) {
    const params = { keysOnly: true, atRevision: revision, after };
    const { records, resume } = await admin.call('scan', params, { signal: context.signal });
    for (const { key, remainingMs } of records) {
      if (remainingMs !== undefined) found.set(bytesOf(key).toString('latin1'), remainingMs);
    }
    if (resume === undefined) return found;
    after = bytesOf(resume);
  }
}

function bytesOf(key: string | Base64Json): Buffer {
  return typeof key === 'string' ? Buffer.from(key) : Buffer.from(key.b64, 'base64');
}

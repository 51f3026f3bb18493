/**
 * Lists the keys that have a time to live, for an export. It uses the HTTP API, because etcd's does not show that time.
 */
import * as v from 'valibot';
import { fetchAccess } from '../access/access-client.ts';
import { keptAlive } from '../cluster/connection.ts';
import { requestJson } from '../cluster/json-request.ts';
import type { MigrationContext } from './context.ts';

const keySchema = v.pipe(
  v.union([v.string(), v.object({ b64: v.string() })]),
  v.transform((key) => (typeof key === 'string' ? Buffer.from(key) : Buffer.from(key.b64, 'base64'))),
);
const pageSchema = v.object({
  resume: v.optional(keySchema),
  records: v.array(v.object({ key: keySchema, remainingMs: v.optional(v.number()) })),
});

/** Returns the remaining milliseconds of the keys at `revision` that expire, by their Latin-1 text. */
export async function listExpiringKeys(
  context: MigrationContext,
  revision: number,
): Promise<ReadonlyMap<string, number>> {
  const { endpoint } = await fetchAccess(context);
  const asked = { ...context, connection: keptAlive(context.connection) };
  const found = new Map<string, number>();
  for (let after = ''; ; ) {
    const params = `&keysOnly&atRevision=${revision}&after=${after}`;
    const json = await requestJson(asked, endpoint, { path: '/v1/kv/', params, signal: context.signal });
    const { records, resume } = v.parse(pageSchema, json);
    for (const { key, remainingMs } of records)
      if (remainingMs !== undefined) found.set(key.toString('latin1'), remainingMs);
    if (resume === undefined) return found;
    after = resume.toString('hex').replaceAll(/../gu, '%$&');
  }
}

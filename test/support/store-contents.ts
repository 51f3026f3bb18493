/** Returns everything that a client can read, as JSON. */
export async function contentsOf(db: Awaited<ReturnType<typeof import('quorate-kv').connect>>) {
  const entries = [];
  for await (const entry of db.scan({ prefix: '', includeInternal: true })) {
    const { key, value, createRevision, modRevision, version, lease } = entry;
    const expires = entry.remainingMs !== undefined;
    const bytes = Buffer.from(value).toString('base64');
    entries.push({ key, value: bytes, createRevision, modRevision, version, lease: String(lease), expires });
  }
  const leases = [];
  for await (const { id, ttlMs } of db.leases.list()) leases.push({ id: String(id), ttlMs });
  const fences = [];
  for await (const { prefix, waitQueue } of db.fences.list()) fences.push({ prefix, waitQueue });
  return { entries, leases, fences };
}

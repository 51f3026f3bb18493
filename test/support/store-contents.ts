import type { Db } from 'quorate-kv';

interface StoredEntry {
  readonly key: string;
  /** In base64. */
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: string;
  readonly expires: boolean;
}

interface StoreContents {
  readonly entries: readonly StoredEntry[];
  readonly leases: readonly { readonly id: string; readonly ttlMs: number }[];
  readonly fences: readonly { readonly prefix: string; readonly waitQueue: string }[];
}

/** Returns everything that a client can read, as JSON. */
export async function contentsOf(db: Db): Promise<StoreContents> {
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

import { createRequire } from 'node:module';

import type { Database } from './cluster.ts';
import { type Milestone, Milestones } from './milestones.ts';
import { createOnce } from './settled-write.ts';

export const MIME_PREFIX = 'mime/';

/** About 2,500 real records: every media type of the npm package mime-db. */
export const MIME_RECORDS: ReadonlyMap<string, string> = mimeRecords();

export interface LoadResult {
  /** The revision of each acknowledged key. */
  readonly revisions: ReadonlyMap<string, number>;
  readonly unknown: number;
  readonly rejected: number;
  readonly elapsedMs: number;
  /** The longest time without any acknowledgement. */
  readonly longestGapMs: number;
  /** The number of acknowledgements at the start of each milestone. */
  readonly reachedAt: readonly number[];
}

export interface LoadOptions {
  readonly inFlight: number;
  readonly milestones: readonly Milestone[];
}

/** Creates each record once, with up to `inFlight` requests at a time. */
export async function loadRecords(
  db: Database,
  records: ReadonlyMap<string, string>,
  { inFlight, milestones: plan }: LoadOptions,
): Promise<LoadResult> {
  const milestones = new Milestones(plan, records.size, inFlight);
  const queue = records.entries();
  const revisions = new Map<string, number>();
  const total = { issued: 0, unknown: 0, rejected: 0, longestGapMs: 0 };
  const startedAt = performance.now();
  let lastAt = startedAt;

  const lane = async (): Promise<void> => {
    for (const [key, value] of queue) {
      total.issued += 1;
      await milestones.before(total.issued);
      const { revision, unknown, rejected } = await createOnce(db, key, value);
      total.unknown += unknown;
      total.rejected += rejected;
      total.longestGapMs = Math.max(total.longestGapMs, performance.now() - lastAt);
      lastAt = performance.now();
      revisions.set(key, revision);
      milestones.acknowledged(revisions.size);
    }
  };
  await Promise.all(Array.from({ length: inFlight }, lane));
  const elapsedMs = performance.now() - startedAt;
  await milestones.done();
  return { ...total, revisions, elapsedMs, reachedAt: milestones.reachedAt };
}

/** Compares the store with the acknowledged writes. Returns one line for each difference. */
export async function differences(db: Database, load: LoadResult): Promise<readonly string[]> {
  const lines: string[] = [];
  const found = new Set<string>();
  const holders = new Map<number, string>();
  for await (const entry of db.scan({ prefix: MIME_PREFIX })) {
    const { key } = entry;
    const acknowledged = load.revisions.get(key);
    found.add(key);
    if (acknowledged !== entry.modRevision) {
      lines.push(`${key}: at revision ${entry.modRevision}, acknowledged at ${acknowledged}`);
    }
    if (entry.createRevision !== entry.modRevision || entry.version !== 1) {
      lines.push(`${key}: written ${entry.version} times`);
    }
    if (entry.text() !== MIME_RECORDS.get(key)) lines.push(`${key}: holds another value`);
    const holder = holders.get(entry.modRevision);
    if (holder !== undefined) lines.push(`${key}: shares revision ${entry.modRevision} with ${holder}`);
    holders.set(entry.modRevision, key);
  }
  for (const key of load.revisions.keys()) if (!found.has(key)) lines.push(`${key}: lost`);
  return lines;
}

function mimeRecords(): ReadonlyMap<string, string> {
  const database: unknown = createRequire(import.meta.url)('mime-db');
  if (typeof database !== 'object' || database === null) throw new Error('mime-db is not an object');
  return new Map(
    Object.entries(database).map(([type, about]) => [`${MIME_PREFIX}${type}`, JSON.stringify(about)]),
  );
}

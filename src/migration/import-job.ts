/** What both kinds of import need. */
import type { AccessState } from '../kv/access/access-state.ts';
import { MAX_TTL_MS } from '../ops/expiry.ts';
import type { Revision } from '../ops/records.ts';
import { type EtcdRules, mergeRules } from './etcd-rules.ts';
import type { ImportWriter } from './import-writer.ts';
import type { MigrationResult, Reporter } from './reporter.ts';

export interface ImportJob {
  readonly writer: ImportWriter;
  /** Returns the present rules of the cluster. */
  readAccess(): Promise<AccessState>;
  readonly skipsUsers: boolean;
  readonly reporter: Reporter;
  readonly signal: AbortSignal;
}

/** `seconds` is null for a lease that has ended in etcd while a record still names it. */
export function toTtlMs(seconds: number | null): number {
  return Math.min(MAX_TTL_MS, 1_000 * Math.max(1, seconds ?? 1));
}

/** Begins the import, unless its end would fail because of the users. */
export async function beginImport(job: ImportJob, rules: EtcdRules): Promise<void> {
  mergeRules(await job.readAccess(), rules);
  await job.writer.begin();
}

export async function finishImport(
  job: ImportJob,
  revision: Revision,
  rules: EtcdRules,
): Promise<MigrationResult> {
  const { writer, reporter } = job;
  const merged = mergeRules(await job.readAccess(), rules);
  await writer.finish(revision, merged);
  for (const line of merged.notices) reporter.notice(line);
  return { revision, keyCount: writer.records.size, leaseCount: writer.leases.size };
}

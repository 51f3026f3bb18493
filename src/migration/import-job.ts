/** What both kinds of import need. */
import type { AccessState } from '../kv/access/access-state.ts';
import { MAX_TTL_MS } from '../ops/expiry.ts';
import type { Revision } from '../ops/records.ts';
import { QuorateError } from '../wire/errors.ts';
import { type EtcdRules, mergeRules, rulesError } from './etcd-rules.ts';
import type { ImportWriter } from './import-writer.ts';
import type { MigrationReporter, MigrationResult } from './reporter.ts';

export interface ImportJob {
  readonly writer: ImportWriter;
  /** Returns the present rules of the cluster. */
  readAccess(): Promise<AccessState>;
  readonly skipsUsers: boolean;
  readonly reporter: MigrationReporter;
  readonly signal: AbortSignal;
}

/** `seconds` is null for a lease that no longer exists in etcd but is still referenced by a record. */
export function toTtlMs(seconds: number | null): number {
  return Math.min(MAX_TTL_MS, 1_000 * Math.max(1, seconds ?? 1));
}

/** Begins the import, unless its end would fail because of the users. */
export async function beginImport(job: ImportJob, rules: EtcdRules): Promise<void> {
  mergeRules(await job.readAccess(), rules);
  await job.writer.begin();
}

/** Throws if `finishImport` would fail now. */
export async function dryRunFinish(job: ImportJob, revision: Revision, rules: EtcdRules): Promise<void> {
  await job.writer.flush();
  await job.writer.dryRunFinish(revision, mergeRules(await job.readAccess(), rules)).catch(throwFinishError);
}

/** The rules are the only part of the last operation that can be too large. */
function throwFinishError(error: unknown): never {
  if (!QuorateError.is(error) || !error.code.endsWith('_TOO_LARGE')) throw error;
  throw rulesError(`the access rules must fit in a single value: ${error.message}`);
}

export async function finishImport(
  job: ImportJob,
  revision: Revision,
  rules: EtcdRules,
): Promise<MigrationResult> {
  const { writer, reporter } = job;
  const merged = mergeRules(await job.readAccess(), rules);
  await writer.flush();
  await writer.finish(revision, merged).catch(throwFinishError);
  for (const line of merged.notices) reporter.notice(line);
  return { revision, keyCount: writer.records.size, leaseCount: writer.leases.size };
}

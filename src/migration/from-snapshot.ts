/** Imports a snapshot file of etcd. */
import { NO_LEASE } from '../ops/records.ts';
import { errorWithHint } from '../wire/errors.ts';
import { BoltFile } from './bolt-file.ts';
import { NO_ETCD_RULES } from './etcd-rules.ts';
import { EtcdSnapshot } from './etcd-snapshot.ts';
import { beginImport, finishImport, type ImportJob, toTtlMs } from './import-job.ts';
import type { MigrationResult } from './reporter.ts';
import { reportKeys } from './reporter.ts';

export async function importSnapshot(job: ImportJob, fd: number, name: string): Promise<MigrationResult> {
  const { writer, reporter } = job;
  const file = new BoltFile(fd, name);
  const snapshot = new EtcdSnapshot(file);
  const { revision } = snapshot;
  const rules = job.skipsUsers ? NO_ETCD_RULES : snapshot.rules;
  if (!file.hasChecksum) {
    reporter.notice(
      `${name} has no checksum. A member database may be missing recent writes unless etcd was stopped cleanly`,
    );
  }
  await beginImport(job, rules);
  for (const { id, seconds } of snapshot.leases()) await writer.addLease(id, toTtlMs(seconds));
  for (const record of snapshot.records()) {
    if (record.lease !== NO_LEASE && !writer.leases.has(record.lease)) {
      await writer.addLease(record.lease, toTtlMs(null));
    }
    await writer.put(record);
    reportKeys(reporter, 'copying', writer.records.size);
  }
  if (file.hasChanged) {
    const hint = 'use --from for a running etcd, or take a snapshot with etcdctl snapshot save';
    throw errorWithHint('IMPORT_REJECTED', `${name} changed while being read`, hint);
  }
  return await finishImport(job, revision, rules);
}

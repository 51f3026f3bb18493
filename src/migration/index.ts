export { type EtcdAddress, EtcdClient, toMigrationError } from './etcd-client.ts';
export { ClusterImport, type Cutover, PATIENCE_MS } from './from-cluster.ts';
export { importSnapshot } from './from-snapshot.ts';
export type { ImportJob } from './import-job.ts';
export { ImportWriter } from './import-writer.ts';
export type { MigrationResult, Reporter } from './reporter.ts';
export { EtcdExport } from './to-etcd.ts';
export type { ImportOperation } from '../ops/index.ts';
export { encodeOperation } from '../wire/operations/operation-codec.ts';

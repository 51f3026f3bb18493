/** The entry point of the etcd adapter. */
export { EtcdAdapter } from './adapter.ts';
export { EtcdError, GRPC } from './contract/etcd-errors.ts';
export type {
  IdentifyCaller,
  ClusterActions,
  PasswordAuthContext,
  EtcdCluster,
  EtcdMember,
  EtcdAdapterDeps,
  CallerIdentity,
} from './contract/node.ts';
export type { OpenMemoryAccount } from './contract/call-meter.ts';
export { LeaderPresence, type LeaderState } from './contract/leader-presence.ts';
export { METHODS_BY_GRPC_PATH } from './methods/method-table.ts';

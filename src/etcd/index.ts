/** The entry point of the etcd adapter. */
export { EtcdAdapter } from './adapter.ts';
export type { OpenMemoryAccount } from './contract/call-meter.ts';
export { EtcdError, GRPC } from './contract/etcd-errors.ts';
export { LeaderPresence, type LeaderState } from './contract/leader-presence.ts';
export type {
  CallerIdentity,
  ClusterActions,
  EtcdAdapterDeps,
  EtcdCluster,
  EtcdMember,
  IdentifyCaller,
  PasswordAuthContext,
} from './contract/node.ts';
export { METHODS_BY_GRPC_PATH } from './methods/method-table.ts';

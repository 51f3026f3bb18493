/** The entry point of the etcd adapter. The node loads it when the first etcd client connects. */
export { EtcdAdapter } from './adapter.ts';
export { EtcdError, GRPC } from './contract/status.ts';
export type { Admit, ClusterActions, EtcdCluster, EtcdNode, Sender } from './contract/node.ts';

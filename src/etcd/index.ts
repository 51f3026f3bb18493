/** The entry point of the etcd adapter. */
export { EtcdAdapter } from './adapter.ts';
export { EtcdError, GRPC } from './contract/status.ts';
export type { Admit, ClusterActions, EtcdCluster, EtcdNode, Sender } from './contract/node.ts';
export type { OpenAccount } from './contract/call-meter.ts';

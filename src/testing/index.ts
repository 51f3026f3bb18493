/**
 * `quorate-kv/testing`: a cluster of real nodes for a test, in its process or in containers
 * (docs/guide/testing.md).
 */
/// <reference lib="esnext.disposable" preserve="true" />

export type {
  ChaosFault,
  ChaosOptions,
  ChaosReport,
  ContainerCluster,
  ContainerClusterOptions,
  ContainerNetwork,
  InProcessCluster,
  PartitionGroup,
  StartedContainer,
  TestCluster,
  TestClusterOptions,
  TestLink,
  TestNode,
  TestSettings,
} from './cluster/contract.ts';
export { startContainerCluster } from './containers/start.ts';
export { startTestCluster } from './in-process/start.ts';

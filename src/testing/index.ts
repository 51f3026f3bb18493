/** `quorate/testing`: a cluster of real nodes for a test, in its process or in containers (docs/guide/testing.md). */
/// <reference lib="esnext.disposable" preserve="true" />
export { startContainerCluster } from './containers/start.ts';
export type {
  ContainerCluster,
  ContainerClusterOptions,
  TestCluster,
  TestClusterOptions,
  TestNode,
  TestSettings,
} from './cluster/contract.ts';
export { startTestCluster } from './in-process/start.ts';

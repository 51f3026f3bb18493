/** `quorate/testing`: a cluster of real nodes in the process of a test (docs/guide/testing.md). */
/// <reference lib="esnext.disposable" preserve="true" />
export { startTestCluster } from './cluster.ts';
export type { TestCluster, TestClusterOptions, TestNode, TestSettings } from './contract.ts';

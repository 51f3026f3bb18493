/** `quorate-kv/server`: runs a node inside your own process (docs/guide/embedding.md). */
/// <reference lib="esnext.disposable" preserve="true" />

export type { MemberStatus, NodeStatus } from '../admin/status.ts';
export type { ErrorCode } from '../wire/errors.ts';
export { QuorateError } from '../wire/errors.ts';
export type { InitOptions, InitResult } from './cluster/bootstrap/init-requests.ts';
export type { NodeSettingOptions } from './config/setting-options.ts';
export type { LogLevel } from './config/settings.ts';
export type { Logger } from './host/logger.ts';
export type { EmbeddedNode, NodeOptions } from './node/start-node.ts';
export { startNode } from './node/start-node.ts';

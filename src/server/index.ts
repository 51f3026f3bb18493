/** `quorate/server`: runs a node inside your own process. */
export { RunningNode } from './node/node.ts';
export { startNode } from './node/start-node.ts';
export type { StartOptions } from './node/start-node.ts';
export type { InitOptions, InitResult } from './cluster/init-requests.ts';
export type { Logger } from './host/logger.ts';
export { resolveSettings } from './config/resolve.ts';
export type { HostPort, LogLevel, NodeLimits, NodeSettings, PeerAddress } from './config/settings.ts';
export type { MemberStatus, NodeStatus } from './status/node-status.ts';
export { QuorateError } from '../wire/errors.ts';
export type { ErrorCode } from '../wire/errors.ts';

import type { DecisionLogger } from '../../raft/contract/io.ts';
import { nodeNameOf } from '../../wire/names/member-id.ts';

/**
 * The logger that a node needs. As in pino, each method takes the data first and then the message. Bytes
 * received from the network are never logged at level `info`.
 */
export interface Logger {
  /** Logs a failure. */
  error(data: object, message: string): void;
  /** Logs a condition that may need attention. */
  warn(data: object, message: string): void;
  /** Logs a normal event, such as a leader change. */
  info(data: object, message: string): void;
  /** Logs the reason for a decision. */
  debug(data: object, message: string): void;
  /** Logs a single protocol message. */
  trace?(data: object, message: string): void;
  /**
   * Returns true if the log level is enabled. A logger that lacks this method gets no `debug` or `trace`
   * messages.
   */
  isLevelEnabled?(level: string): boolean;
}

/**
 * Returns a function that logs the reasons for decisions at this level, or undefined if the level is
 * disabled.
 */
export function createDecisionLogger(
  level: 'warn' | 'debug' | 'trace',
  log: Logger,
): DecisionLogger | undefined {
  if (level !== 'warn' && log.isLevelEnabled?.(level) !== true) return undefined;
  return ({ peer = null, ...facts }, text) =>
    log[level]?.(peer === null ? facts : { ...facts, peer: nodeNameOf(peer) }, text);
}

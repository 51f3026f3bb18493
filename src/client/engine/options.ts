/**
 * The options of the engine's parts. They stand apart, so that `quorate-kv-client` needs no declarations of
 * those parts.
 */
import type { SessionOptions } from './sessions/session-manager.ts';

export interface ConnectionPoolOptions {
  /** The addresses from the connection URL, as `host:port`. There must be at least one. */
  readonly seeds: readonly string[];
  /** Whether to connect to the members that the nodes report, in addition to the addresses in `seeds`. */
  readonly discover: boolean;
  readonly clusterId: string | null;
  /** The name that this client sends to the nodes in its hello message. */
  readonly clientName: string;
}

export interface RequestTrackerOptions extends SessionOptions {
  /** Whether writes use a session, in which they take effect exactly once. */
  readonly sessions: boolean;
}

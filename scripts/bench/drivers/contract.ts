/** What the load generator needs from the client of a system. */

export interface Driver {
  readonly put: (key: string, value: Uint8Array, timeoutMs: number, ttlMs?: number) => Promise<unknown>;
  /** Performs a linearizable read. */
  readonly get?: (key: string, options?: { timeoutMs: number }) => Promise<unknown>;
  /** Reads from one node's local state. */
  readonly localGet?: (key: string) => Promise<unknown>;
  /** Acquires the one lock that all clients compete for, and releases it. */
  readonly lock?: () => Promise<unknown>;
  /** Resolves once the watch has started. */
  readonly watch?: (prefix: string, hear: (value: Uint8Array) => void) => Promise<unknown>;
  readonly close: () => Promise<unknown>;
}

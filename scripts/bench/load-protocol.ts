/** The order that a load generator reads, and the result that it prints. */

export interface Order {
  readonly contender: string;
  /** The checkout of Quorate whose SDK is used. */
  readonly checkout?: string | undefined;
  readonly targets: readonly string[];
  /** The directory with the client's certificate. */
  readonly tls?: string | undefined;
  readonly operation: 'put' | 'get' | 'localGet' | 'lock';
  /** The share of the operations that are puts. The others are `operation`. */
  readonly putShare: number;
  readonly keys: 'sequential' | 'scattered' | 'uniform' | 'zipf';
  readonly firstKey: number;
  /** The number of uniform keys. In Go, sequential keys wrap around at this number. */
  readonly keySpace?: number;
  readonly valueBytes: number;
  /** The TTL of the keys that are put. Supported only for Quorate. */
  readonly ttlMs?: number | undefined;
  /** The number of requests in flight in a closed loop. */
  readonly outstanding: number;
  /** The number of clients that share the requests. Each has its own connections. */
  readonly clients: number;
  /** If above 0, the rate of an open loop, which starts requests without waiting for responses. */
  readonly perSecond: number;
  /** The request timeout. Later responses do not count. */
  readonly timeoutMs: number;
  /** If set, each request is a transaction that puts this many keys. Supported only in Go. */
  readonly txnPuts?: number;
  /** Responses within this time from the start of the load are counted as `early`. */
  readonly earlyMs: number;
  readonly warmupMs: number;
  readonly measureMs: number;
  /** If above 0, the load ends after this many requests. */
  readonly count: number;
  readonly tellAcks: boolean;
  /** Whether an open loop waits for its last calls, and lists all calls in the result. */
  readonly recordsCalls?: boolean;
  /** The number of watches of all keys, in the same client. */
  readonly watchers: number;
  /**
   * Whether further orders are read from standard input after the result, one on each line. Not supported in
   * Go.
   */
  readonly awaitsMore?: boolean;
}

export interface Result {
  readonly seconds: number;
  readonly early: number;
  readonly offered: number;
  readonly done: number;
  readonly failed: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  readonly events: number;
  readonly delayP50Ms: number;
  readonly delayP99Ms: number;
  /** Empty if no request failed. */
  readonly lastError: string;
  readonly calls?: readonly Call[];
}

export interface Call {
  /** The time at which the call ended, in milliseconds since the epoch. */
  readonly endedAt: number;
  /** The time since the call was due, so that a stalled client cannot hide a delay. */
  readonly latencyMs: number;
  readonly isOk: boolean;
}

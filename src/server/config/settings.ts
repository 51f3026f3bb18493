import type { PrincipalWeights } from '../../kv/contract/principal.ts';
import type { HistoryRetention } from '../../kv/history/compaction.ts';

/** All settings of a node after validation, as `openNode` takes them. */
export interface NodeSettings {
  readonly id: string;
  readonly dataDir: string;
  readonly clusterName: string;
  /** All voters of the cluster, including this node; sorted by id. */
  readonly peers: readonly PeerAddress[];
  /**
   * The node bootstraps its cluster by itself and stays its only member. It opens no peer port.
   * @default false
   */
  readonly standalone?: boolean;
  /**
   * The name of this node's site, data center or rack.
   * @default null: none
   */
  readonly zone?: string | null;
  readonly clientListen: HostPort;
  readonly peerListen: HostPort;
  /** The address that clients are told to connect to. The default is `clientListen`. */
  readonly clientAdvertise: HostPort;
  /** Allows the ports to listen on non-loopback addresses without TLS and authentication. */
  readonly insecure: boolean;
  /**
   * The directory with this node's certificate, its key and the CA certificate. If it is set, both ports use TLS.
   * @default null: no encryption and no authentication
   */
  readonly tls?: string | null;
  /** Whether the client port demands a certificate in the TLS handshake. It needs `tls`. @default false */
  readonly requireClientCertificate?: boolean;
  /**
   * The file for the audit log.
   * @default null: audit records go to the node's logger
   */
  readonly auditFile?: string | null;
  /**
   * The keys whose writes are recorded in the audit log: single keys (`config/db`) or prefixes (`config/*`).
   * @default none
   */
  readonly auditWrites?: readonly string[];
  /**
   * The keys whose reads and watches are recorded in the audit log.
   * @default none
   */
  readonly auditReads?: readonly string[];
  readonly heartbeatMs: number;
  readonly minElectionTimeoutMs: number;
  readonly maxElectionTimeoutMs: number;
  /** The interval of progress notifications to the quiet watches of etcd clients. */
  readonly watchProgressMs: number;
  /** TTL of an etcd client’s login token, measured from its last use. */
  readonly loginTtlMs: number;
  readonly limits: NodeLimits;
  /** The disk space to keep free, in bytes. 0 disables the check of free space. */
  readonly diskReserveBytes: number;
  /**
   * The memory that this process may use, in bytes: the machine's memory, or the container's limit if that is lower.
   * Infinity means no limit.
   */
  readonly memoryBytes: number;
  /** The memory for stored values, in bytes; a part of `memoryBytes`. Further values move to a temporary file. */
  readonly memoryBudgetBytes: number;
  readonly history: HistoryRetention;
  /** The minimum number of bytes that are appended to the log between two snapshots. */
  readonly snapshotLogBytes: number;
  /** The exact origins of web pages that may connect; none by default. */
  readonly allowedOrigins: readonly string[];
  /**
   * Additional host names that are accepted in a request's `Host` header. IP addresses and `localhost` need no entry.
   */
  readonly allowedHosts: readonly string[];
  /**
   * Proxies whose `X-Forwarded-For` names the client: addresses, and networks in the form `10.0.0.0/8`.
   * @default none
   */
  readonly trustedProxies?: readonly string[];
  readonly logLevel: LogLevel;
  /**
   * Allows `/v1/drill` to pause or isolate this node for some seconds.
   * @default false
   */
  readonly drills?: boolean;
}

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

export interface PeerAddress {
  readonly id: string;
  readonly address: HostPort;
}

export type LogLevel = 'silent' | 'error' | 'warn' | 'info' | 'debug' | 'trace';

export interface NodeLimits {
  readonly maxKeyBytes: number;
  readonly maxValueBytes: number;
  readonly maxRequestBytes: number;
  readonly maxTxnOps: number;
  readonly maxConcurrentStreams: number;
  readonly maxPageRecords: number;
  readonly maxPageBytes: number;
  readonly maxConnections: number;
  readonly maxInFlightPerConnection: number;
  readonly maxWatchesPerConnection: number;
  readonly clientMemoryBytes: number;
  /**
   * The weights of principals. Wherever the node divides capacity among principals, a principal with weight
   * N gets N times the normal share.
   * @default 1 for every principal
   */
  readonly principalWeights?: PrincipalWeights;
}

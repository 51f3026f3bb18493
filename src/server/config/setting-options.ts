import type { LogLevel } from './settings.ts';

/** The settings of `quorate start` as options, one for each row of the table. `quorate help start --all` has their defaults. */
export interface NodeSettingOptions {
  /** Name of this node in the cluster. */
  readonly id: string;
  /** Data directory, created if it does not exist. */
  readonly data: string;
  /** Name of the cluster. Required with `peers`. @default 'standalone' */
  readonly cluster?: string | undefined;
  /**
   * All members with their peer addresses, including this node: `{ n1: '10.0.0.1:7401', … }`.
   * @default this node alone
   */
  readonly peers?: Readonly<Record<string, string>> | string | undefined;
  /** Runs as the only node, which bootstraps its cluster if `data` is empty. @default true without `peers` */
  readonly standalone?: boolean | undefined;
  /** Name of the site, data center or rack of this node. */
  readonly zone?: string | undefined;
  /** Level of the JSON lines on standard error. @default 'warn'; in a test cluster 'silent' */
  readonly logLevel?: LogLevel | undefined;
  /** Allows `quorate drill` to pause this node, and with it the whole process. @default false */
  readonly drills?: boolean | undefined;
  /** Address to listen on for clients and HTTP. Port 0 takes a free port. @default '127.0.0.1:7400' */
  readonly client?: string | undefined;
  /** Address to listen on for other nodes. @default this node's address in `peers` */
  readonly peer?: string | undefined;
  /** Address that clients use to connect to this node. @default the `client` address */
  readonly advertise?: string | undefined;
  /** Allows non-loopback addresses without TLS. @default false */
  readonly insecure?: boolean | undefined;
  /** Origins of web pages that may connect. */
  readonly allowedOrigins?: readonly string[] | undefined;
  /** Host names accepted in the Host header, besides IP addresses and localhost. */
  readonly allowedHosts?: readonly string[] | undefined;
  /** Proxies in front of the client port, as addresses or networks. */
  readonly trustedProxies?: readonly string[] | undefined;
  /** Directory with this node's certificate, its key and the CA certificate. */
  readonly tls?: string | undefined;
  /** Rejects every client without a valid certificate. @default false */
  readonly requireClientCertificate?: boolean | undefined;
  /** File for the audit log. @default the log */
  readonly auditFile?: string | undefined;
  /** Keys or prefixes (`config/*`) whose writes are recorded in the audit log. */
  readonly auditWrites?: readonly string[] | undefined;
  /** Keys or prefixes whose reads are recorded in the audit log. */
  readonly auditReads?: readonly string[] | undefined;
  /** Maximum interval between a leader's messages to each follower. */
  readonly heartbeatMs?: number | undefined;
  /** Lower bound of the random election timeout; at least three heartbeats. */
  readonly minElectionTimeoutMs?: number | undefined;
  /** Upper bound of the random election timeout. */
  readonly maxElectionTimeoutMs?: number | undefined;
  /** Interval of the progress notifications to a quiet watch of an etcd client. */
  readonly watchProgressMs?: number | undefined;
  /** TTL of an etcd client’s login token, measured from its last use. */
  readonly loginTtlMs?: number | undefined;
  /** Maximum key size. */
  readonly maxKeyBytes?: number | undefined;
  /** Size limit for a value. */
  readonly maxValueBytes?: number | undefined;
  /** Size limit for a request, with all its keys and values. */
  readonly maxRequestBytes?: number | undefined;
  /** Maximum number of comparisons, and of operations per branch, in a transaction. */
  readonly maxTxnOps?: number | undefined;
  /** Maximum number of open calls on one connection of an etcd client. */
  readonly maxConcurrentStreams?: number | undefined;
  /** Maximum number of records per scan page. */
  readonly maxPageRecords?: number | undefined;
  /** Size limit for one page of a scan. */
  readonly maxPageBytes?: number | undefined;
  /** Maximum number of client connections to this node. */
  readonly maxConnections?: number | undefined;
  /** Maximum number of requests in progress on one connection of the SDK. */
  readonly maxInFlightPerConnection?: number | undefined;
  /** Maximum number of watches on one connection. */
  readonly maxWatchesPerConnection?: number | undefined;
  /** Raises the quotas of principals that many clients use: `{ 'user:fleet': 10 }`. */
  readonly principalWeights?: Readonly<Record<string, number>> | undefined;
  /** Disk space to keep free. 0 disables the check, as in a test cluster. */
  readonly diskReserveBytes?: number | undefined;
  /** Memory limit for values; further values move to a scratch file. */
  readonly memoryBudgetBytes?: number | undefined;
  /** Memory limit for watches, partly received requests and unread answers. */
  readonly clientMemoryBytes?: number | undefined;
  /** How long earlier revisions remain readable. */
  readonly historyRetentionMs?: number | undefined;
  /** Maximum number of revisions that remain readable. */
  readonly historyRetentionRevisions?: number | undefined;
  /** Amount of writes after which a revision is discarded. */
  readonly historyRetentionBytes?: number | undefined;
  /** Log growth after which a snapshot is taken. */
  readonly snapshotLogBytes?: number | undefined;
}

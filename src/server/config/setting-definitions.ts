/**
 * Every setting of a node: its type with range and unit, its default, and the reason for that. Flags,
 * variables, configuration keys, types, help and `config print` are all generated from this table.
 *
 *   key            flag                variable                 configuration file
 *   heartbeatMs    --heartbeat-ms 50   QUORATE_HEARTBEAT_MS=50  "heartbeatMs": 50
 */

import type { Principal } from '../../kv/contract/principal.ts';
import {
  DEFAULT_CLIENT_PORT,
  MAX_KEYS_PER_READ,
  REQUEST_BYTES_HARD_LIMIT,
  TLS_FILES,
} from '../../wire/defaults.ts';
import { DEFAULT_HISTORY, DEFAULT_LIMITS } from '../../wire/node-defaults.ts';
import { keyPattern } from './key-pattern-setting.ts';
import { principalWeights } from './principal-weights.ts';
import * as kinds from './setting-kinds.ts';
import { type Setting, type SettingRow, toSettingRow } from './setting-types.ts';

const MIB = 1_024 * 1_024;
const GIB = 1_024 * MIB;
const DAY_MS = 24 * 60 * 60 * 1_000;

/** Editors show the doc comment of a row for the corresponding option of `startNode`. */
const TABLE = {
  /** Name of this node in the cluster. */
  id: {
    kind: kinds.name,
    group: 'node',
    about: 'Name of this node in the cluster. Keep it when the node moves to another host or loses its data.',
    fallback: { type: 'required' },
  },
  /** Data directory, created if it does not exist. */
  data: {
    kind: kinds.dir,
    group: 'node',
    about: 'Data directory, created if it does not exist. Relative to the working directory.',
    fallback: { type: 'required' },
  },
  /**
   * Name of the cluster. Required with `peers`.
   *
   * @defaultValue `'standalone'`
   */
  cluster: {
    kind: kinds.name,
    group: 'node',
    about: 'Name of the cluster. Nodes with different cluster names reject each other.',
    fallback: { type: 'required' },
  },
  /**
   * All members with their peer addresses, including this node: `{ n1: '10.0.0.1:7401', … }`.
   *
   * @defaultValue this node alone
   */
  peers: {
    kind: kinds.peers,
    group: 'node',
    about:
      'All members with their peer addresses, including this node. For a new cluster, start them all and run quorate init.',
    fallback: { type: 'required' },
  },
  /**
   * Runs as the only node, which bootstraps its cluster if `data` is empty.
   *
   * @defaultValue true without `peers`
   */
  standalone: {
    kind: kinds.toggle,
    group: 'node',
    about:
      'Run a single node without a peer port. An empty data directory is bootstrapped without quorate init. ' +
      'Conflicts with --peers. --id defaults to n1, and --cluster to standalone.',
    fallback: { type: 'value', value: false },
  },
  /**
   * Keeps outages from counting toward TTLs and job delays while this node leads.
   *
   * @defaultValue `false`
   */
  preserveTtls: {
    kind: kinds.toggle,
    group: 'node',
    about:
      'Do not subtract downtime from TTLs and job delays. Pass it at the first start after the outage, because ' +
      'expired keys do not return. It does not affect runAt. The leader’s setting applies, so set it on all nodes.',
    fallback: { type: 'value', value: false },
  },
  /** Name of the site, data center or rack of this node. */
  zone: {
    kind: kinds.name,
    group: 'node',
    about:
      'This node’s site, data center or rack. Use quorate placement to set the number of voters per zone.',
    fallback: { type: 'derived', from: 'none' },
  },
  /**
   * Level of the JSON lines on standard error.
   *
   * @defaultValue `'warn'`, or `'silent'` in a test cluster
   */
  logLevel: {
    kind: kinds.choice('LEVEL', 'silent', 'error', 'warn', 'info', 'debug', 'trace'),
    group: 'node',
    about:
      'Log level: silent, error, warn, info, debug (reasons for decisions) or trace (every message). JSON lines on standard error.',
    fallback: { type: 'value', value: 'info' },
  },
  /**
   * Allows `quorate drill` to pause this node, and with it the whole process.
   *
   * @defaultValue `false`
   */
  drills: {
    kind: kinds.toggle,
    group: 'node',
    about: 'Allow quorate drill to pause or isolate this node for a few seconds while it is the leader.',
    fallback: { type: 'value', value: false },
  },
  /**
   * Address to listen on for clients and HTTP, as `HOST:PORT`. Port 0 picks a free port. An address other
   * than loopback requires `tls` or `insecure`.
   *
   * @defaultValue `'127.0.0.1:7400'`
   */
  client: {
    kind: kinds.listenAddress,
    group: 'listening',
    about:
      'Address to listen on for clients and HTTP. Without TLS it must be a loopback address. Port 0 picks a free port.',
    fallback: { type: 'value', value: { host: '127.0.0.1', port: DEFAULT_CLIENT_PORT } },
  },
  /**
   * Address to listen on for other nodes.
   *
   * @defaultValue this node's address in `peers`
   */
  peer: {
    kind: kinds.listenAddress,
    group: 'listening',
    about:
      'Address to listen on for peer traffic. Required if the host cannot bind to this node’s address ' +
      'in --peers, for example behind NAT.',
    fallback: { type: 'derived', from: 'this node’s address in --peers' },
  },
  /**
   * Address that clients use to connect to this node.
   *
   * @defaultValue the `client` address
   */
  advertise: {
    kind: kinds.address,
    group: 'listening',
    about: 'Address that clients use to connect to this node.',
    fallback: {
      type: 'derived',
      from: 'the --client address; a wildcard host such as 0.0.0.0 is replaced by this node’s host in --peers',
    },
  },
  /** Address to listen on for metrics and health checks, without TLS or authentication. */
  metrics: {
    kind: kinds.address,
    group: 'listening',
    about:
      'Additional address to listen on for /metrics and health checks only, such as 0.0.0.0:7402. ' +
      'Uses plain HTTP without authentication, even with --tls.',
    fallback: { type: 'derived', from: 'none: only the client port serves them' },
  },
  /**
   * Allows non-loopback addresses without TLS. Anyone who can reach the ports then has full read and write
   * access.
   *
   * @defaultValue `false`
   */
  insecure: {
    kind: kinds.toggle,
    group: 'listening',
    about:
      'Allow non-loopback addresses without TLS. Nothing is encrypted or authenticated: ' +
      'anyone who can reach the ports has full read and write access.',
    fallback: { type: 'value', value: false },
  },
  /** Origins of web pages that may connect. */
  allowedOrigins: {
    kind: kinds.listOf(kinds.origin, 'ORIGIN,…'),
    group: 'listening',
    about:
      'Browser origins allowed to connect. None by default, because any web page can reach a loopback port.',
    fallback: { type: 'value', value: [] },
  },
  /** Host names accepted in the Host header, besides IP addresses and localhost. */
  allowedHosts: {
    kind: kinds.listOf(kinds.hostName, 'HOST,…'),
    group: 'listening',
    about:
      'Host names accepted in the Host header, besides IP addresses and localhost. Prevents DNS rebinding. ' +
      'The etcd API, health checks and the metrics port accept any name.',
    fallback: { type: 'value', value: [] },
  },
  /** Proxies in front of the client port, as addresses or networks. */
  trustedProxies: {
    kind: kinds.listOf(kinds.network, 'ADDRESS,…'),
    group: 'listening',
    about:
      'Proxies in front of the client port, as addresses or networks (10.0.0.0/8). Limits then apply to ' +
      'the client address in X-Forwarded-For instead of the proxy’s address.',
    fallback: { type: 'value', value: [] },
  },
  /** Directory with this node's certificate, its key and the CA certificate. */
  tls: {
    kind: kinds.dir,
    group: 'security',
    about:
      'Use TLS on the client and peer ports, with the files in this directory (quorate certs creates them): ' +
      `${TLS_FILES.cert}, ${TLS_FILES.key} and ${TLS_FILES.ca}. The common name in ${TLS_FILES.cert} must equal --id. ` +
      `The node accepts certificates signed by ${TLS_FILES.ca}, unless revoked with quorate access revoke. ` +
      `CAs in an optional ${TLS_FILES.clientCa} are trusted for clients only. ` +
      'Changed files are reloaded.',
    fallback: { type: 'derived', from: 'none: no encryption' },
  },
  /**
   * Rejects every client without a valid certificate.
   *
   * @defaultValue `false`
   */
  requireClientCertificate: {
    kind: kinds.toggle,
    group: 'security',
    about:
      'Reject TLS connections without a valid client certificate, even if the client has a token or password. ' +
      'Health checks and browsers then need a certificate too.',
    fallback: { type: 'value', value: false },
  },
  /**
   * File for the audit log.
   *
   * @defaultValue audit events go to the server log
   */
  auditFile: {
    kind: kinds.file,
    group: 'security',
    about:
      'Path to the audit log, which records administrative actions, logins and rejected requests, each with the client’s identity. ' +
      'The node appends to the file, and creates a new one if the file is moved away.',
    fallback: { type: 'derived', from: 'none: audit events go to the server log at level info' },
  },
  /** Keys or prefixes (`config/*`) whose writes are recorded in the audit log. */
  auditWrites: {
    kind: kinds.listOf(keyPattern, 'KEYS,…'),
    group: 'security',
    about:
      'Also record writes to these keys in the audit log. Accepts keys or prefixes, such as config/*. Empty by ' +
      'default, because every audited write adds a log line.',
    fallback: { type: 'value', value: [] },
  },
  /** Keys or prefixes whose reads are recorded in the audit log. */
  auditReads: {
    kind: kinds.listOf(keyPattern, 'KEYS,…'),
    group: 'security',
    about:
      'Also audit requests that can reveal these keys: reads, watches, and writes that compare or return them.',
    fallback: { type: 'value', value: [] },
  },
  /**
   * Maximum interval between a leader's messages to each follower, in milliseconds (10 ms to 5 s).
   *
   * @defaultValue `50`
   */
  heartbeatMs: {
    kind: kinds.integer('ms', 10, 5_000),
    group: 'timing',
    about:
      'Maximum interval between a leader’s messages to each follower. Set it well above the round-trip time.',
    fallback: { type: 'value', value: 50 },
  },
  /**
   * Lower bound of the random election timeout, in milliseconds (50 ms to 1 min). Must be at least three
   * heartbeats.
   *
   * @defaultValue `300`
   */
  minElectionTimeoutMs: {
    kind: kinds.integer('ms', 50, 60_000),
    group: 'timing',
    about:
      'Lower bound of the random election timeout. Keep it at six heartbeats or more, so that one slow fsync causes no election.',
    fallback: { type: 'value', value: 300 },
  },
  /**
   * Upper bound of the random election timeout, in milliseconds (100 ms to 2 min).
   *
   * @defaultValue twice `minElectionTimeoutMs`
   */
  maxElectionTimeoutMs: {
    kind: kinds.integer('ms', 100, 120_000),
    group: 'timing',
    about:
      'Upper bound of the random election timeout. A wide range makes split votes rare. A follower that often misses ' +
      'heartbeats automatically waits up to three times as long.',
    fallback: { type: 'derived', from: 'twice --min-election-timeout-ms' },
  },
  /**
   * Interval between progress notifications on idle etcd watches that request them, in milliseconds (100 ms
   * to 1 day).
   *
   * @defaultValue `5000`
   */
  watchProgressMs: {
    kind: kinds.integer('ms', 100, DAY_MS),
    group: 'timing',
    about:
      'Interval between progress notifications on idle etcd watches that request them. Keep it well ' +
      'below the compaction interval, so that a watch can resume on another node.',
    fallback: { type: 'value', value: 5_000 },
  },
  /**
   * TTL of an etcd client's login token, measured from its last use, in milliseconds (3 s to 30 days).
   *
   * @defaultValue `3600000`
   */
  loginTtlMs: {
    kind: kinds.integer('ms', 3_000, 30 * DAY_MS),
    group: 'timing',
    about: 'TTL of an etcd client’s login token, measured from its last use. An open stream counts as use.',
    fallback: { type: 'value', value: 3_600_000 },
  },
  /**
   * Maximum key size, in bytes (16 B to 32 KiB).
   *
   * @defaultValue `32768`
   */
  maxKeyBytes: {
    kind: kinds.integer('bytes', 16, DEFAULT_LIMITS.maxKeyBytes),
    group: 'limits',
    about: 'Maximum key size. All keys stay in memory.',
    fallback: { type: 'value', value: DEFAULT_LIMITS.maxKeyBytes },
  },
  /**
   * Maximum value size, in bytes (1 B to 16 MiB).
   *
   * @defaultValue `maxRequestBytes`
   */
  maxValueBytes: {
    kind: kinds.integer('bytes', 1, REQUEST_BYTES_HARD_LIMIT),
    group: 'limits',
    about: 'Maximum value size. Large values increase write latency for all clients.',
    fallback: { type: 'derived', from: 'maxRequestBytes' },
  },
  /**
   * Maximum request size, including all keys and values, in bytes (1 KiB to 16 MiB).
   *
   * @defaultValue `1572864` (1.5 MiB)
   */
  maxRequestBytes: {
    kind: kinds.integer('bytes', 1_024, REQUEST_BYTES_HARD_LIMIT),
    group: 'limits',
    about: 'Maximum request size, including all keys and values. Must be the same on all nodes.',
    fallback: { type: 'value', value: DEFAULT_LIMITS.maxRequestBytes },
  },
  /**
   * Maximum number of comparisons, and of operations per branch, in a transaction (128 to 10,000).
   *
   * @defaultValue `128`
   */
  maxTxnOps: {
    kind: kinds.integer('count', DEFAULT_LIMITS.maxTxnOps, 10_000),
    group: 'limits',
    about:
      'Maximum number of comparisons, and of operations per branch, in a transaction. Other writes wait while a ' +
      'transaction runs.',
    fallback: { type: 'value', value: DEFAULT_LIMITS.maxTxnOps },
  },
  /**
   * Maximum number of concurrent streams per etcd client connection (1 to 4,294,967,295).
   *
   * @defaultValue `4294967295`
   */
  maxConcurrentStreams: {
    kind: kinds.integer('count', 1, 2 ** 32 - 1),
    group: 'limits',
    about:
      'Maximum number of concurrent streams per etcd client connection. Additional calls are rejected. By default only ' +
      'clientMemoryBytes limits them.',
    fallback: { type: 'value', value: DEFAULT_LIMITS.maxConcurrentStreams },
  },
  /**
   * Maximum number of records per scan page (1 to 10,000).
   *
   * @defaultValue `1000`
   */
  maxPageRecords: {
    kind: kinds.integer('count', 1, MAX_KEYS_PER_READ),
    group: 'limits',
    about: 'Maximum number of records per scan page. While a page is read, other requests wait.',
    fallback: { type: 'value', value: DEFAULT_LIMITS.maxPageRecords },
  },
  /**
   * Maximum size of a scan page, in bytes (1 KiB to 16 MiB).
   *
   * @defaultValue `1048576` (1 MiB)
   */
  maxPageBytes: {
    kind: kinds.integer('bytes', 1_024, 16 * MIB),
    group: 'limits',
    about: 'Maximum size of a scan page. A page contains at least one record.',
    fallback: { type: 'value', value: DEFAULT_LIMITS.maxPageBytes },
  },
  /**
   * Maximum number of client connections to this node (1 to 100,000).
   *
   * @defaultValue `10000`
   */
  maxConnections: {
    kind: kinds.integer('count', 1, 100_000),
    group: 'limits',
    about: 'Maximum number of client connections to this node. Also capped by the open file limit.',
    fallback: { type: 'value', value: DEFAULT_LIMITS.maxConnections },
  },
  /**
   * Maximum number of in-flight requests per SDK connection (1 to 65,536).
   *
   * @defaultValue `1024`
   */
  maxInFlightPerConnection: {
    kind: kinds.integer('count', 1, 65_536),
    group: 'limits',
    about:
      'Maximum number of in-flight requests per SDK connection, so that one client cannot monopolize the node.',
    fallback: { type: 'value', value: DEFAULT_LIMITS.maxInFlightPerConnection },
  },
  /**
   * Maximum number of watches per connection (1 to 1,000,000).
   *
   * @defaultValue `65536`
   */
  maxWatchesPerConnection: {
    kind: kinds.integer('count', 1, 1_000_000),
    group: 'limits',
    about: 'Maximum number of watches per connection. A client that needs more can watch wider ranges.',
    fallback: { type: 'value', value: DEFAULT_LIMITS.maxWatchesPerConnection },
  },
  /** Raises the quotas of principals that many clients use: `{ 'user:fleet': 10 }`. */
  principalWeights: {
    kind: principalWeights,
    group: 'limits',
    about:
      'Raise the quotas of a principal shared by many clients. A principal is a client identity: user:NAME or ' +
      'address:IP. With user:fleet=10, the clients of the user fleet may together use as much of the ' +
      'node’s capacity as ten other principals. For session, lease and fence quotas, the leader’s setting ' +
      'applies.',
    fallback: { type: 'value', value: new Map<Principal, number>() },
  },
  /**
   * Disk space to keep free for deletes, leases and LevelDB, in bytes (0 to 1 TiB). 0 disables the check.
   *
   * @defaultValue `268435456` (256 MiB)
   */
  diskReserveBytes: {
    kind: kinds.integer('bytes', 0, 1_024 * GIB),
    group: 'limits',
    about:
      'Disk space to keep free for deletes, leases and LevelDB. Unless a majority of the nodes has this much free, ' +
      'writes that grow the store are rejected. 0 disables the check.',
    fallback: { type: 'value', value: 256 * MIB },
  },
  /**
   * Memory limit for current and historical values, in bytes (0 to 1 TiB). Further values spill to a scratch
   * file. 0 keeps all values in memory.
   *
   * @defaultValue 64 MiB on a host or container with 1 GiB of memory, 576 MiB with 2 GiB, 1 GiB with 3 GiB or
   *   more
   */
  memoryBudgetBytes: {
    kind: kinds.integer('bytes', 0, 1_024 * GIB),
    group: 'limits',
    about:
      'Memory limit for current and historical values. Above the limit, the oldest values spill to a scratch file in the ' +
      '--data directory. Keys always stay in memory, about 250 bytes each. 0 keeps all values in memory.',
    fallback: {
      type: 'derived',
      from: '64 MiB on a host or container with 1 GiB of memory, 576 MiB with 2 GiB, 1 GiB with 3 GiB or more',
    },
  },
  /**
   * Memory limit for watches, partially received requests, open etcd calls and buffered responses, in bytes
   * (1 MiB to 1 TiB).
   *
   * @defaultValue 204 MiB on a host or container with 1 GiB of memory, 409 MiB with 2 GiB, 768 MiB with 4 GiB
   *   or more; capped at the Node.js heap limit
   */
  clientMemoryBytes: {
    kind: kinds.integer('bytes', MIB, 1_024 * GIB),
    group: 'limits',
    about:
      'Memory limit for watches, partially received requests, open etcd calls and buffered responses. ' +
      'Above the limit, the clients using the most memory are disconnected and new watches are rejected.',
    fallback: {
      type: 'derived',
      from: '204 MiB on a host or container with 1 GiB of memory, 409 MiB with 2 GiB, 768 MiB with 4 GiB or more; capped at the Node.js heap limit',
    },
  },
  /**
   * Age at which old revisions are compacted, even if the history is small, in milliseconds (10 s to 30
   * days).
   *
   * @defaultValue no limit
   */
  historyRetentionMs: {
    kind: kinds.integer('ms', 10_000, 30 * DAY_MS),
    group: 'history',
    about:
      'Age at which old revisions are compacted, even if the history is small. Limited to 30 seconds while ' +
      'disks are full. The leader’s setting applies.',
    fallback: { type: 'derived', from: 'no limit' },
  },
  /**
   * Maximum number of revisions that remain readable (1 to 1,000,000,000).
   *
   * @defaultValue `1000000`
   */
  historyRetentionRevisions: {
    kind: kinds.integer('count', 1, 1_000_000_000),
    group: 'history',
    about:
      'Maximum number of revisions that remain readable. Limits the space used by old values: beyond this number, ' +
      'the oldest revisions are compacted. The leader’s setting applies.',
    fallback: { type: 'derived', from: String(DEFAULT_HISTORY.retainedRevisions) },
  },
  /**
   * History size above which the oldest revisions are compacted, in bytes (1 MiB to 1 TiB).
   *
   * @defaultValue about a quarter of host or container memory, up to 1 GiB; 32 MiB after 10 minutes
   */
  historyRetentionBytes: {
    kind: kinds.integer('bytes', MIB, 1_024 * 1_024 * MIB),
    group: 'history',
    about:
      'History size above which the oldest revisions are compacted. Each change counts as its key, the value that ' +
      'it replaced or deleted, and about 100 bytes. Unless one of the three retention settings is given, ' +
      'revisions older than 10 minutes are already compacted above 32 MiB. ' +
      'At most an eighth of the free disk space above the reserve. The leader’s setting applies.',
    fallback: {
      type: 'derived',
      from: 'about a quarter of host or container memory, up to 1 GiB; 32 MiB after 10 minutes',
    },
  },
  /**
   * Log growth after which a snapshot is taken, in bytes (64 KiB to 64 GiB).
   *
   * @defaultValue `67108864` (64 MiB)
   */
  snapshotLogBytes: {
    kind: kinds.integer('bytes', 64 * 1_024, 64 * 1_024 * MIB),
    group: 'history',
    about:
      'Log growth after which a snapshot is taken: more if the last snapshot is large, and a quarter under light load. ' +
      'Higher values slow restarts; lower values write more to disk. ' +
      'The log since the second-newest snapshot is kept for lagging followers.',
    fallback: { type: 'value', value: 64 * MIB },
  },
} as const;

type Table = typeof TABLE;
export type SettingKey = keyof Table;

/** The type of each setting after parsing. */
export type SettingTypes = {
  [K in keyof Table]: Table[K]['kind'] extends kinds.SettingKind<infer T> ? T : never;
};

/** The value of each setting. It is null if the setting is unset and has no fixed default. */
export type SettingValues = {
  [K in keyof Table]: SettingTypes[K] | (Table[K]['fallback']['type'] extends 'value' ? never : null);
};

/** The table, for lookups by key. This type also checks that each default matches the kind of its setting. */
export const SETTINGS_BY_KEY: { readonly [K in SettingKey]: Setting<SettingTypes[K]> } = TABLE;

export function isSettingKey(key: string): key is SettingKey {
  return Object.hasOwn(TABLE, key);
}

export const SETTING_KEYS: readonly SettingKey[] = Object.keys(TABLE).filter(isSettingKey);

export const SETTINGS: readonly SettingRow[] = SETTING_KEYS.map((key) =>
  toSettingRow<unknown>(key, TABLE[key]),
);

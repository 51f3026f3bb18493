/**
 * Every setting of a node: its type with range and unit, its default, and the reason for that. Flags, variables,
 * configuration keys, help and `config print` are all generated from this table.
 *
 *   key            flag                variable                 configuration file
 *   heartbeatMs    --heartbeat-ms 50   QUORATE_HEARTBEAT_MS=50  "heartbeatMs": 50
 */
import {
  DEFAULT_CLIENT_PORT,
  DEFAULT_HISTORY,
  DEFAULT_LIMITS,
  MAX_KEYS_IN_READ,
  REQUEST_BYTES_HARD_LIMIT,
} from '../../wire/defaults.ts';
import type { PrincipalWeights } from '../../kv/contract/principal.ts';
import { principalWeights } from './principal-weights.ts';
import { AUDIT_FILE, AUDIT_READS, AUDIT_WRITES } from './audit-settings.ts';
import * as kinds from './setting-kinds.ts';
import { toSettingRow } from './setting-types.ts';
import type { Setting, SettingRow } from './setting-types.ts';
import { CLIENT_MEMORY_BYTES, MEMORY_BUDGET_BYTES } from './memory-limits.ts';
import { REQUIRE_CLIENT_CERTIFICATE, TLS } from './tls-settings.ts';
import type { HostPort, LogLevel, PeerAddress } from './settings.ts';

const MIB = 1_024 * 1_024;
const GIB = 1_024 * MIB;
const DAY_MS = 24 * 60 * 60 * 1_000;

export const ID: Setting<string> = {
  key: 'id',
  kind: kinds.name,
  group: 'node',
  about: 'Name of this node in the cluster. Keep it when the node moves to another host or loses its data.',
  fallback: { type: 'required' },
};

export const DATA: Setting<string> = {
  key: 'data',
  kind: kinds.dir,
  group: 'node',
  about: 'Data directory, created if it does not exist. Relative to the working directory.',
  fallback: { type: 'required' },
};

export const CLUSTER: Setting<string> = {
  key: 'cluster',
  kind: kinds.name,
  group: 'node',
  about: 'Name of the cluster. Nodes with different cluster names reject each other.',
  fallback: { type: 'required' },
};

export const PEERS: Setting<readonly PeerAddress[]> = {
  key: 'peers',
  kind: kinds.peers,
  group: 'node',
  about:
    'All members with their peer addresses, including this node. For a new cluster, start them all and run quorate init.',
  fallback: { type: 'required' },
};

export const STANDALONE: Setting<boolean> = {
  key: 'standalone',
  kind: kinds.toggle,
  group: 'node',
  about:
    'Run a single node without a peer port. An empty data directory is bootstrapped without quorate init. ' +
    'Conflicts with --peers. --id defaults to n1, and --cluster to standalone.',
  fallback: { type: 'value', value: false },
};

export const ZONE: Setting<string> = {
  key: 'zone',
  kind: kinds.name,
  group: 'node',
  about: 'This node’s site, data center or rack. Use quorate placement to set the number of voters per zone.',
  fallback: { type: 'derived', from: 'none' },
};

export const CLIENT: Setting<HostPort> = {
  key: 'client',
  kind: kinds.listenAddress,
  group: 'listening',
  about:
    'Address to listen on for clients and HTTP. Without TLS it must be a loopback address. Port 0 picks a free port.',
  fallback: { type: 'value', value: { host: '127.0.0.1', port: DEFAULT_CLIENT_PORT } },
};

export const PEER: Setting<HostPort> = {
  key: 'peer',
  kind: kinds.listenAddress,
  group: 'listening',
  about:
    'Address to listen on for peer traffic. Required if the host cannot bind to this node’s address ' +
    'in --peers, for example behind NAT.',
  fallback: { type: 'derived', from: 'this node’s address in --peers' },
};

export const ADVERTISE: Setting<HostPort> = {
  key: 'advertise',
  kind: kinds.address,
  group: 'listening',
  about: 'Address that clients use to connect to this node.',
  fallback: {
    type: 'derived',
    from: 'the --client address; a wildcard host such as 0.0.0.0 is replaced by this node’s host in --peers',
  },
};

export const INSECURE: Setting<boolean> = {
  key: 'insecure',
  kind: kinds.toggle,
  group: 'listening',
  about:
    'Allow non-loopback addresses without TLS. Nothing is encrypted or authenticated: ' +
    'anyone who can reach the ports has full read and write access.',
  fallback: { type: 'value', value: false },
};

export const ALLOWED_ORIGINS: Setting<readonly string[]> = {
  key: 'allowedOrigins',
  kind: kinds.listOf(kinds.origin, 'ORIGIN,…'),
  group: 'listening',
  about:
    'Browser origins allowed to connect. None by default, because any web page can reach a loopback port.',
  fallback: { type: 'value', value: [] },
};

export const ALLOWED_HOSTS: Setting<readonly string[]> = {
  key: 'allowedHosts',
  kind: kinds.listOf(kinds.hostName, 'HOST,…'),
  group: 'listening',
  about:
    'Host names accepted in the Host header, besides IP addresses and localhost. Prevents DNS rebinding.',
  fallback: { type: 'value', value: [] },
};

export const TRUSTED_PROXIES: Setting<readonly string[]> = {
  key: 'trustedProxies',
  kind: kinds.listOf(kinds.network, 'ADDRESS,…'),
  group: 'listening',
  about:
    'Proxies in front of the client port, as addresses or networks (10.0.0.0/8). Limits then apply to ' +
    'the client address in X-Forwarded-For instead of the proxy’s address.',
  fallback: { type: 'value', value: [] },
};

export const HEARTBEAT_MS: Setting<number> = {
  key: 'heartbeatMs',
  kind: kinds.integer('ms', 10, 5_000),
  group: 'timing',
  about:
    'Maximum interval between a leader’s messages to each follower. Set it well above the round-trip time.',
  fallback: { type: 'value', value: 50 },
};

export const MIN_ELECTION_TIMEOUT_MS: Setting<number> = {
  key: 'minElectionTimeoutMs',
  kind: kinds.integer('ms', 50, 60_000),
  group: 'timing',
  about:
    'Lower bound of the random election timeout. Keep it at six heartbeats or more, so that one slow fsync causes no election.',
  fallback: { type: 'value', value: 300 },
};

export const MAX_ELECTION_TIMEOUT_MS: Setting<number> = {
  key: 'maxElectionTimeoutMs',
  kind: kinds.integer('ms', 100, 120_000),
  group: 'timing',
  about:
    'Upper bound of the random election timeout. The default is twice the lower bound, which makes split votes ' +
    'rare. A follower that often misses heartbeats automatically waits up to three times ' +
    'as long.',
  fallback: { type: 'value', value: 600 },
};

export const WATCH_PROGRESS_MS: Setting<number> = {
  key: 'watchProgressMs',
  kind: kinds.integer('ms', 100, DAY_MS),
  group: 'timing',
  about:
    'Interval between progress notifications on idle etcd watches that request them. Keep it well ' +
    'below the compaction interval, so that a watch can resume on another node.',
  fallback: { type: 'value', value: 5_000 },
};

export const LOGIN_TTL_MS: Setting<number> = {
  key: 'loginTtlMs',
  kind: kinds.integer('ms', 3_000, 30 * DAY_MS),
  group: 'timing',
  about: 'TTL of an etcd client’s login token, measured from its last use. An open stream counts as use.',
  fallback: { type: 'value', value: 3_600_000 },
};

export const MAX_KEY_BYTES = limitSetting(
  'maxKeyBytes',
  kinds.integer('bytes', 16, DEFAULT_LIMITS.maxKeyBytes),
  'Maximum key size. All keys stay in memory.',
);

export const MAX_VALUE_BYTES: Setting<number> = {
  key: 'maxValueBytes',
  kind: kinds.integer('bytes', 1, REQUEST_BYTES_HARD_LIMIT),
  group: 'limits',
  about: 'Maximum value size. Large values increase write latency for all clients.',
  fallback: { type: 'derived', from: 'maxRequestBytes' },
};

export const MAX_REQUEST_BYTES = limitSetting(
  'maxRequestBytes',
  kinds.integer('bytes', 1_024, REQUEST_BYTES_HARD_LIMIT),
  'Maximum request size, including all keys and values. Must be the same on all nodes.',
);

export const MAX_TXN_OPS = limitSetting(
  'maxTxnOps',
  kinds.integer('count', DEFAULT_LIMITS.maxTxnOps, 10_000),
  'Maximum number of comparisons, and of operations per branch, in a transaction. Other writes wait while a ' +
    'transaction runs.',
);

export const MAX_CONCURRENT_STREAMS = limitSetting(
  'maxConcurrentStreams',
  kinds.integer('count', 1, 2 ** 32 - 1),
  'Maximum number of concurrent streams per etcd client connection. Additional calls are rejected. By default only ' +
    'clientMemoryBytes limits them.',
);

export const MAX_PAGE_RECORDS = limitSetting(
  'maxPageRecords',
  kinds.integer('count', 1, MAX_KEYS_IN_READ),
  'Maximum number of records per scan page. While a page is read, other requests wait.',
);

export const MAX_PAGE_BYTES = limitSetting(
  'maxPageBytes',
  kinds.integer('bytes', 1_024, 16 * MIB),
  'Maximum size of a scan page. A page contains at least one record.',
);

export const MAX_CONNECTIONS = limitSetting(
  'maxConnections',
  kinds.integer('count', 1, 100_000),
  'Maximum number of client connections to this node. Also capped by the open file limit.',
);

export const MAX_IN_FLIGHT_PER_CONNECTION = limitSetting(
  'maxInFlightPerConnection',
  kinds.integer('count', 1, 65_536),
  'Maximum number of in-flight requests per SDK connection, so that one client cannot monopolize the node.',
);

export const MAX_WATCHES_PER_CONNECTION = limitSetting(
  'maxWatchesPerConnection',
  kinds.integer('count', 1, 1_000_000),
  'Maximum number of watches per connection. A client that needs more can watch wider ranges.',
);

export const PRINCIPAL_WEIGHTS: Setting<PrincipalWeights> = {
  key: 'principalWeights',
  kind: principalWeights,
  group: 'limits',
  about:
    'Raise the quotas of a principal shared by many clients. A principal is a client identity: user:NAME or ' +
    'address:IP. With user:fleet=10, the clients of the user fleet may together use as much of the ' +
    'node’s capacity as ten other principals. For session, lease and fence quotas, the leader’s setting ' +
    'applies.',
  fallback: { type: 'value', value: new Map() },
};

export const DISK_RESERVE_BYTES: Setting<number> = {
  key: 'diskReserveBytes',
  kind: kinds.integer('bytes', 0, 1_024 * GIB),
  group: 'limits',
  about:
    'Disk space to keep free for deletes, leases and LevelDB. Unless a majority of the nodes has this much free, ' +
    'writes that grow the store are rejected. 0 disables the check.',
  fallback: { type: 'value', value: 256 * MIB },
};

export const HISTORY_RETENTION_MS: Setting<number> = {
  key: 'historyRetentionMs',
  kind: kinds.integer('ms', 10_000, 30 * DAY_MS),
  group: 'history',
  about:
    'Age at which old revisions are compacted, even if the history is small. Limited to 30 seconds while ' +
    'disks are full. The leader’s setting applies.',
  fallback: { type: 'derived', from: 'no limit' },
};

export const HISTORY_RETENTION_REVISIONS: Setting<number> = {
  key: 'historyRetentionRevisions',
  kind: kinds.integer('count', 1, 1_000_000_000),
  group: 'history',
  about:
    'Maximum number of revisions that remain readable. Limits the space used by old values: beyond this number, ' +
    'the oldest revisions are compacted. The leader’s setting applies.',
  fallback: { type: 'value', value: DEFAULT_HISTORY.retainedRevisions },
};

export const HISTORY_RETENTION_BYTES: Setting<number> = {
  key: 'historyRetentionBytes',
  kind: kinds.integer('bytes', MIB, 1_024 * 1_024 * MIB),
  group: 'history',
  about:
    'History size above which the oldest revisions are compacted. Each change counts as its key, the value that ' +
    'it replaced or deleted, and about 100 bytes. At most an eighth of the free disk space above the reserve. The leader’s setting applies.',
  fallback: {
    type: 'derived',
    from: 'about a quarter of host or container memory, up to 1 GiB',
  },
};

export const SNAPSHOT_LOG_BYTES: Setting<number> = {
  key: 'snapshotLogBytes',
  kind: kinds.integer('bytes', 64 * 1_024, 64 * 1_024 * MIB),
  group: 'history',
  about:
    'Log growth after which a snapshot is taken (more if the last snapshot is large). Higher values slow restarts; ' +
    'lower values write more to disk. The log since the second-newest snapshot is kept for lagging followers.',
  fallback: { type: 'value', value: 64 * MIB },
};

export const LOG_LEVEL: Setting<LogLevel> = {
  key: 'logLevel',
  kind: kinds.choice<LogLevel>('LEVEL', 'silent', 'error', 'warn', 'info', 'debug', 'trace'),
  group: 'node',
  about:
    'Log level: silent, error, warn, info, debug (reasons for decisions) or trace (every message). JSON lines on standard error.',
  fallback: { type: 'value', value: 'info' },
};

export const DRILLS: Setting<boolean> = {
  key: 'drills',
  kind: kinds.toggle,
  group: 'node',
  about: 'Allow quorate drill to pause or isolate this node for a few seconds while it is the leader.',
  fallback: { type: 'value', value: false },
};

function limitSetting(
  key: keyof typeof DEFAULT_LIMITS,
  kind: kinds.SettingKind<number>,
  about: string,
): Setting<number> {
  return { key, kind, group: 'limits', about, fallback: { type: 'value', value: DEFAULT_LIMITS[key] } };
}

export const SETTINGS: readonly SettingRow[] = [
  toSettingRow(ID),
  toSettingRow(DATA),
  toSettingRow(CLUSTER),
  toSettingRow(PEERS),
  toSettingRow(STANDALONE),
  toSettingRow(ZONE),
  toSettingRow(LOG_LEVEL),
  toSettingRow(DRILLS),
  toSettingRow(CLIENT),
  toSettingRow(PEER),
  toSettingRow(ADVERTISE),
  toSettingRow(INSECURE),
  toSettingRow(ALLOWED_ORIGINS),
  toSettingRow(ALLOWED_HOSTS),
  toSettingRow(TRUSTED_PROXIES),
  toSettingRow(TLS),
  toSettingRow(REQUIRE_CLIENT_CERTIFICATE),
  toSettingRow(AUDIT_FILE),
  toSettingRow(AUDIT_WRITES),
  toSettingRow(AUDIT_READS),
  toSettingRow(HEARTBEAT_MS),
  toSettingRow(MIN_ELECTION_TIMEOUT_MS),
  toSettingRow(MAX_ELECTION_TIMEOUT_MS),
  toSettingRow(WATCH_PROGRESS_MS),
  toSettingRow(LOGIN_TTL_MS),
  toSettingRow(MAX_KEY_BYTES),
  toSettingRow(MAX_VALUE_BYTES),
  toSettingRow(MAX_REQUEST_BYTES),
  toSettingRow(MAX_TXN_OPS),
  toSettingRow(MAX_CONCURRENT_STREAMS),
  toSettingRow(MAX_PAGE_RECORDS),
  toSettingRow(MAX_PAGE_BYTES),
  toSettingRow(MAX_CONNECTIONS),
  toSettingRow(MAX_IN_FLIGHT_PER_CONNECTION),
  toSettingRow(MAX_WATCHES_PER_CONNECTION),
  toSettingRow(PRINCIPAL_WEIGHTS),
  toSettingRow(DISK_RESERVE_BYTES),
  toSettingRow(MEMORY_BUDGET_BYTES),
  toSettingRow(CLIENT_MEMORY_BYTES),
  toSettingRow(HISTORY_RETENTION_MS),
  toSettingRow(HISTORY_RETENTION_REVISIONS),
  toSettingRow(HISTORY_RETENTION_BYTES),
  toSettingRow(SNAPSHOT_LOG_BYTES),
];

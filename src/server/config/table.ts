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
  KEYS_IN_READ_MAX,
  LONGEST_KEY_BYTES,
} from '../../wire/defaults.ts';
import type { CallerWeights } from '../../kv/contract/caller.ts';
import { callerWeights } from './caller-weights.ts';
import { AUDIT_FILE, AUDIT_WRITES } from './audit.ts';
import * as kinds from './kinds.ts';
import { row } from './rows.ts';
import type { Setting, SettingRow } from './rows.ts';
import { CLIENT_MEMORY_BYTES, MEMORY_BUDGET_BYTES } from './memory.ts';
import { ACCESS_RULES, ACCESS_TOKENS, TLS } from './tls.ts';
import type { HostPort, LogLevel, PeerAddress } from './settings.ts';

const MIB = 1_024 * 1_024;
const GIB = 1_024 * MIB;
const DAY_MS = 24 * 60 * 60 * 1_000;

export const ID: Setting<string> = {
  key: 'id',
  kind: kinds.name,
  group: 'node',
  about:
    'Name of this node in the cluster. Keep it when the node moves to another machine or has lost its data.',
  fallback: { type: 'required' },
};

export const DATA: Setting<string> = {
  key: 'data',
  kind: kinds.folder,
  group: 'node',
  about: 'Folder for the data, created if it does not exist. Relative to the working directory.',
  fallback: { type: 'required' },
};

export const CLUSTER: Setting<string> = {
  key: 'cluster',
  kind: kinds.name,
  group: 'node',
  about: 'Name of the cluster. Nodes with different cluster names refuse each other.',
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

export const CLIENT: Setting<HostPort> = {
  key: 'client',
  kind: kinds.address,
  group: 'listening',
  about: 'Address to listen on for clients and HTTP. Without TLS it must be a loopback address.',
  fallback: { type: 'value', value: { host: '127.0.0.1', port: DEFAULT_CLIENT_PORT } },
};

export const PEER: Setting<HostPort> = {
  key: 'peer',
  kind: kinds.address,
  group: 'listening',
  about:
    'Address to listen on for other nodes. Needed if this machine cannot listen on the address that --peers gives ' +
    'for this node, for example behind NAT.',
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
    'any program that reaches the ports can read and write everything.',
  fallback: { type: 'value', value: false },
};

export const ALLOWED_ORIGINS: Setting<readonly string[]> = {
  key: 'allowedOrigins',
  kind: kinds.listOf(kinds.origin, 'ORIGIN,…'),
  group: 'listening',
  about:
    'Origins of web pages that may connect. By default none, because every page in a browser can reach a loopback port.',
  fallback: { type: 'value', value: [] },
};

export const ALLOWED_HOSTS: Setting<readonly string[]> = {
  key: 'allowedHosts',
  kind: kinds.listOf(kinds.hostName, 'HOST,…'),
  group: 'listening',
  about:
    'Host names that requests may use for this node, besides IP addresses and localhost. Prevents DNS rebinding.',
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

export const ELECTION_TIMEOUT_MIN_MS: Setting<number> = {
  key: 'electionTimeoutMinMs',
  kind: kinds.integer('ms', 50, 60_000),
  group: 'timing',
  about:
    'Lower bound of the random election timeout. By default six heartbeats, so that one slow fsync causes no election.',
  fallback: { type: 'value', value: 300 },
};

export const ELECTION_TIMEOUT_MAX_MS: Setting<number> = {
  key: 'electionTimeoutMaxMs',
  kind: kinds.integer('ms', 100, 120_000),
  group: 'timing',
  about:
    'Upper bound of the random election timeout. By default twice the lower bound, so that two nodes rarely stand ' +
    'for election at the same time. A follower that often misses heartbeats automatically waits up to three times ' +
    'as long.',
  fallback: { type: 'value', value: 600 },
};

export const KEY_BYTES_MAX = limit(
  'keyBytesMax',
  kinds.integer('bytes', 16, LONGEST_KEY_BYTES),
  'Size limit for a key. All keys stay in memory.',
);

export const VALUE_BYTES_MAX = limit(
  'valueBytesMax',
  kinds.integer('bytes', 1, 8 * MIB),
  'Size limit for a value. A large value delays the writes of all clients.',
);

export const REQUEST_BYTES_MAX = limit(
  'requestBytesMax',
  kinds.integer('bytes', 1_024, 16 * MIB),
  'Size limit for a request. It must have room for the largest key and value.',
);

export const PAGE_RECORDS_MAX = limit(
  'pageRecordsMax',
  kinds.integer('count', 1, KEYS_IN_READ_MAX),
  'Maximum number of records in one page of a scan. While a page is read, other requests wait.',
);

export const PAGE_BYTES_MAX = limit(
  'pageBytesMax',
  kinds.integer('bytes', 1_024, 16 * MIB),
  'Size limit for one page of a scan. A page has at least one record.',
);

export const CONNECTIONS_MAX = limit(
  'connectionsMax',
  kinds.integer('count', 1, 100_000),
  'Maximum number of client connections to this node. A low limit of open files lowers it.',
);

export const IN_FLIGHT_PER_CONNECTION_MAX = limit(
  'inFlightPerConnectionMax',
  kinds.integer('count', 1, 65_536),
  'Maximum number of requests in progress on one connection, so that one client cannot use the whole node.',
);

export const WATCHES_PER_CONNECTION_MAX = limit(
  'watchesPerConnectionMax',
  kinds.integer('count', 1, 65_536),
  'Maximum number of watches on one connection. A program that needs more can watch wider ranges.',
);

export const CALLER_WEIGHTS: Setting<CallerWeights> = {
  key: 'callerWeights',
  kind: callerWeights,
  group: 'limits',
  about:
    'Raise the quotas of a caller that many clients use. A caller is a client identity: cert:NAME, token:NAME or ' +
    'address:IP. With token:fleet=10, the clients with the access token fleet may together use as much of the ' +
    'node’s capacity as ten other callers. For the quotas of sessions, leases and fences, the leader’s setting ' +
    'applies.',
  fallback: { type: 'value', value: new Map() },
};

export const DISK_RESERVE_BYTES: Setting<number> = {
  key: 'diskReserveBytes',
  kind: kinds.integer('bytes', 0, 1_024 * GIB),
  group: 'limits',
  about:
    'Disk space to keep free for deletes, leases and LevelDB. Unless a majority of the nodes has this much free, ' +
    'writes that grow the store are refused. 0 disables the check.',
  fallback: { type: 'value', value: 256 * MIB },
};

export const HISTORY_KEPT_MS: Setting<number> = {
  key: 'historyKeptMs',
  kind: kinds.integer('ms', 10_000, 30 * DAY_MS),
  group: 'history',
  about:
    'How long earlier revisions remain readable, for example to examine an incident. Limited to 30 seconds while ' +
    'disks are full. The leader’s setting applies.',
  fallback: { type: 'value', value: DEFAULT_HISTORY.keptMs },
};

export const HISTORY_KEPT_REVISIONS: Setting<number> = {
  key: 'historyKeptRevisions',
  kind: kinds.integer('count', 1, 1_000_000_000),
  group: 'history',
  about:
    'Maximum number of revisions that remain readable. Limits the space that old values take: beyond this number, ' +
    'the oldest revisions are discarded even if --history-kept-ms has not passed. The leader’s setting applies.',
  fallback: { type: 'value', value: DEFAULT_HISTORY.keptRevisions },
};

export const HISTORY_KEPT_BYTES: Setting<number> = {
  key: 'historyKeptBytes',
  kind: kinds.integer('bytes', MIB, 1_024 * 1_024 * MIB),
  group: 'history',
  about:
    'Amount of writes after which a revision is discarded. Limits the space that old values take when large values ' +
    'are rewritten often. At most an eighth of the free disk space above the reserve. The leader’s setting applies.',
  fallback: { type: 'value', value: DEFAULT_HISTORY.keptBytes },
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
    'Log level: silent, error, warn, info, debug (reasons of decisions) or trace (every message). JSON lines on standard error.',
  fallback: { type: 'value', value: 'info' },
};

export const DRILLS: Setting<boolean> = {
  key: 'drills',
  kind: kinds.toggle,
  group: 'node',
  about: 'Allow quorate drill to pause or isolate this node for some seconds while it leads.',
  fallback: { type: 'value', value: false },
};

function limit(key: keyof typeof DEFAULT_LIMITS, kind: kinds.Kind<number>, about: string): Setting<number> {
  return { key, kind, group: 'limits', about, fallback: { type: 'value', value: DEFAULT_LIMITS[key] } };
}

export const SETTINGS: readonly SettingRow[] = [
  row(ID),
  row(DATA),
  row(CLUSTER),
  row(PEERS),
  row(LOG_LEVEL),
  row(DRILLS),
  row(CLIENT),
  row(PEER),
  row(ADVERTISE),
  row(INSECURE),
  row(ALLOWED_ORIGINS),
  row(ALLOWED_HOSTS),
  row(TRUSTED_PROXIES),
  row(TLS),
  row(ACCESS_TOKENS),
  row(ACCESS_RULES),
  row(AUDIT_FILE),
  row(AUDIT_WRITES),
  row(HEARTBEAT_MS),
  row(ELECTION_TIMEOUT_MIN_MS),
  row(ELECTION_TIMEOUT_MAX_MS),
  row(KEY_BYTES_MAX),
  row(VALUE_BYTES_MAX),
  row(REQUEST_BYTES_MAX),
  row(PAGE_RECORDS_MAX),
  row(PAGE_BYTES_MAX),
  row(CONNECTIONS_MAX),
  row(IN_FLIGHT_PER_CONNECTION_MAX),
  row(WATCHES_PER_CONNECTION_MAX),
  row(CALLER_WEIGHTS),
  row(DISK_RESERVE_BYTES),
  row(MEMORY_BUDGET_BYTES),
  row(CLIENT_MEMORY_BYTES),
  row(HISTORY_KEPT_MS),
  row(HISTORY_KEPT_REVISIONS),
  row(HISTORY_KEPT_BYTES),
  row(SNAPSHOT_LOG_BYTES),
];

/**
 * Limits and defaults that both sides of a connection must agree on. Each comment gives the unit and the allowed range.
 * server/config/setting-definitions.ts validates a node's settings against the same ranges.
 */
const KIB = 1024;
const MIB = 1024 * KIB;

/** The client port that is used if an address has none, as in `quorate://host`. */
export const DEFAULT_CLIENT_PORT = 7400;

/** The highest value of the settings `maxValueBytes` and `maxRequestBytes`. */
export const REQUEST_BYTES_HARD_LIMIT = 16 * MIB;

export const DEFAULT_LIMITS = {
  /** Maximum size of a key, in bytes; 16 to 32 KiB. Every node keeps all keys in its heap, and hashes one for each use. */
  maxKeyBytes: 32 * KIB,
  /** Maximum size of a value, in bytes; 1 to 16 MiB. A large value delays all later entries in the log. */
  maxValueBytes: 1.5 * MIB,
  /** Maximum size of a request, in bytes; 1 KiB to 16 MiB. As in etcd, only this limits values by default. */
  maxRequestBytes: 1.5 * MIB,
  /**
   * Maximum length of each list of a transaction; 128 to 10,000. As in etcd, a nested transaction gets what the longest
   * list of its parent leaves.
   */
  maxTxnOps: 128,
  /** Maximum number of open calls on one gRPC connection. As in etcd, only memory limits them by default. */
  maxConcurrentStreams: 2 ** 32 - 1,
  /** Maximum number of records in a page of a scan; 1 to 10,000. A page is served in one turn of the event loop. */
  maxPageRecords: 1_000,
  /** Maximum size of a page of a scan, in bytes; 1 KiB to 16 MiB. A page always has at least one record. */
  maxPageBytes: 1 * MIB,
  /** Maximum number of client connections to one node; 1 to 100,000. The OS limit for open files also applies. */
  maxConnections: 10_000,
  /**
   * Maximum number of requests in flight on one connection; 1 to 65,536. The limit keeps one client from occupying the
   * whole node. Concurrent requests share a disk sync, so a lower limit would reduce a busy client's throughput.
   */
  maxInFlightPerConnection: 1_024,
  /**
   * Maximum number of watches on one connection; 1 to 1,000,000. etcd's clients have all their watches on one
   * connection. `clientMemoryBytes` limits them too.
   */
  maxWatchesPerConnection: 65_536,
  /**
   * Memory that a node may use for clients, in bytes; 1 MiB to 1 TiB. It covers responses that clients have not read
   * yet, requests, open etcd calls, and watches. This default is for a machine with 4 GiB or more.
   */
  clientMemoryBytes: 768 * MIB,
} as const;

/**
 * Upper limit for the number of keys in one read, and for the setting `maxPageRecords`. A node does not fully decode a
 * longer list of keys.
 */
export const MAX_KEYS_PER_READ = 10_000;

/** How much history a node keeps. A change is compacted once it exceeds any of the limits. */
export const DEFAULT_HISTORY = {
  /** No limit by age, as in etcd: its clients resume a quiet watch from its last event, however old that is. */
  retentionMs: Infinity,
  /** How many revisions of history are kept; 1 to 1,000,000,000. */
  retainedRevisions: 1_000_000,
  /** How many bytes of keys and replaced values the history holds; 1 MiB to 1 TiB. A small disk or memory lowers this. */
  retainedBytes: KIB * KIB * KIB,
} as const;

/** Bytes allowed in a frame for its overhead: the MessagePack tuples, headers and ids around the operations. */
const FRAME_OVERHEAD_BYTES = 512 * KIB;

/** Returns the size limit of a client's frame, in bytes: the maximum request size plus overhead; 2 MiB by default. */
export function maxClientFrameBytes(maxRequestBytes: number): number {
  return maxRequestBytes + FRAME_OVERHEAD_BYTES;
}

/**
 * Maximum total number of list elements in a client's MessagePack frame. Decoding an element costs about 0.2 µs and 50
 * bytes. Without this limit, 2 MiB of empty lists would block a node for half a second; with it, the worst case is
 * 30 ms. For comparison, a typical request has about ten elements, and the longest accepted key list has 10,000.
 */
export const MAX_CLIENT_FRAME_ELEMENTS = 131_072;

/**
 * Returns the size limit of a frame between nodes, in bytes; 4 MiB by default. A frame must fit a log entry that
 * contains the largest request, plus the other messages that are sent in the same event-loop turn.
 */
export function maxPeerFrameBytes(maxRequestBytes: number): number {
  return 2 * maxRequestBytes + 2 * FRAME_OVERHEAD_BYTES;
}

/**
 * Maximum size of a frame that the SDK accepts from a node, in bytes. It must fit a full page of a scan, and also all
 * the responses that a node sends to one client in one event-loop turn.
 */
export const MAX_SERVER_FRAME_BYTES: number = 64 * MIB;

/** Default timeout of a client call, in milliseconds, including all retries. A call's `timeoutMs` overrides it. */
export const DEFAULT_TIMEOUT_MS = 5_000;
/** How long a command waits for one node's status. A running node responds immediately, and a hung one must not delay it. */
export const STATUS_TIMEOUT_MS: number = 2_000;

/** The file names in a TLS certificate directory. They follow cert-manager in Kubernetes. */
export const TLS_FILES = {
  ca: 'ca.crt',
  /** Optional, and only for nodes: further CAs that are trusted for clients, but not for peers. */
  clientCa: 'client-ca.crt',
  cert: 'tls.crt',
  key: 'tls.key',
} as const;

/** The size of the encoded rules that `quorate init` takes: some 500 users. Every node keeps them in its identity file. */
export const MAX_INITIAL_RULES_BYTES: number = 256 * 1024;

/**
 * The organizational unit (OU) in the subject of the node certificates of `quorate certs`. It tells them from client
 * certificates that also allow `server auth`, where the name alone cannot: an empty node does not know the members.
 */
export const NODE_CERTIFICATE_UNIT = 'Quorate node';

/**
 * How long every node must have run before `quorate init` bootstraps a cluster. The members of an existing cluster greet a
 * missing node about once a second, so a node that has lost its data has heard of them by then.
 */
export const INIT_MIN_UPTIME_MS = 3_000;

export { MAX_TTL_MS } from '../ops/expiry.ts';
export { MAX_LEASES_HARD_LIMIT } from '../ops/leases.ts';

/** The low disk space condition is raised below the reserve, and clears when this multiple of the reserve is free. */
export const LOW_SPACE_CLEAR_FACTOR: number = 5 / 4;

/** A certificate or token counts as expiring soon from this long before its end. */
export const EXPIRY_WARNING_MS = 30 * 24 * 3_600_000;

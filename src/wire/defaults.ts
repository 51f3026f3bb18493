/**
 * Limits and defaults that both sides of a connection must agree on. Each comment gives the unit and the
 * allowed range. server/config/setting-definitions.ts validates a node's settings against the same ranges.
 */
export const KIB = 1024;
export const MIB = 1024 * KIB;

/** The client port that is used if an address has none, as in `quorate://host`. */
export const DEFAULT_CLIENT_PORT = 7400;

/** The highest value of the settings `maxValueBytes` and `maxRequestBytes`. */
export const REQUEST_BYTES_HARD_LIMIT = 16 * MIB;

/**
 * Upper limit for the number of keys in one read, and for the setting `maxPageRecords`. A node does not fully
 * decode a longer list of keys.
 */
export const MAX_KEYS_PER_READ = 10_000;

/**
 * Bytes allowed in a frame for its overhead: the MessagePack tuples, headers and ids around the operations.
 */
const FRAME_OVERHEAD_BYTES = 512 * KIB;

/**
 * Returns the size limit of a client's frame, in bytes: the maximum request size plus overhead; 2 MiB by
 * default.
 */
export function maxClientFrameBytes(maxRequestBytes: number): number {
  return maxRequestBytes + FRAME_OVERHEAD_BYTES;
}

/**
 * Maximum total number of list elements in a client's MessagePack frame. Decoding an element costs about 0.2
 * µs and 50 bytes. Without this limit, 2 MiB of empty lists would block a node for half a second; with it,
 * the worst case is 30 ms. For comparison, a typical request has about ten elements, and the longest accepted
 * key list has 10,000.
 */
export const MAX_CLIENT_FRAME_ELEMENTS = 131_072;

/**
 * Returns the size limit of a frame between nodes, in bytes; 4 MiB by default. A frame must fit a log entry
 * that contains the largest request, plus the other messages that are sent in the same event-loop turn.
 */
export function maxPeerFrameBytes(maxRequestBytes: number): number {
  return 2 * maxRequestBytes + 2 * FRAME_OVERHEAD_BYTES;
}

/**
 * Maximum size of a frame that the SDK accepts from a node, in bytes. It must fit a full page of a scan, and
 * also all the responses that a node sends to one client in one event-loop turn.
 */
export const MAX_SERVER_FRAME_BYTES: number = 64 * MIB;

/** The default of the client's `timeoutMs` and of other request timeouts, in milliseconds. */
export const DEFAULT_TIMEOUT_MS = 5_000;
/**
 * How long a command waits for one node's status. A running node responds immediately, and a hung one must
 * not delay it.
 */
export const STATUS_TIMEOUT_MS: number = 2_000;

/** The file names in a TLS certificate directory. They follow cert-manager in Kubernetes. */
export const TLS_FILES = {
  ca: 'ca.crt',
  /** Optional, and only for nodes: further CAs that are trusted for clients, but not for peers. */
  clientCa: 'client-ca.crt',
  cert: 'tls.crt',
  key: 'tls.key',
} as const;

/**
 * The organizational unit (OU) in the subject of the node certificates of `quorate certs`. It tells them from
 * client certificates that also allow `server auth`, where the name alone cannot: an empty node does not know
 * the members.
 */
export const NODE_CERTIFICATE_UNIT = 'Quorate node';

/**
 * How long every node must have run before `quorate init` bootstraps a cluster. The members of an existing
 * cluster greet a missing node about once a second, so a node that has lost its data has heard of them by
 * then.
 */
export const INIT_MIN_UPTIME_MS = 3_000;

export { MAX_TTL_MS } from '../ops/expiry.ts';
export { MAX_LEASES_HARD_LIMIT } from '../ops/leases.ts';

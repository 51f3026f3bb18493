/**
 * Limits and defaults of a node that the SDK does not use. They are separate from defaults.ts, because
 * bundlers cannot drop a computed constant from a module that the browser build uses.
 */
import { KIB, MIB } from './defaults.ts';

export const DEFAULT_LIMITS = {
  /**
   * Maximum size of a key, in bytes; 16 to 32 KiB. Every node keeps all keys in its heap, and hashes one for
   * each use.
   */
  maxKeyBytes: 32 * KIB,
  /** Maximum size of a value, in bytes; 1 to 16 MiB. A large value delays all later entries in the log. */
  maxValueBytes: 1.5 * MIB,
  /** Maximum size of a request, in bytes; 1 KiB to 16 MiB. As in etcd, only this limits values by default. */
  maxRequestBytes: 1.5 * MIB,
  /**
   * Maximum length of each list of a transaction; 128 to 10,000. As in etcd, a nested transaction gets what
   * the longest list of its parent leaves.
   */
  maxTxnOps: 128,
  /** Maximum number of open calls on one gRPC connection. As in etcd, only memory limits them by default. */
  maxConcurrentStreams: 2 ** 32 - 1,
  /**
   * Maximum number of records in a page of a scan; 1 to 10,000. A page is served in one turn of the event
   * loop.
   */
  maxPageRecords: 1_000,
  /** Maximum size of a page of a scan, in bytes; 1 KiB to 16 MiB. A page always has at least one record. */
  maxPageBytes: 1 * MIB,
  /**
   * Maximum number of client connections to one node; 1 to 100,000. The OS limit for open files also applies.
   */
  maxConnections: 10_000,
  /**
   * Maximum number of requests in flight on one connection; 1 to 65,536. The limit keeps one client from
   * occupying the whole node. Concurrent requests share a disk sync, so a lower limit would reduce a busy
   * client's throughput.
   */
  maxInFlightPerConnection: 1_024,
  /**
   * Maximum number of watches on one connection; 1 to 1,000,000. etcd's clients have all their watches on one
   * connection. `clientMemoryBytes` limits them too.
   */
  maxWatchesPerConnection: 65_536,
  /**
   * Memory that a node may use for clients, in bytes; 1 MiB to 1 TiB. It covers responses that clients have
   * not read yet, requests, open etcd calls, and watches. This default is for a machine with 4 GiB or more.
   */
  clientMemoryBytes: 768 * MIB,
} as const;

/** How much history a node keeps. A change is compacted once it exceeds any of the limits. */
export const DEFAULT_HISTORY = {
  /**
   * No limit by age, as in etcd: its clients resume a quiet watch from its last event, however old that is.
   */
  retentionMs: Infinity,
  /** How many revisions of history are kept; 1 to 1,000,000,000. */
  retainedRevisions: 1_000_000,
  /**
   * How many bytes of keys and replaced values the history holds; 1 MiB to 1 TiB. A small disk or memory
   * lowers this.
   */
  retainedBytes: KIB * KIB * KIB,
  /**
   * Applies unless a retention setting is given. History is in memory, in every snapshot and in every
   * restart, so a small store keeps little. Kubernetes needs ten minutes: every five, it compacts what is
   * five minutes old.
   */
  softLimit: { bytes: 32 * MIB, minAgeMs: 600_000 },
} as const;

/**
 * The size of the encoded rules that `quorate init` takes: some 500 users. Every node keeps them in its
 * identity file.
 */
export const MAX_INITIAL_RULES_BYTES: number = 256 * 1024;

/**
 * The low disk space condition is raised below the reserve, and clears when this multiple of the reserve is
 * free.
 */
export const LOW_SPACE_CLEAR_FACTOR: number = 5 / 4;

/** A certificate or token counts as expiring soon from this long before its end. */
export const EXPIRY_WARNING_MS = 30 * 24 * 3_600_000;

/**
 * The Node.js option that lifts V8's heap limit above that of a node, which is half of the memory. The image
 * and the systemd unit set it, because a process cannot change that limit once it runs.
 */
export const UNLIMITED_HEAP_FLAG = '--max-old-space-size=65536';

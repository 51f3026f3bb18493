import type { Operation } from './operation-and-query-types.ts';
import type { SenderIdentity } from './principal.ts';
import type { RulesName } from './rules.ts';

/**
 * Orders a write after earlier writes of its session (WRITE-5). Each is given by its distance: this write's
 * sequence number minus that of the earlier one.
 */
export interface RequestOrder {
  /** The write is executed only if all of these have been. Otherwise it fails with OUT_OF_ORDER. */
  readonly predecessors: readonly number[];
  /** Writes for which the client no longer waits. Those that have not been executed yet never will be. */
  readonly canceled: readonly number[];
}

/** A committed request from the log. */
export interface CommittedRequest extends SenderIdentity {
  /** The id of the request's session; 0n for a request without a session. */
  readonly session: bigint;
  /** The request's number within its session, from 1. Requests may arrive in any order. */
  readonly sequence: number;
  /**
   * The client acknowledges that it has received the responses to all requests of its session up to this
   * sequence number. Always less than `sequence`; 0 acknowledges nothing.
   */
  readonly acknowledgedThrough: number;
  readonly order?: RequestOrder | undefined;
  /**
   * The client's quota weight. A client with weight n gets n times the usual quota (`PrincipalWeights`).
   * @default 1
   */
  readonly weight?: number;
  readonly operation: Operation;
}

/** The content of a log entry. */
export interface CommittedBatch {
  readonly rules: RulesName;
  /** The leader's timestamp; 0 for an entry that is no command. */
  readonly clusterTimeMs: number;
  /** Present in a command from feature level 0.4 on. */
  readonly realTime?: RealTime | undefined;
  readonly requests: readonly CommittedRequest[];
}

/**
 * What the leader knew of real time when it stamped an entry (tables/deadline-clocks.ts).
 *
 * From feature level 0.4 on, every entry carries these 20 bytes. A separate entry after an outage could be
 * overtaken by a client's write, whose TTL would then be shortened by an outage that preceded it.
 */
export interface RealTime {
  /** A lower bound on how long cluster time has paused since the previous command; null if not measured. */
  readonly pausedMs: number | null;
  /** Null unless a majority of the voters has told the leader a plausible time. */
  readonly timeOfDay: TimeOfDayBounds | null;
}

/** What an entry has beside its cluster time and its requests, from feature level 0.4 on. */
export interface TimedRules {
  readonly rules: '0.4' | '0.5';
  readonly realTime: RealTime;
}

/** In milliseconds since 1970. They hold if a majority of the voters' clocks is correct. */
export interface TimeOfDayBounds {
  readonly earliestMs: number;
  readonly latestMs: number;
}

export interface PageLimits {
  readonly maxPageRecords: number;
  readonly maxPageBytes: number;
  /**
   * A scan ends its page once it has waited this long for values on disk. The result then depends on the
   * node, so transactions must not set it.
   * @default Infinity
   */
  readonly maxPageDiskWaitUs?: number;
}

export interface QueryContext {
  readonly limits: PageLimits;
  /** The cluster time from which remaining TTLs are measured. */
  readonly nowMs: number;
  readonly sender: SenderIdentity;
}

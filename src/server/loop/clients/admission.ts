/**
 * Admission control: decides which requests a node accepts. A node that accepted more than it can serve in
 * time would work on requests whose clients have already timed out. So the node rejects the excess
 * immediately, and serves the other requests at full speed.
 *
 * The limit of pending requests adapts to latency. If most requests of the last 100 ms used too much of their
 * timeout, the limit is lowered. If requests were rejected although the accepted ones were fast, the limit is
 * raised.
 *
 * The limit is divided among the principals by weight, and each principal's share equally among its
 * connections. A connection below its share may send requests even when the limit is reached. So only a
 * client that sends too much is rejected.
 */
import type { Millis } from '../../../base/clock.ts';
import type { Bytes } from '../../../kv/contract/operation-and-query-types.ts';
import { DEFAULT_TIMEOUT_MS } from '../../../wire/defaults.ts';
import { isRenewal, isRenewalOrSessionOpen, isSheddable } from '../../../wire/operations/write-priority.ts';
import type { RuntimeTuning } from '../../config/runtime-tuning.ts';
import type { ConnectionId } from '../../contract/loop-types.ts';
import type { ClientRequest, RequestOrigin, RequestTable } from '../requests/request-table.ts';

/**
 * The maximum size of a small request. Small requests may exceed the memory limit for requests
 * (`maxOpenRequestBytes`) by the fraction `SMALL_REQUEST_HEADROOM`, so that large requests cannot crowd them
 * out.
 */
const SMALL_BYTES = 4 * 1024;
const SMALL_REQUEST_HEADROOM = 1 / 4;
/**
 * Extra memory, as a fraction of `maxOpenRequestBytes`, that is reserved for requests that keep a lease or
 * session alive.
 */
const RENEWAL_HEADROOM = 1 / 16;
/**
 * The maximum total size of the pending lease and session renewals on one connection. Renewals have priority,
 * so without a limit one connection could delay all other requests. The limit is large enough to renew every
 * lease that can exist; only duplicate renewals can exceed it.
 */
const MAX_OPEN_RENEWAL_BYTES = 1024 * 1024;
/**
 * A renewal request up to this size skips the check against `MAX_OPEN_RENEWAL_BYTES`. The connection's limit
 * of requests in flight already bounds the total size of such small requests.
 */
const SMALL_RENEWAL_BYTES = 512;
/**
 * A request counts as late if it takes more than this fraction of its timeout. When most requests are late,
 * the node lowers its limit of open requests. The fraction is small because the timeout must also cover the
 * network delay, a retry, and the time to work off the requests that were already accepted.
 */
const LATE_TIMEOUT_FRACTION = 1 / 4;
/**
 * Requests with a shorter timeout than this are ignored when the limit of open requests is adapted to
 * latency. A write takes about this long even on an idle node, so such a request can be late without any
 * overload.
 */
const MIN_SAMPLED_TIMEOUT_MS = 20;
const WINDOW_MS = 100;
const DECREASE_FACTOR = 0.8;
const INCREASE_FACTOR = 1.1;
/**
 * Sets a hard limit for open requests: `HARD_LIMIT_FACTOR` times the initial adaptive limit
 * (`initialOpenLimit`). A connection that uses less than its fair share may exceed the adaptive limit, but
 * not this one. Otherwise many new principals, each within its share, could overload the node.
 */
const HARD_LIMIT_FACTOR = 2;

type AdaptiveLimitOptions = Pick<RuntimeTuning, 'minOpenLimit' | 'initialOpenLimit'>;
type AdmissionLimits = AdaptiveLimitOptions & Pick<RuntimeTuning, 'maxOpenRequestBytes'>;

export class AdmissionControl {
  readonly #requests: RequestTable;
  readonly #maxInFlight: number;
  readonly #maxOpenRequestBytes: number;
  readonly #hardLimit: number;
  readonly #limits: Readonly<Record<ClientRequest['kind'], AdaptiveLimit>>;
  #windowEndsAt: Millis = 0;

  /** `maxInFlight` is the maximum number of open requests on one connection. */
  constructor(requests: RequestTable, maxInFlight: number, limits: AdmissionLimits) {
    this.#maxOpenRequestBytes = limits.maxOpenRequestBytes;
    this.#requests = requests;
    this.#maxInFlight = maxInFlight;
    this.#hardLimit = HARD_LIMIT_FACTOR * limits.initialOpenLimit;
    this.#limits = { write: new AdaptiveLimit(limits), read: new AdaptiveLimit(limits) };
  }

  /**
   * Adapts the limits to the latencies of the last window, if that has ended. Called when requests arrive.
   */
  adapt(now: Millis): void {
    if (now < this.#windowEndsAt) return;
    this.#windowEndsAt = now + WINDOW_MS;
    this.#limits.write.endWindow();
    this.#limits.read.endWindow();
  }

  /** Returns why a write is rejected, or null if it is accepted. */
  checkWrite(sender: RequestOrigin, operation: Bytes): string | null {
    return (
      this.#checkCapacity(sender, operation.length, isRenewalOrSessionOpen(operation)) ??
      (isRenewal(operation) ? this.#checkRenewalBytes(sender.connection, operation) : null) ??
      (isSheddable(operation) ? this.#checkOverload('write', sender) : null)
    );
  }

  checkRead(sender: RequestOrigin, bytes: number): string | null {
    return this.#checkCapacity(sender, bytes) ?? this.#checkOverload('read', sender);
  }

  #checkCapacity(
    { connection, principal, isLocal = false }: RequestOrigin,
    bytes: number,
    forKeepAlive = false,
  ): string | null {
    const maxInFlight = (forKeepAlive ? 2 : 1) * this.#maxInFlight;
    // etcd's clients know no such limit. Their calls count against the memory for clients, which bounds them.
    if (!isLocal && this.#requests.inFlight(connection) >= maxInFlight) {
      return `this connection has reached its limit of ${maxInFlight} in-flight requests`;
    }
    const forSmall = forKeepAlive || bytes <= SMALL_BYTES ? SMALL_REQUEST_HEADROOM : 0;
    const max = this.#maxOpenRequestBytes * (1 + forSmall + (forKeepAlive ? RENEWAL_HEADROOM : 0));
    const exceeded = this.#requests.memory.exceededLimit(principal, bytes, max);
    if (exceeded === null) return null;
    if (exceeded === 'pool') return "in-flight requests have reached this node's memory limit";
    return `in-flight requests from ${principal} have reached the per-principal memory limit`;
  }

  #checkRenewalBytes(connection: ConnectionId, { length }: Bytes): string | null {
    if (length <= SMALL_RENEWAL_BYTES) return null;
    const bytes = this.#requests.openRenewalBytes(connection) + length;
    return bytes > MAX_OPEN_RENEWAL_BYTES ? 'this connection has too many pending renewals' : null;
  }

  #checkOverload(kind: ClientRequest['kind'], sender: RequestOrigin): string | null {
    const limit = this.#limits[kind];
    const open = this.#requests.countOf(kind);
    if (open < limit.max || (open < this.#hardLimit && this.#isWithinFairShare(sender, limit.max))) {
      return null;
    }
    limit.recordRejection();
    return `the node is overloaded: too many pending ${kind}s`;
  }

  #isWithinFairShare(sender: RequestOrigin, max: number): boolean {
    return this.#requests.inFlight(sender.connection) + 1 <= this.#requests.fairShare(sender, max);
  }

  /**
   * Uses a request's latency to adapt the limit of open requests. Call it when the request is completed. Also
   * call it when the request times out, unless the cluster has no leader.
   */
  recordLatency(request: ClientRequest): void {
    if (!isLatencySampled(request)) return;
    const { kind, receivedAt, deadline } = request;
    const timeoutMs = deadline - receivedAt;
    if (timeoutMs < MIN_SAMPLED_TIMEOUT_MS) return;
    const isLate = this.#requests.now - receivedAt > LATE_TIMEOUT_FRACTION * timeoutMs;
    this.#limits[kind].recordLatency(
      isLate,
      Math.min(timeoutMs, DEFAULT_TIMEOUT_MS),
      this.#requests.countOf(kind),
    );
  }
}

/**
 * Returns true if the request's latency is a measure of the node's load. Returns false for writes that have
 * priority and for reads that need no leader, because those requests bypass the queues.
 */
function isLatencySampled(request: ClientRequest): boolean {
  return request.kind === 'write' ? isSheddable(request.operation) : request.level === 'linearizable';
}

/** An adaptive limit for the number of open reads, or of open writes. */
class AdaptiveLimit {
  readonly #min: number;
  #limit: number;
  /**
   * `#totalWeight` is the sum of the timeouts (in milliseconds) of all requests that finished in the current
   * 100 ms window. `#lateWeight` is the same sum for the requests that were late. Requests are weighted by
   * their timeout so that a principal with short timeouts cannot lower the limit for all principals.
   */
  #totalWeight = 0;
  #lateWeight = 0;
  /** The lowest number of open requests in the current 100 ms window, sampled whenever a request finishes. */
  #open = Number.POSITIVE_INFINITY;
  #hasRejected = false;

  constructor({ minOpenLimit, initialOpenLimit }: AdaptiveLimitOptions) {
    this.#min = minOpenLimit;
    this.#limit = initialOpenLimit;
  }

  get max(): number {
    return this.#limit;
  }

  recordRejection(): void {
    this.#hasRejected = true;
  }

  recordLatency(isLate: boolean, weight: number, open: number): void {
    this.#totalWeight += weight;
    if (isLate) this.#lateWeight += weight;
    this.#open = Math.min(this.#open, open);
  }

  endWindow(): void {
    // Keep the limit if no request has finished in this window: there is either no load or no leader.
    if (this.#totalWeight === 0) return;
    if (2 * this.#lateWeight > this.#totalWeight) {
      this.#limit = Math.max(this.#min, Math.min(this.#open, this.#limit) * DECREASE_FACTOR);
    } else if (this.#hasRejected) {
      this.#limit *= INCREASE_FACTOR;
    }
    this.#totalWeight = 0;
    this.#lateWeight = 0;
    this.#open = Number.POSITIVE_INFINITY;
    this.#hasRejected = false;
  }
}

/**
 * Admission control: decides which requests a node accepts. A node that accepted more than it can answer in time would
 * work on requests whose clients have already timed out. So the node refuses the excess at once, and serves the other
 * requests at full speed.
 *
 * The limit of open (unanswered) requests adapts to latency. If most requests of the last 100 ms used too much of their
 * timeout, the limit is lowered. If requests were refused although the accepted ones were fast, the limit is raised.
 *
 * The limit is divided among the callers (client identities) by weight, and each caller's share equally among its
 * connections. A connection below its share may send requests even when the limit is reached. So only a client that
 * sends too much is refused.
 */
import type { Bytes } from '../../kv/contract/operation.ts';
import type { Millis } from '../../raft/contract/types.ts';
import { DEFAULT_TIMEOUT_MS } from '../../wire/defaults.ts';
import { isDeferrable, isRenewal, keepsAlive } from '../../wire/operations/write-priority.ts';
import type { CoreTuning } from '../contract/core-tuning.ts';
import type { ConnectionId } from '../contract/loop-io.ts';
import type { ClientRequest, RequestTable, Sender } from '../contract/requests.ts';

/**
 * The maximum size of a small request. Small requests may exceed the memory limit for requests (`heldBytesMax`) by the
 * fraction `HELD_FOR_SMALL`, so that large requests cannot crowd them out.
 */
const SMALL_BYTES = 4 * 1024;
const HELD_FOR_SMALL = 1 / 4;
/** Extra memory, as a fraction of `heldBytesMax`, that is reserved for requests that keep a lease or session alive. */
const HELD_FOR_RENEWALS = 1 / 16;
/**
 * The maximum total size of the unanswered lease and session renewals on one connection. Renewals have priority, so
 * without a limit one connection could delay all other requests. The limit is large enough to renew every lease that
 * can exist; only duplicate renewals can exceed it.
 */
const RENEWED_BYTES_MAX = 1024 * 1024;
/**
 * A renewal request up to this size skips the check against `RENEWED_BYTES_MAX`. The connection's limit of requests in
 * flight already bounds the total size of such small requests.
 */
const FEW_RENEWED_BYTES = 512;
/**
 * A request counts as late if it takes more than this fraction of its timeout. When most requests are late, the node
 * lowers its limit of open requests. The fraction is small because the timeout must also cover the network delay, a
 * retry, and the time to work off the requests that were already accepted.
 */
const PATIENCE_SHARE = 1 / 4;
/**
 * Requests with a shorter timeout than this are ignored when the limit of open requests is adapted to latency. A write
 * takes about this long even on an idle node, so such a request can be late without any overload.
 */
const PATIENCE_MS_MIN = 20;
const WINDOW_MS = 100;
const FEWER = 0.8;
const MORE = 1.1;
/**
 * Sets a hard limit for open requests: `CROWD` times the initial adaptive limit (`openAtFirst`). A connection that uses
 * less than its fair share may exceed the adaptive limit, but not this one. Otherwise many new callers, each within its
 * share, could overload the node.
 */
const CROWD = 2;

type OpenLimits = Pick<CoreTuning, 'openMin' | 'openAtFirst'>;
type AdmissionLimits = OpenLimits & Pick<CoreTuning, 'heldBytesMax'>;

export class Admission {
  readonly #requests: RequestTable;
  readonly #inFlightMax: number;
  readonly #heldBytesMax: number;
  readonly #crowdMax: number;
  readonly #limits: Readonly<Record<ClientRequest['kind'], OpenLimit>>;

  /** `inFlightMax` is the maximum number of open requests on one connection. */
  constructor(requests: RequestTable, inFlightMax: number, limits: AdmissionLimits) {
    this.#heldBytesMax = limits.heldBytesMax;
    this.#requests = requests;
    this.#inFlightMax = inFlightMax;
    this.#crowdMax = CROWD * limits.openAtFirst;
    this.#limits = { write: new OpenLimit(limits), read: new OpenLimit(limits) };
  }

  turn(now: Millis): void {
    this.#limits.write.turn(now);
    this.#limits.read.turn(now);
  }

  /** Returns why a write is refused, or null if it is accepted. */
  refusalOfWrite(sender: Sender, operation: Bytes): string | null {
    return (
      this.#crowded(sender, operation.length, keepsAlive(operation)) ??
      (isRenewal(operation) ? this.#renewsAgain(sender.connection, operation) : null) ??
      (isDeferrable(operation) ? this.#overloaded('write', sender) : null)
    );
  }

  refusalOfRead(sender: Sender, bytes: number): string | null {
    return this.#crowded(sender, bytes) ?? this.#overloaded('read', sender);
  }

  #crowded({ connection, caller }: Sender, bytes: number, hasOwnPlaces = false): string | null {
    const inFlightMax = (hasOwnPlaces ? 2 : 1) * this.#inFlightMax;
    if (this.#requests.inFlight(connection) >= inFlightMax) {
      return `this connection has ${inFlightMax} requests in flight, the most it may have`;
    }
    const forSmall = hasOwnPlaces || bytes <= SMALL_BYTES ? HELD_FOR_SMALL : 0;
    const most = this.#heldBytesMax * (1 + forSmall + (hasOwnPlaces ? HELD_FOR_RENEWALS : 0));
    const exceeded = this.#requests.memory.exceeded(caller, bytes, most);
    if (exceeded === null) return null;
    if (exceeded === 'pool')
      return 'the open requests of all clients fill the memory that this node has for them';
    return `the open requests of ${caller} fill the memory that this node has for one caller`;
  }

  #renewsAgain(connection: ConnectionId, { length }: Bytes): string | null {
    if (length <= FEW_RENEWED_BYTES) return null;
    const bytes = this.#requests.renewedBytes(connection) + length;
    return bytes > RENEWED_BYTES_MAX
      ? 'this connection has more open renewals than there can be leases and sessions'
      : null;
  }

  #overloaded(kind: ClientRequest['kind'], sender: Sender): string | null {
    const limit = this.#limits[kind];
    const open = this.#requests.countOf(kind);
    if (open < limit.most || (open < this.#crowdMax && this.#isModest(sender, limit.most))) return null;
    limit.refused();
    return `the node has more open ${kind}s than it can answer in time`;
  }

  #isModest(sender: Sender, most: number): boolean {
    return this.#requests.inFlight(sender.connection) + 1 <= this.#requests.fairShare(sender, most);
  }

  /**
   * Uses a request's latency to adapt the limit of open requests. Call it when the request is answered. Also call it
   * when the request times out, unless the cluster has no leader.
   */
  ended(request: ClientRequest): void {
    if (!isQueued(request)) return;
    const { kind, takenAt, deadline } = request;
    const patienceMs = deadline - takenAt;
    if (patienceMs < PATIENCE_MS_MIN) return;
    const isLate = this.#requests.now - takenAt > PATIENCE_SHARE * patienceMs;
    this.#limits[kind].ended(isLate, Math.min(patienceMs, DEFAULT_TIMEOUT_MS), this.#requests.countOf(kind));
  }
}

/**
 * Returns true if the request's latency is a measure of the node's load. Returns false for writes that have priority
 * and for reads that need no leader, because those requests bypass the queues.
 */
function isQueued(request: ClientRequest): boolean {
  return request.kind === 'write' ? isDeferrable(request.operation) : request.level === 'linearizable';
}

/** An adaptive limit for the number of open reads, or of open writes. */
class OpenLimit {
  readonly #least: number;
  #most: number;
  #windowEndsAt: Millis = 0;
  /**
   * `#ended` is the sum of the timeouts (in milliseconds) of all requests that finished in the current 100 ms window.
   * `#late` is the same sum for the requests that were late. Requests are weighted by their timeout so that a caller
   * with short timeouts cannot lower the limit for all callers.
   */
  #ended = 0;
  #late = 0;
  /** The lowest number of open requests in the current 100 ms window, sampled whenever a request finishes. */
  #open = Number.POSITIVE_INFINITY;
  #hasRefused = false;

  constructor({ openMin, openAtFirst }: OpenLimits) {
    this.#least = openMin;
    this.#most = openAtFirst;
  }

  get most(): number {
    return this.#most;
  }

  refused(): void {
    this.#hasRefused = true;
  }

  ended(isLate: boolean, weight: number, open: number): void {
    this.#ended += weight;
    if (isLate) this.#late += weight;
    this.#open = Math.min(this.#open, open);
  }

  turn(now: Millis): void {
    if (now < this.#windowEndsAt) return;
    this.#windowEndsAt = now + WINDOW_MS;
    // Keep the limit if no request has finished in this window: there is either no load or no leader.
    if (this.#ended === 0) return;
    if (2 * this.#late > this.#ended) {
      this.#most = Math.max(this.#least, Math.min(this.#open, this.#most) * FEWER);
    } else if (this.#hasRefused) {
      this.#most *= MORE;
    }
    this.#ended = 0;
    this.#late = 0;
    this.#open = Number.POSITIVE_INFINITY;
    this.#hasRefused = false;
  }
}

/**
 * Sends linearizable reads to a nearby follower while that is clearly faster than asking the leader.
 *
 * Pings cannot show this. A follower needs one round trip to the leader if the two are a quorum, and otherwise
 * two, and it responds only after its own sync. So a client that reads, and is far from the leader, races an
 * empty read (a probe) at the leader and at the nearest nodes, once per `FOLLOWER_PROBE_INTERVAL_MS`:
 *
 *   probe in ms: leader   follower     reads go to
 *                41       21           the follower, and also to the leader if they take 41 ms
 *                41       40           the leader
 *
 * If the follower is late with a read or rejects it, reads stay with the leader for a whole interval.
 */
import type { Millis } from '../../base/clock.ts';
import { isWrite, needsLeader, type RequestPayload } from './rules/request-payload.ts';
import {
  FOLLOWER_PROBE_INTERVAL_MS,
  MAX_FOLLOWER_READS,
  MEASURING_PING_INTERVAL_MS,
  MIN_RESEND_DELAY_MS,
} from './rules/timeouts-and-limits.ts';
import type { NodeConnection } from './state/node-connection.ts';
import type { PendingRequests } from './state/pending-requests.ts';
import { nearestConnections, nearLimitMs, RoundTripEstimator } from './state/proximity.ts';
import type { PendingRequest } from './state/request.ts';
import { REVISION_READ } from './state/rollback-detector.ts';
import type { UsableConnections } from './state/routing.ts';

/** A copy, because a probe is recognized by the identity of its payload. */
export const PROBE: RequestPayload = { ...REVISION_READ };

type SendProbe = (link: NodeConnection, now: Millis) => void;

export class FollowerReads {
  readonly #open: PendingRequests;
  readonly #sendProbe: SendProbe;
  /** The leader to which all other fields refer. */
  #leader: NodeConnection | null = null;
  #leaderLatency = new RoundTripEstimator(Infinity);
  #follower: NodeConnection | null = null;
  #nextProbeAt: Millis = 0;
  /** When the probes were sent, and which follower responded first. Null once their result is void. */
  #race: { readonly sentAt: Millis; first?: readonly [follower: NodeConnection, tookMs: Millis] } | null =
    null;

  constructor(open: PendingRequests, sendProbe: SendProbe) {
    this.#open = open;
    this.#sendProbe = sendProbe;
  }

  /** How long a read usually takes at the leader. A follower that takes as long is late. */
  get leaderMs(): Millis {
    return this.#leaderLatency.atMostMs;
  }

  /** Returns the follower for this request, or null if the usual routing applies. Sends the probes if due. */
  choose(request: PendingRequest, { links, leader }: UsableConnections, now: Millis): NodeConnection | null {
    if (leader === null || request.attempts > 0 || isWrite(request) || !needsLeader(request.payload)) {
      return null;
    }
    if (leader !== this.#leader) {
      this.#leader = leader;
      this.#leaderLatency = new RoundTripEstimator(Infinity);
      this.#useLeaderUntil(now);
    }
    if (now >= this.#nextProbeAt) this.#probe(leader, nearestConnections(links), request, now);
    const follower = this.#follower;
    const isSuitable =
      follower !== null &&
      links.includes(follower) &&
      follower.inFlight < MAX_FOLLOWER_READS &&
      follower.canAccept(request) &&
      // Leave time to wait for the follower and then for the leader, with a margin.
      request.deadline - now > 3 * this.leaderMs;
    return isSuitable ? follower : null;
  }

  #probe(leader: NodeConnection, near: readonly NodeConnection[], read: PendingRequest, now: Millis): void {
    if (near.includes(leader)) return this.#useLeaderUntil(now + MEASURING_PING_INTERVAL_MS);
    this.#nextProbeAt = now + FOLLOWER_PROBE_INTERVAL_MS;
    this.#race = { sentAt: now };
    for (const link of [leader, ...near]) if (link.canAccept(read)) this.#sendProbe(link, now);
  }

  /** Records the response to a probe. The leader's response decides the race. */
  onProbeResponse(link: NodeConnection, now: Millis): void {
    const race = this.#race;
    if (race === null) return;
    if (link !== this.#leader) {
      race.first ??= [link, now - race.sentAt];
      return;
    }
    const isFirstRace = this.leaderMs === Infinity;
    this.#leaderLatency.add(now - race.sentAt);
    const [follower, tookMs] = race.first ?? [null, 0];
    this.#follower = nearLimitMs(tookMs) < this.leaderMs ? follower : null;
    // A follower's first read runs code that is not compiled yet, so one that has won narrowly races again.
    if (isFirstRace && follower !== this.#follower) this.#nextProbeAt = now;
  }

  /**
   * Handles a request that is due to be resent. While a large response is arriving, the follower is not at
   * fault, and the leader would have to send as much. The read then waits as long as at any other node.
   */
  onLate(request: PendingRequest, now: Millis): void {
    const { isFollowerRead, phase } = request;
    const mayWait =
      isFollowerRead &&
      phase.at === 'inFlight' &&
      phase.link.isArriving &&
      now - phase.sentAt < MIN_RESEND_DELAY_MS;
    if (mayWait) this.#open.setTimer(request, now + this.leaderMs);
    else this.onFailure(request, now);
  }

  /**
   * Handles a request that is late or was rejected. If it is a follower read, leaves that follower, and
   * schedules all its reads to be resent at once.
   */
  onFailure({ isFollowerRead, phase }: PendingRequest, now: Millis): void {
    if (!isFollowerRead || phase.at !== 'inFlight' || phase.link !== this.#follower) return;
    this.#useLeaderUntil(now + FOLLOWER_PROBE_INTERVAL_MS);
    for (const read of this.#open.allInFlight(phase.link)) {
      if (read.isFollowerRead) this.#open.setTimer(read, now);
    }
  }

  #useLeaderUntil(nextProbeAt: Millis): void {
    this.#follower = null;
    this.#race = null;
    this.#nextProbeAt = nextProbeAt;
  }
}

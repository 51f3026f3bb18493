/**
 * Bounds the time of day by the clocks of a majority of the voters, so that wrong clocks on a minority can widen
 * the bounds but not falsify them. Every node asks its peers when they connect, and then periodically. So a new
 * leader has the readings of those that voted for it, and waits for nothing.
 */
import type { Clock, Millis } from '../../base/clock.ts';
import type { TimeOfDayBounds } from '../../kv/contract/request.ts';
import { isPlausibleTimeOfDay } from '../../kv/index.ts';
import type { Membership } from '../../raft/contract/membership.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import { highestQuorumValue } from '../../raft/members/quorum.ts';
import type { PeerMessage, PeerMessageOf } from '../../wire/messages/peer-protocol.ts';

/** A smaller change of the time of day can come from an ordinary adjustment, or from the latency between nodes. */
export const MIN_CLOCK_JUMP_MS = 1_000;

interface VoterClocksParts {
  readonly self: MemberId;
  readonly clock: Pick<Clock, 'now'>;
  /** Returns this node's time of day, rounded down to milliseconds. */
  readonly wallNow: () => Millis;
  readonly hasLeader: () => boolean;
  readonly send: (peer: MemberId, message: PeerMessage) => void;
}

/** Bounds for a time of day minus this node's monotonic time. */
interface Reading {
  readonly minOffsetMs: Millis;
  readonly maxOffsetMs: Millis;
  /** The offset of this node's own time of day when it asked. */
  readonly ownOffsetMs: Millis;
}

interface ClockRequest {
  readonly sentAt: Millis;
  readonly ownOffsetMs: Millis;
}

export class VoterClocks {
  readonly #parts: VoterClocksParts;
  /** The last request to each connected peer. */
  readonly #requests = new Map<MemberId, ClockRequest>();
  /** A reading outlasts its connection for seconds, so that the last entries before a quorum loss have bounds. */
  readonly #readings = new Map<MemberId, Reading>();
  #lostAtLastPoll: readonly MemberId[] = [];
  /** The offset of this node's time of day when `readOwnClock` last found a leader. */
  #offsetWithLeaderMs: Millis = Infinity;

  constructor(parts: VoterClocksParts) {
    this.#parts = parts;
  }

  /** Call it only for a peer that supports feature level 0.4. */
  linkUp(peer: MemberId): void {
    this.#ask(peer);
  }

  linkDown(peer: MemberId): void {
    this.#requests.delete(peer);
  }

  /** Asks all connected peers again, and forgets those that were already disconnected at the last call. */
  poll(): void {
    this.readOwnClock();
    for (const peer of this.#requests.keys()) this.#ask(peer);
    const lost = [...this.#readings.keys()].filter((peer) => !this.#requests.has(peer));
    for (const peer of lost) if (this.#lostAtLastPoll.includes(peer)) this.#readings.delete(peer);
    this.#lostAtLastPoll = lost;
  }

  /** Call it when the leader changes. Each poll does so too. */
  readOwnClock(): void {
    if (this.#parts.hasLeader()) this.#offsetWithLeaderMs = this.#ownOffsetMs;
  }

  #ask(peer: MemberId): void {
    const sentAt = Math.floor(this.#parts.clock.now());
    this.#requests.set(peer, { sentAt, ownOffsetMs: this.#ownOffsetMs });
    this.#parts.send(peer, { type: 'clockRequest', sentAt });
  }

  get #ownOffsetMs(): Millis {
    return this.#parts.wallNow() - this.#parts.clock.now();
  }

  /**
   * Returns the time of day, but without a forward jump that no leader can have written to the log. The next leader
   * may have started since, and would take that jump for a part of the outage.
   */
  #reportedTimeOfDayMs(): Millis {
    const { wallNow, hasLeader } = this.#parts;
    const jumpMs = hasLeader() ? 0 : this.#ownOffsetMs - this.#offsetWithLeaderMs;
    return Math.max(0, wallNow() - (jumpMs < MIN_CLOCK_JUMP_MS ? 0 : Math.ceil(jumpMs)));
  }

  receive(peer: MemberId, message: PeerMessageOf<'clockRequest' | 'clockResponse'>): void {
    const { clock, send } = this.#parts;
    if (message.type === 'clockRequest') {
      return send(peer, {
        type: 'clockResponse',
        sentAt: message.sentAt,
        timeOfDayMs: this.#reportedTimeOfDayMs(),
      });
    }
    const request = this.#requests.get(peer);
    if (request?.sentAt !== message.sentAt) return;
    this.#readings.set(peer, {
      minOffsetMs: message.timeOfDayMs - clock.now(),
      maxOffsetMs: message.timeOfDayMs + 1 - request.sentAt,
      ownOffsetMs: request.ownOffsetMs,
    });
  }

  /** Returns the bounds at the monotonic time `now`; null unless a majority has a plausible time. */
  boundsAt(now: Millis, membership: Membership): TimeOfDayBounds | null {
    const { self } = this.#parts;
    const ownOffsetMs = this.#ownOffsetMs;
    const own = { minOffsetMs: ownOffsetMs, maxOffsetMs: ownOffsetMs + 1, ownOffsetMs };
    const readingOf = (id: MemberId): Reading | undefined => {
      const reading = id === self ? own : this.#readings.get(id);
      return reading !== undefined && isPlausibleTimeOfDay(now + reading.minOffsetMs) ? reading : undefined;
    };
    const minOffsetMs = highestQuorumValue(membership, (id) => {
      const reading = readingOf(id);
      if (reading === undefined) return -Infinity;
      // If the monotonic clock has run ahead of this node's time of day, the reading has run ahead with it.
      return reading.minOffsetMs + Math.min(0, ownOffsetMs - reading.ownOffsetMs);
    });
    if (!Number.isFinite(minOffsetMs)) return null;
    const maxOffsetMs = -highestQuorumValue(membership, (id) => {
      const reading = readingOf(id);
      if (reading === undefined) return -Infinity;
      // The monotonic clock stops while a host sleeps, which shows as a jump of its own time of day.
      return -(reading.maxOffsetMs + Math.max(0, ownOffsetMs - reading.ownOffsetMs));
    });
    return { earliestMs: Math.floor(now + minOffsetMs), latestMs: Math.ceil(now + maxOffsetMs) };
  }
}

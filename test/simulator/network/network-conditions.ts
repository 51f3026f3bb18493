/**
 * The current network faults, for each directed pair of hosts. The fault schedule may change them at any
 * time, and `network.ts` applies them. The faults are:
 *
 * - Blocked link: nothing arrives. Frames wait, as TCP would retransmit them, and arrive when the link is
 *   unblocked.
 * - Clogged link: everything arrives, but not before a given time.
 * - Late link: the latency grows steadily up to a limit, as when a queue fills. The gaps between frames stay
 *   short, so connections do not time out.
 * - Narrow link: the bandwidth is limited, in bytes per millisecond. Each frame waits for the frames before
 *   it.
 * - Distance: the link joins two zones, and adds a fixed latency for the whole run.
 * - Delay: each frame has a random latency within a range, usually near the minimum.
 * - Packet loss: TCP must retransmit a percentage of frames, which delays them and all later frames.
 * - Lossy host: the same for all links of one host, where retransmissions can be lost too.
 * - Lost responses: a percentage of frames from nodes to clients are dropped while the connection stays open.
 * - Late copies: a percentage of client writes arrive a second time, after they were answered.
 * - Message faults: Raft messages are dropped, duplicated, delayed or replayed although their frame arrives.
 */

import type { RandomSource, RandomStream } from '../../../src/base/seeded-random.ts';
import type { PeerMessage } from '../../../src/wire/messages/peer-protocol.ts';

export type HostName = string;

export interface DirectedLink {
  readonly from: HostName;
  readonly to: HostName;
}

export interface DelayedLink extends DirectedLink {
  readonly lateMs: number;
  /**
   * When the fault began. The link's extra latency grows by 1 ms per millisecond from this time, up to
   * `lateMs`.
   */
  readonly sinceMs: number;
}

export interface ThrottledLink extends DirectedLink {
  readonly bytesPerMs: number;
}

export interface LinkQuality {
  readonly minDelayMs: number;
  readonly delaySpreadMs: number;
  readonly lossPercent: number;
  readonly messages: MessageFaults;
}

export interface DuplicateRate {
  readonly percent: number;
  readonly lateMs: number;
}

/** The probability of each fault, in percent. A fault affects all Raft messages of a frame together. */
export interface MessageFaults {
  readonly dropped: number;
  readonly doubled: number;
  /** The percentage of messages that are delayed by up to 100 ms, so that later messages overtake them. */
  readonly delayed: number;
  /**
   * The percentage of messages that are delivered again up to 10 s later, even after a restart of either
   * side.
   */
  readonly replayed: number;
}

export const HEALTHY_LINKS: LinkQuality = {
  minDelayMs: 0.3,
  delaySpreadMs: 0.5,
  lossPercent: 0,
  messages: { dropped: 0, doubled: 0, delayed: 0, replayed: 0 },
};

/** The shortest retransmission timeout of Linux. */
const RETRANSMIT_MS = 200;

export class NetworkConditions {
  readonly #random: RandomSource;
  readonly #streams = new Map<HostName, Map<HostName, RandomStream>>();
  #blocked: ReadonlySet<string> = new Set();
  readonly #clogged = new Map<string, number>();
  #late: ReadonlyMap<string, DelayedLink> = new Map();
  #distancesMs: ReadonlyMap<string, number> = new Map();
  #narrow: ReadonlyMap<string, number> = new Map();
  readonly #watchers: (() => void)[] = [];
  #linkQuality: LinkQuality = HEALTHY_LINKS;
  /** The percentage of packets that are lost on the way to or from each host. Must be below 100. */
  readonly lossPercentByHost = new Map<HostName, number>();
  responsesLostPercent = 0;
  lateCopies: DuplicateRate | null = null;
  /** Selects peer messages that are dropped although their frame arrives. Only scripted runs set it. */
  isPeerMessageLost: ((to: HostName, message: PeerMessage) => boolean) | null = null;

  constructor(random: RandomSource) {
    this.#random = random;
  }

  get linkQuality(): LinkQuality {
    return this.#linkQuality;
  }

  set linkQuality(linkQuality: LinkQuality) {
    this.#linkQuality = linkQuality;
  }

  isBlocked(from: HostName, to: HostName): boolean {
    return this.#blocked.size > 0 && this.#blocked.has(linkKey(from, to));
  }

  /** Blocks exactly these links, and unblocks all others. */
  setBlocked(pairs: readonly DirectedLink[]): void {
    const before = this.#blocked;
    this.#blocked = new Set(pairs.map(({ from, to }) => linkKey(from, to)));
    if ([...before].every((each) => this.#blocked.has(each))) return;
    for (const watcher of this.#watchers) watcher();
  }

  stallLinkUntil(from: HostName, to: HostName, untilMs: number): void {
    this.#clogged.set(linkKey(from, to), untilMs);
  }

  clearLinkStalls(): void {
    this.#clogged.clear();
  }

  /** Replaces the list of links with extra latency. If a link is listed twice, its last entry counts. */
  setDelayed(pairs: readonly DelayedLink[]): void {
    this.#late = new Map(pairs.map((late) => [linkKey(late.from, late.to), late]));
  }

  /** Gives exactly these links a latency to which all faults add. */
  setDistance(pairs: readonly DirectedLink[], delayMs: number): void {
    this.#distancesMs = new Map(pairs.map(({ from, to }) => [linkKey(from, to), delayMs]));
  }

  /** Replaces the list of links with limited bandwidth. */
  setThrottled(pairs: readonly ThrottledLink[]): void {
    this.#narrow = new Map(pairs.map(({ from, to, bytesPerMs }) => [linkKey(from, to), bytesPerMs]));
  }

  /** Returns the time to transmit `bytes` bytes at the link's bandwidth limit; 0 if the link has no limit. */
  transferMs(from: HostName, to: HostName, bytes: number): number {
    return this.#narrow.size === 0
      ? 0
      : bytes / (this.#narrow.get(linkKey(from, to)) ?? Number.POSITIVE_INFINITY);
  }

  /** Registers a callback that is called whenever a blocked link is unblocked. */
  onLinkUnblocked(watcher: () => void): void {
    this.#watchers.push(watcher);
  }

  /** Draws the latency, in milliseconds, of a frame that is sent now from one host to the other. */
  randomLatencyMs(from: HostName, to: HostName, nowMs: number): number {
    const { minDelayMs, delaySpreadMs, lossPercent } = this.#linkQuality;
    const draws = this.randomStreamOfLink(from, to);
    // Take the minimum of three random numbers, so that most frames are fast and only a few are slow.
    const share = Math.min(draws.below(1_000), draws.below(1_000), draws.below(1_000)) / 1_000;
    const lost = lossPercent > 0 && draws.chance(lossPercent) ? RETRANSMIT_MS : 0;
    return (
      minDelayMs +
      delaySpreadMs * share +
      lost +
      this.#hostLossDelayMs(from, to, draws) +
      (this.#distancesMs.size === 0 ? 0 : (this.#distancesMs.get(linkKey(from, to)) ?? 0)) +
      this.#extraLatencyMs(from, to, nowMs) +
      this.#remainingStallMs(from, to, nowMs)
    );
  }

  /** Returns the random stream that decides the delays and faults on the link from one host to the other. */
  randomStreamOfLink(from: HostName, to: HostName): RandomStream {
    let streams = this.#streams.get(from);
    if (streams === undefined) {
      streams = new Map();
      this.#streams.set(from, streams);
    }
    let stream = streams.get(to);
    if (stream === undefined) {
      stream = this.#random.stream(`network ${linkKey(from, to)}`);
      streams.set(to, stream);
    }
    return stream;
  }

  /** Draws the time until a packet gets through. TCP doubles its timeout with each retransmission. */
  #hostLossDelayMs(from: HostName, to: HostName, draws: RandomStream): number {
    if (this.lossPercentByHost.size === 0) return 0;
    const percent = this.lossPercentByHost.get(from) ?? this.lossPercentByHost.get(to);
    if (percent === undefined) return 0;
    let lossCount = 0;
    while (draws.chance(percent)) lossCount += 1;
    return RETRANSMIT_MS * (2 ** lossCount - 1);
  }

  #extraLatencyMs(from: HostName, to: HostName, nowMs: number): number {
    if (this.#late.size === 0) return 0;
    const late = this.#late.get(linkKey(from, to));
    return late === undefined ? 0 : Math.min(late.lateMs, nowMs - late.sinceMs);
  }

  #remainingStallMs(from: HostName, to: HostName, nowMs: number): number {
    if (this.#clogged.size === 0) return 0;
    return Math.max(0, (this.#clogged.get(linkKey(from, to)) ?? 0) - nowMs);
  }
}

function linkKey(from: HostName, to: HostName): string {
  return `${from} → ${to}`;
}

/**
 * The current network faults, for each directed pair of hosts. The fault schedule may change them at any time, and
 * `network.ts` applies them. The faults are:
 *
 * - Blocked link: nothing arrives. Frames wait, as TCP would retransmit them, and arrive when the link is unblocked.
 * - Clogged link: everything arrives, but not before a given time.
 * - Late link: the latency grows steadily up to a limit, as when a queue fills. The gaps between frames stay short, so
 *   connections do not time out.
 * - Narrow link: the bandwidth is limited, in bytes per millisecond. Each frame waits for the frames before it.
 * - Delay: each frame has a random latency within a range, usually near the minimum.
 * - Packet loss: TCP must retransmit a percentage of frames, which delays them and all later frames.
 * - Lost answers: a percentage of frames from nodes to clients are dropped while the connection stays open.
 * - Late copies: a percentage of client writes arrive a second time, after they were answered.
 * - Message faults: Raft messages are dropped, duplicated, delayed or replayed although their frame arrives.
 */
import type { RandomSource, RandomStream } from '../kernel/random.ts';

export type Host = string;

export interface DirectedPair {
  readonly from: Host;
  readonly to: Host;
}

export interface LatePair extends DirectedPair {
  readonly lateMs: number;
  /** When the fault began. The link's extra latency grows by 1 ms per millisecond from this time, up to `lateMs`. */
  readonly sinceMs: number;
}

export interface NarrowPair extends DirectedPair {
  readonly bytesPerMs: number;
}

export interface Climate {
  readonly delayLeastMs: number;
  readonly delaySpreadMs: number;
  readonly lossPercent: number;
  readonly messages: MessageFaults;
}

export interface CopyRate {
  readonly percent: number;
  readonly lateMs: number;
}

/** The probability of each fault, in percent. A fault affects all Raft messages of a frame together. */
export interface MessageFaults {
  readonly dropped: number;
  readonly doubled: number;
  /** The percentage of messages that are delayed by up to 100 ms, so that later messages overtake them. */
  readonly delayed: number;
  /** The percentage of messages that are delivered again up to 10 s later, even after a restart of either side. */
  readonly replayed: number;
}

export const CALM: Climate = {
  delayLeastMs: 0.3,
  delaySpreadMs: 0.5,
  lossPercent: 0,
  messages: { dropped: 0, doubled: 0, delayed: 0, replayed: 0 },
};

/** The shortest retransmission timeout of Linux. */
const RETRANSMIT_MS = 200;

export class Weather {
  readonly #random: RandomSource;
  readonly #streams = new Map<Host, Map<Host, RandomStream>>();
  #blocked: ReadonlySet<string> = new Set();
  readonly #clogged = new Map<string, number>();
  #late: ReadonlyMap<string, LatePair> = new Map();
  #narrow: ReadonlyMap<string, number> = new Map();
  readonly #watchers: (() => void)[] = [];
  #climate: Climate = CALM;
  answersLostPercent = 0;
  lateCopies: CopyRate | null = null;

  constructor(random: RandomSource) {
    this.#random = random;
  }

  get climate(): Climate {
    return this.#climate;
  }

  set climate(climate: Climate) {
    this.#climate = climate;
  }

  isBlocked(from: Host, to: Host): boolean {
    return this.#blocked.size > 0 && this.#blocked.has(pair(from, to));
  }

  /** Blocks exactly these links, and unblocks all others. */
  setBlocked(pairs: readonly DirectedPair[]): void {
    const before = this.#blocked;
    this.#blocked = new Set(pairs.map(({ from, to }) => pair(from, to)));
    if ([...before].every((each) => this.#blocked.has(each))) return;
    for (const watcher of this.#watchers) watcher();
  }

  clog(from: Host, to: Host, untilMs: number): void {
    this.#clogged.set(pair(from, to), untilMs);
  }

  unclog(): void {
    this.#clogged.clear();
  }

  /** Replaces the list of links with extra latency. If a link is listed twice, its last entry counts. */
  setLate(pairs: readonly LatePair[]): void {
    this.#late = new Map(pairs.map((late) => [pair(late.from, late.to), late]));
  }

  /** Replaces the list of links with limited bandwidth. */
  setNarrow(pairs: readonly NarrowPair[]): void {
    this.#narrow = new Map(pairs.map(({ from, to, bytesPerMs }) => [pair(from, to), bytesPerMs]));
  }

  /** Returns the time to transmit `bytes` bytes at the link's bandwidth limit; 0 if the link has no limit. */
  transferMs(from: Host, to: Host, bytes: number): number {
    return this.#narrow.size === 0
      ? 0
      : bytes / (this.#narrow.get(pair(from, to)) ?? Number.POSITIVE_INFINITY);
  }

  /** Registers a callback that is called whenever a blocked link is unblocked. */
  onChange(watcher: () => void): void {
    this.#watchers.push(watcher);
  }

  /** Draws the latency, in milliseconds, of a frame that is sent now from one host to the other. */
  delayMs(from: Host, to: Host, nowMs: number): number {
    const { delayLeastMs, delaySpreadMs, lossPercent } = this.#climate;
    const draws = this.streamOf(from, to);
    // Take the minimum of three random numbers, so that most frames are fast and only a few are slow.
    const share = Math.min(draws.below(1_000), draws.below(1_000), draws.below(1_000)) / 1_000;
    const lost = lossPercent > 0 && draws.chance(lossPercent) ? RETRANSMIT_MS : 0;
    return (
      delayLeastMs +
      delaySpreadMs * share +
      lost +
      this.#lateMs(from, to, nowMs) +
      this.#cloggedMs(from, to, nowMs)
    );
  }

  /** Returns the random stream that decides the delays and faults on the link from one host to the other. */
  streamOf(from: Host, to: Host): RandomStream {
    let streams = this.#streams.get(from);
    if (streams === undefined) {
      streams = new Map();
      this.#streams.set(from, streams);
    }
    let stream = streams.get(to);
    if (stream === undefined) {
      stream = this.#random.stream(`network ${pair(from, to)}`);
      streams.set(to, stream);
    }
    return stream;
  }

  #lateMs(from: Host, to: Host, nowMs: number): number {
    if (this.#late.size === 0) return 0;
    const late = this.#late.get(pair(from, to));
    return late === undefined ? 0 : Math.min(late.lateMs, nowMs - late.sinceMs);
  }

  #cloggedMs(from: Host, to: Host, nowMs: number): number {
    if (this.#clogged.size === 0) return 0;
    return Math.max(0, (this.#clogged.get(pair(from, to)) ?? 0) - nowMs);
  }
}

function pair(from: Host, to: Host): string {
  return `${from} → ${to}`;
}

import {
  describeMessage,
  type MemberId,
  type Membership,
  type Message,
  type RaftResult,
} from '../../../src/raft/index.ts';
import type { Observation } from '../../simulator/invariants/model/invariant.ts';
import { Disk, type Snapshot } from './disk.ts';
import { EventQueue } from './event-queue.ts';
import { type FaultProfile, optionsOf, randomFaultProfile } from './fault-profile.ts';
import { nodeId } from './ids.ts';
import { check, Invariants } from './invariants.ts';
import { Random } from './random.ts';
import { SimulatedNode, type World } from './simulated-node.ts';

const FAULTS_MS = 5_000;
const HEALING_MS = 5_000;
/**
 * With membership changes, one node alone may be able to lead. After slow syncs it waits up to 5 election
 * timeouts (disk-latency.ts).
 */
const ALONE_MS = 5_000;
/** So few that even the smallest window can send all of them to a node that has missed everything. */
const MAX_PROPOSALS = 250;
/** The number of nodes that are not members initially, if members change. */
const OTHERS = 2;

export interface Summary {
  readonly committed: number;
  readonly reads: number;
  readonly terms: number;
  readonly faults: number;
  /** Starts from another node's snapshot. */
  readonly installs: number;
  /** The number of committed memberships. */
  readonly changes: number;
}

export interface SimulationOptions {
  /** Receives a description of all events. */
  readonly trace?: string[];
  readonly observer?: Observer;
  /** Nodes take snapshots, trim their logs, and fetch each other's snapshots when they are behind. */
  readonly snapshots?: boolean;
  /** Members change all the time. They can include two nodes that are not members initially. */
  readonly changes?: boolean;
}

const NOBODY: Membership = { voters: [], outgoing: [], learners: [] };

export type Observer = (observation: Observation, nowMs: number) => void;

/** Throws if an invariant is violated. */
export function simulate(seed: number, size: number, options: SimulationOptions = {}): Summary {
  return new Simulation(seed, size, options).run();
}

class Simulation implements World {
  readonly time = new EventQueue();
  readonly random: Random;
  readonly invariants: Invariants;
  readonly #profile: FaultProfile;
  readonly #nodes = new Map<MemberId, SimulatedNode>();
  readonly #ids: readonly MemberId[];
  readonly #options: SimulationOptions;
  /** One-way links that lose all messages, as "from>to". */
  readonly #cut = new Set<string>();
  readonly #readsBegun = new Map<number, number>();
  #slowDisk: MemberId | null = null;
  #healed = false;
  /** The term of the first leader with new work after the faults were repaired. */
  #healedTerm: number | null = null;
  #ref = 0;
  #proposals = 0;
  #reads = 0;
  #faults = 0;

  constructor(seed: number, size: number, options: SimulationOptions) {
    this.random = new Random(seed);
    this.#options = options;
    this.#profile = randomFaultProfile(this.random);
    const others = options.changes === true ? OTHERS : 0;
    this.#ids = Array.from({ length: size + others }, (_, i) => nodeId(`n${i + 1}`));
    const membership: Membership = { voters: this.#ids.slice(0, size), outgoing: [], learners: [] };
    const disks = new Map(this.#ids.map((id) => [id, new Disk(membership)]));
    this.invariants = new Invariants(disks);
    const raftOptions = optionsOf(this.random);
    for (const [id, disk] of disks) {
      this.#nodes.set(id, new SimulatedNode(this, { ...raftOptions, id }, disk));
    }
  }

  run(): Summary {
    for (const node of this.#nodes.values()) node.start();
    this.#work();
    this.#scheduleFaults();
    if (this.#options.snapshots === true) this.#compact();
    if (this.#options.changes === true) this.#changeMembers();
    this.time.runUntil(FAULTS_MS);
    this.#heal();
    this.time.runUntil(FAULTS_MS + HEALING_MS + this.#patienceMs);
    this.#checkLiveness();
    const nodes = [...this.#nodes.values()];
    return {
      committed: this.invariants.committed.length,
      reads: this.#reads,
      terms: Math.max(...nodes.map((node) => node.leadership.term)),
      faults: this.#faults,
      installs: nodes.reduce((sum, node) => sum + node.installs, 0),
      changes: this.invariants.committed.filter(({ kind }) => kind === 'membership').length,
    };
  }

  get #patienceMs(): number {
    return this.#options.changes === true ? ALONE_MS : 0;
  }

  note(line: () => string): void {
    this.#options.trace?.push(`${this.time.now} ${line()}`);
  }

  observe(observation: Observation): void {
    this.#options.observer?.(observation, this.time.now);
  }

  diskDelayMs(id: MemberId): number {
    if (this.#healed) return 1;
    return this.#slowDisk === id
      ? this.random.between(200, 2_500)
      : this.random.between(0, this.#profile.maxDiskMs);
  }

  send(message: Message): void {
    this.note(() => describeMessage(message));
    if (this.#healed) return this.#deliverAfter(this.random.between(1, 3), message);
    const { lossPercent, repeatPercent, maxDelayMs } = this.#profile;
    if (this.random.chance(lossPercent)) return;
    this.#deliverAfter(this.random.between(0, maxDelayMs), message);
    if (this.random.chance(repeatPercent)) this.#deliverAfter(this.random.between(0, 1_500), message);
  }

  settle(_node: SimulatedNode, settled: RaftResult): void {
    if (settled.type !== 'readable') return;
    const begun = this.#readsBegun.get(settled.ref);
    check(begun !== undefined, 'a read is answered once');
    this.invariants.reads(settled.index, begun ?? 0);
    this.#readsBegun.delete(settled.ref);
    this.#reads += 1;
  }

  transfer(from: MemberId, to: MemberId): { snapshot: Snapshot; tookMs: number } | null {
    const node = this.#node(from);
    if (!node.running || this.#cut.has(`${from}>${to}`)) return null;
    return { snapshot: node.disk.snapshot, tookMs: this.random.between(1, this.#healed ? 50 : 800) };
  }

  #compact(): void {
    this.time.after(this.random.between(1, 200), () => {
      this.#node(this.random.pick(this.#ids)).compact();
      this.#compact();
    });
  }

  #changeMembers(): void {
    this.time.after(this.random.between(1, 400), () => {
      if (this.#healed) return;
      const running = [...this.#nodes.values()].filter((node) => node.running);
      const leader = running.find((node) => node.leading) ?? running[0];
      const voters = this.#ids.filter(() => this.random.chance(50));
      const learners = this.#ids.filter((id) => !voters.includes(id) && this.random.chance(30));
      if (voters.length > 0) {
        leader?.step({ type: 'reconfigure', membership: { voters, outgoing: [], learners } });
      }
      this.#changeMembers();
    });
  }

  #deliverAfter(delayMs: number, message: Message): void {
    this.time.after(delayMs, () => {
      const node = this.#nodes.get(message.to);
      if (node?.running === true && !this.#cut.has(`${message.from}>${message.to}`)) {
        node.step({ type: 'message', message });
      }
    });
  }

  #propose(node: SimulatedNode, count: number): void {
    this.#proposals += count;
    const payloads = Array.from({ length: count }, () => {
      this.#ref += 1;
      return Uint8Array.of(this.#ref & 255, (this.#ref >> 8) & 255, this.#ref >> 16);
    });
    node.step({ type: 'propose', ref: this.#ref, payloads });
  }

  #read(node: SimulatedNode): void {
    this.#ref += 1;
    this.#readsBegun.set(this.#ref, this.invariants.maxCommitted);
    node.step({ type: 'read', ref: this.#ref });
  }

  #work(): void {
    this.time.after(this.random.between(1, this.#profile.workEveryMs), () => {
      const running = [...this.#nodes.values()].filter((node) => node.running);
      const leading = running.filter((node) => node.leading);
      const choices = leading.length > 0 ? leading : running;
      if (choices.length > 0) {
        if (this.random.chance(60) && this.#proposals < MAX_PROPOSALS) {
          this.#propose(this.random.pick(choices), this.random.between(1, 4));
        }
        if (this.random.chance(60)) this.#read(this.random.pick(choices));
        if (this.#profile.transfers && this.random.chance(2)) {
          const to = this.random.chance(50) ? null : this.random.pick(this.#ids);
          this.random.pick(choices).step({ type: 'transfer', ref: 0, to });
        }
      }
      if (!this.#healed) this.#work();
    });
  }

  #scheduleFaults(): void {
    this.time.after(this.random.between(1, this.#profile.faultEveryMs), () => {
      if (this.#healed) return;
      this.#faults += 1;
      this.#injectFault();
      this.#scheduleFaults();
    });
  }

  #injectFault(): void {
    const { random } = this;
    const leader = [...this.#nodes.values()].find((node) => node.leading);
    const node = leader !== undefined && random.chance(50) ? leader : this.#node(random.pick(this.#ids));
    const kind = random.between(1, 6);
    if (kind === 1 && this.#profile.crashes) this.#crash(node);
    if (kind === 2 && this.#profile.pauses) node.pause(random.between(50, 2_000));
    if (kind === 3 && this.#profile.partitions) this.#partition();
    if (kind === 4 && this.#profile.partitions) this.#cut.add(`${node.id}>${random.pick(this.#ids)}`);
    if (kind === 5 && this.#profile.linkEvents) this.#reportLinkEvent();
    if (kind === 6) {
      this.#cut.clear();
      this.#slowDisk = random.chance(50) ? node.id : null;
    }
  }

  #crash(node: SimulatedNode): void {
    node.crash();
    for (const other of this.#nodes.values()) {
      if (this.#profile.linkEvents) other.step({ type: 'link', peer: node.id, up: false });
    }
    this.time.after(this.random.between(1, 1_500), () => {
      node.start();
      for (const other of this.#nodes.values()) {
        if (this.#profile.linkEvents) other.step({ type: 'link', peer: node.id, up: true });
      }
    });
  }

  #partition(): void {
    const left = new Set(this.#ids.filter(() => this.random.chance(50)));
    this.#cut.clear();
    for (const from of this.#ids) {
      for (const to of this.#ids) if (left.has(from) !== left.has(to)) this.#cut.add(`${from}>${to}`);
    }
    this.note(() => `a partition isolates ${[...left].join(' ')}`);
  }

  /** Gives a node a true or false hint about another node. Safety never depends on hints. */
  #reportLinkEvent(): void {
    const peer = this.random.pick(this.#ids);
    const node = this.#node(this.random.pick(this.#ids));
    const kind = this.random.pick(['up', 'down', 'arriving'] as const);
    if (node.id === peer) return;
    this.note(() => `${node.id} is told of ${peer}: ${kind}`);
    if (kind === 'arriving') node.step({ type: kind, peer });
    else node.step({ type: 'link', peer, up: kind === 'up' });
  }

  #heal(): void {
    this.note(() => 'everything is healed');
    this.#healed = true;
    this.#cut.clear();
    this.#slowDisk = null;
    for (const node of this.#nodes.values()) {
      node.start();
      for (const peer of this.#ids) if (peer !== node.id) node.step({ type: 'link', peer, up: true });
    }
    for (const at of [3_000, 3_500, 4_000]) {
      this.time.after(at + this.#patienceMs, () => {
        const leader = [...this.#nodes.values()].find((node) => node.leading);
        check(leader !== undefined, `nobody leads ${at} ms after healing`);
        if (leader === undefined) return;
        this.#healedTerm ??= leader.leadership.term;
        this.#propose(leader, 3);
        this.#read(leader);
      });
    }
  }

  #node(id: MemberId): SimulatedNode {
    const node = this.#nodes.get(id);
    if (node === undefined) throw new Error(`no node ${id}`);
    return node;
  }

  /**
   * Checks that all members follow one leader, have applied the same log and have nothing pending, and that
   * memory is bounded.
   */
  #checkLiveness(): void {
    const leader = [...this.#nodes.values()].find((node) => node.leading);
    check(leader !== undefined, 'nobody leads after healing');
    const length = leader?.disk.lastIndex ?? 0;
    check(
      this.invariants.committed.length === length,
      `of ${length} entries ${this.invariants.committed.length} are committed`,
    );
    const { voters, outgoing, learners } = leader?.status()?.membership ?? NOBODY;
    check(outgoing.length === 0, 'members are changing without end');
    for (const node of this.#nodes.values()) {
      if (![...voters, ...learners].includes(node.id)) continue;
      check(
        node.leadership.leader === leader?.id,
        `${node.id} follows ${node.leadership.leader}, not ${leader?.id}`,
      );
      check(node.disk.lastIndex === length, `${node.id} holds ${node.disk.lastIndex} of ${length} entries`);
      check(node.applied === length, `${node.id} has applied ${node.applied} of ${length} entries`);
      const status = node.status();
      check(status?.readsPending === 0, `${node.id} still has reads pending`);
      check(status?.malformed === 0, `${node.id} was sent ${status?.malformed} malformed messages`);
    }
    // Only a leader that is no longer a member may still hand over its leadership.
    const term = this.#options.changes === true ? this.#healedTerm : leader?.leadership.term;
    check(
      this.invariants.committed.slice(-9).every((entry) => entry.term >= (term ?? 0)),
      'new work is lost',
    );
  }
}

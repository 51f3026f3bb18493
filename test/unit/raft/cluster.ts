import {
  describeMessage,
  describePosition,
  type Membership,
  type Message,
  type Raft,
  type RaftInput,
  type RaftOptions,
  type RaftStatus,
} from '../../../src/raft/index.ts';
import type { Disk, Snapshot } from '../../property/raft/disk.ts';
import { nodeId } from '../../property/raft/ids.ts';
import { type Fixture, FixtureNode } from './fixture-node.ts';
import { SafetyChecker } from './safety-checker.ts';

/**
 * A few nodes with manual time. Disks and messages only make progress on command, and every event is recorded
 * as text. A message that repeats the one before it is not recorded again.
 *
 * `settle` lets disks and the network work until nothing changes, without advancing the time. `run` advances
 * the time and settles at each wake-up.
 *
 * Any method that steps a node throws `InvariantViolation` if the step violates a safety property
 * (safety-checker.ts).
 */
export class Cluster implements Fixture {
  readonly #nodes = new Map<string, FixtureNode>();
  readonly #cutLinks = new Set<string>();
  readonly #lastRecorded = new Map<string, string>();
  #inTransit: Message[] = [];
  #held: (message: Message) => boolean = () => false;
  #trace: string[] = [];
  readonly safety = new SafetyChecker();
  now = 0;

  constructor(names: Iterable<string>, options: Partial<RaftOptions> = {}, membership?: Membership) {
    const allVoters: Membership = { voters: [...names].map(nodeId), outgoing: [], learners: [] };
    for (const name of names) {
      this.#nodes.set(name, new FixtureNode(this, name, membership ?? allVoters, options));
    }
  }

  /** Starts every node from the content of its disk. */
  start(): this {
    for (const node of this.#nodes.values()) node.boot();
    return this;
  }

  /**
   * Call this before `start`. Puts entries of these terms on the disk, with the last term as the current one
   * and no vote.
   */
  preload(name: string, ...terms: readonly number[]): void {
    const { disk } = this.#node(name);
    for (const term of terms) {
      const index = disk.entries.length + 1;
      disk.entries.push({ kind: 'command', index, term, data: bytes(`e${index}`) });
      disk.hardState = { term, votedFor: null };
    }
  }

  /** Returns the events since the last call that match `pattern`, and clears the whole trace. */
  takeTrace(pattern = /^/u): string {
    const lines = this.#trace.filter((line) => pattern.test(line));
    this.#trace = [];
    return lines.join('\n');
  }

  annotate(line: string): void {
    this.#trace.push(`— ${line}`);
  }

  record(name: string, line: string): void {
    this.#trace.push(`${this.#clock()} ${name} ${line}`);
  }

  status(name: string): RaftStatus {
    return this.#node(name).raft.status();
  }

  raft(name: string): Raft {
    return this.#node(name).raft;
  }

  isTransfer(name: string): boolean {
    return this.#node(name).isTransfer;
  }

  disk(name: string): Disk {
    return this.#node(name).disk;
  }

  /** Returns what the state machine has received since the last start. */
  applied(name: string): readonly string[] {
    return this.#node(name).applied;
  }

  wakeAt(name: string): number {
    return this.#node(name).wakeAt;
  }

  propose(name: string, ...values: readonly string[]): void {
    this.input(name, { type: 'propose', ref: this.now, payloads: values.map((value) => bytes(value)) });
  }

  /** Passes the inputs to the node, and drains it once. */
  input(name: string, ...inputs: readonly RaftInput[]): void {
    this.#node(name).step(...inputs);
  }

  /** `A-B` cuts both directions, and `A>B` only one. */
  cut(...links: readonly string[]): void {
    for (const link of links) {
      const [from = '', to = ''] = link.split(/[>-]/u);
      this.#cutLinks.add(`${from}>${to}`);
      if (link.includes('-')) this.#cutLinks.add(`${to}>${from}`);
    }
  }

  heal(): void {
    this.#cutLinks.clear();
  }

  /** Keeps matching messages in transit until `release`. */
  hold(matches: (message: Message) => boolean): void {
    this.#held = matches;
  }

  release(): void {
    this.#held = () => false;
    this.settle();
  }

  /**
   * Removes matching messages that are in transit, so that the test can deliver them in any order and
   * repeatedly.
   */
  intercept(matches: (message: Message) => boolean): readonly Message[] {
    const taken = this.#inTransit.filter(matches);
    this.#inTransit = this.#inTransit.filter((message) => !matches(message));
    return taken;
  }

  /**
   * Runs for `forMs` without delivering messages of this type to the node. Returns the first, and drops the
   * others.
   */
  capture<T extends Message['type']>(type: T, to: string, forMs = 0): Extract<Message, { type: T }> {
    const matches = (message: Message): message is Extract<Message, { type: T }> =>
      message.type === type && message.to === to;
    const held = this.#held;
    this.hold((message) => matches(message) || held(message));
    this.run(forMs);
    this.hold(held);
    const first = this.intercept(matches).find(matches);
    if (first === undefined) throw new Error(`no ${type} was sent to ${to}`);
    return first;
  }

  deliver(message: Message): void {
    this.#recordMessage(message, '');
    this.input(message.to, { type: 'message', message });
  }

  send(messages: readonly Message[]): void {
    this.#inTransit.push(...messages);
  }

  stallDisk(...names: readonly string[]): void {
    for (const name of names) this.#node(name).diskStalled = true;
  }

  /** Completes one pending write of a stalled disk. */
  persistOne(name: string): void {
    this.#node(name).persistFirst(1);
  }

  resumeDisk(...names: readonly string[]): void {
    for (const name of names) this.#node(name).diskStalled = false;
    this.settle();
  }

  /** Delays the reads of this node's disk until `respondToFetches`. */
  holdFetches(name: string): void {
    this.#node(name).holdFetches();
  }

  respondToFetches(name: string): void {
    this.#node(name).respondToFetches();
    this.settle();
  }

  /** Pauses the process. Its inputs are queued, and the clock continues. */
  pause(name: string): void {
    this.#node(name).pause();
  }

  resume(name: string): void {
    this.#node(name).resume();
  }

  /** Removes everything that is not on disk. */
  crash(...names: readonly string[]): void {
    for (const name of names) this.#node(name).crash();
  }

  restart(...names: readonly string[]): void {
    for (const name of names) {
      this.record(name, 'starts again');
      this.#node(name).boot();
    }
  }

  compact(name: string, base: number): void {
    this.#node(name).compact(base);
  }

  /** Restarts the node from the snapshot of another node, as after a crash. */
  install(name: string, snapshot: Snapshot): void {
    this.crash(name);
    this.disk(name).snapshot = snapshot;
    this.record(name, `starts again with a snapshot up to ${describePosition(snapshot.last)}`);
    this.#node(name).boot();
  }

  linkDown(name: string, peer: string): void {
    this.input(name, { type: 'link', peer: nodeId(peer), up: false });
  }

  linkUp(name: string, peer: string): void {
    this.input(name, { type: 'link', peer: nodeId(peer), up: true });
  }

  /** Completes writes and delivers messages until nothing changes. */
  settle(): void {
    for (let round = 0; this.#persistAll() || this.#deliverAll(); round += 1) {
      if (round > 10_000) throw new Error('the cluster never comes to rest');
    }
  }

  run(forMs: number): void {
    const end = this.now + forMs;
    this.settle();
    for (let next = this.#nextToWake(); next !== null && next.wakeAt <= end; next = this.#nextToWake()) {
      this.now = Math.max(this.now, next.wakeAt);
      next.step({ type: 'wake' });
      if (next.wakeAt <= this.now) throw new Error(`${next.name} wants to be woken at once, again`);
      this.settle();
    }
    this.now = end;
  }

  #nextToWake(): FixtureNode | null {
    let next: FixtureNode | null = null;
    for (const node of this.#nodes.values()) {
      if (node.up && !node.paused && node.wakeAt < (next?.wakeAt ?? Infinity)) next = node;
    }
    return next;
  }

  #persistAll(): boolean {
    let moved = false;
    for (const node of this.#nodes.values()) moved = node.persist() || moved;
    return moved;
  }

  #deliverAll(): boolean {
    const arriving = this.#inTransit.filter((message) => !this.#held(message));
    this.#inTransit = this.#inTransit.filter((message) => this.#held(message));
    for (const message of arriving) {
      const lost = this.#cutLinks.has(`${message.from}>${message.to}`) || !this.#node(message.to).up;
      if (lost) this.#recordMessage(message, ' (lost)');
      else this.deliver(message);
    }
    return arriving.length > 0;
  }

  #recordMessage(message: Message, suffix: string): void {
    const link = `${message.from}>${message.to}`;
    const line = describeMessage(message) + suffix;
    if (this.#lastRecorded.get(link) === line) return;
    this.#lastRecorded.set(link, line);
    this.#trace.push(`${this.#clock()} ${line}`);
  }

  #clock(): string {
    return String(this.now).padStart(5);
  }

  #node(name: string): FixtureNode {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new Error(`no node ${name}`);
    return node;
  }
}

export function bytes(text: string): Uint8Array {
  return Uint8Array.from(text, (letter) => letter.charCodeAt(0));
}

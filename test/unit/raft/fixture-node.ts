import {
  describeEntry,
  describeLeadership,
  describePosition,
  describeResult,
  describeWrite,
  type Entry,
  type LogFetch,
  type LogWrite,
  type MemberId,
  type Membership,
  type Message,
  Raft,
  type RaftInput,
  type RaftOptions,
  type RaftOutput,
} from '../../../src/raft/index.ts';
import { PauseDetector } from '../../../src/server/loop/pause-detector.ts';
import { Disk } from '../../property/raft/disk.ts';
import { nodeId } from '../../property/raft/ids.ts';
import type { Observation } from '../../simulator/invariants/model/invariant.ts';
import type { SafetyChecker } from './safety-checker.ts';

/** The environment of a node: it records and checks events, delivers messages and provides the time. */
export interface Fixture {
  readonly now: number;
  readonly safety: SafetyChecker;
  record(name: string, line: string): void;
  send(messages: readonly Message[]): void;
}

/** Election timeouts that never collide: A 300 ms, B 400, C 500, D and E 550. */
const TIMEOUT_DRAW: Readonly<Record<string, number>> = { A: 0, B: 1 / 3, C: 2 / 3, D: 5 / 6, E: 5 / 6 };

export function fixtureOptions(name: string): RaftOptions {
  const draw = TIMEOUT_DRAW[name] ?? 0;
  return {
    id: nodeId(name),
    heartbeatMs: 50,
    minElectionTimeoutMs: 300,
    maxElectionTimeoutMs: 600,
    maxWritesInFlight: 8,
    windowMessages: 8,
    windowBytes: 100_000,
    maxAppendBytes: 10_000,
    maxUncommittedBytes: 10_000,
    maxTailBytes: 10_000,
    random: () => Math.ceil(draw * 2 ** 32),
    checkInvariants: 'all',
  };
}

/** A core with a disk that completes writes on command. */
export class FixtureNode {
  readonly name: string;
  readonly disk: Disk;
  /** Whether the last change of leadership was announced as part of a transfer. */
  isTransfer = false;
  readonly #id: MemberId;
  readonly #fixture: Fixture;
  readonly #options: Partial<RaftOptions>;
  #raft: Raft | null = null;
  readonly #pauses = new PauseDetector();
  #writes: LogWrite[] = [];
  /** Inputs that arrived while the process was paused; null while it runs. */
  #held: RaftInput[] | null = null;
  /** Reads that the disk has not answered; null if it answers at once. */
  #fetches: LogFetch[] | null = null;
  diskStalled = false;
  wakeAt = Infinity;
  applied: readonly string[] = [];

  constructor(fixture: Fixture, name: string, genesis: Membership, options: Partial<RaftOptions>) {
    this.name = name;
    this.#id = nodeId(name);
    this.disk = new Disk(genesis);
    this.#fixture = fixture;
    this.#options = options;
  }

  get up(): boolean {
    return this.#raft !== null;
  }

  get paused(): boolean {
    return this.#held !== null;
  }

  get raft(): Raft {
    if (this.#raft === null) throw new Error(`${this.name} is down`);
    return this.#raft;
  }

  boot(): void {
    const options = { ...fixtureOptions(this.name), ...this.#options };
    this.applied = [];
    const restoredThrough = this.disk.snapshot.last.index;
    const recovered = this.disk.recover();
    this.#fixture.safety.observeStart(this.#id, recovered, this.disk.entries, this.#fixture.now);
    this.#raft = Raft.restore(options, recovered, this.#fixture.now, restoredThrough);
    this.#drain();
  }

  crash(): void {
    this.#record(this.#writes.length > 0 ? 'crashes, and its open writes are lost' : 'crashes');
    this.#observe({ type: 'ended', node: this.#id });
    this.#raft = null;
    this.#writes = [];
    this.#held = null;
    this.#fetches = null;
    this.wakeAt = Infinity;
  }

  pause(): void {
    this.#record('is stopped');
    this.#held = [];
  }

  resume(): void {
    this.#record('goes on');
    const held = this.#held ?? [];
    this.#held = null;
    for (const input of held) this.step(input);
  }

  /** Passes the inputs to the core, and drains it once if it asks for that. */
  step(...inputs: readonly RaftInput[]): void {
    if (this.#held !== null) {
      this.#held.push(...inputs);
      return;
    }
    if (this.#raft === null) return;
    const forMs = this.#pauses.takePauseMs(this.#fixture.now);
    if (forMs > 0) this.#raft.step({ type: 'paused', forMs }, this.#fixture.now);
    for (const input of inputs) this.#raft.step(input, this.#fixture.now);
    if (this.#raft.needsDrain(this.#fixture.now)) this.#drain();
    else this.#pauses.expectTurnAt(this.wakeAt);
  }

  /** Completes all pending writes, unless the disk is stalled. Returns whether there were any. */
  persist(): boolean {
    if (this.diskStalled || this.paused || this.#writes.length === 0) return false;
    this.persistFirst(this.#writes.length);
    return true;
  }

  /** Completes the oldest pending writes with one acknowledgement, also on a stalled disk. */
  persistFirst(count: number): void {
    const writes = this.#writes.splice(0, count);
    for (const write of writes) {
      this.disk.perform(write);
      this.#record(`has on disk ${describeWrite(write)}`);
    }
    const through = writes[writes.length - 1]?.seq ?? 0;
    this.#observe({ type: 'durable', node: this.#id, through });
    this.step({ type: 'persisted', through });
  }

  /** Takes a snapshot of everything that is applied. Then the disk trims the log up to `base`. */
  compact(base: number): void {
    this.disk.compact(this.raft.status(), base);
    this.#record(`has compacted its log up to ${describePosition(this.disk.base)}`);
    this.step({ type: 'compacted', base });
  }

  holdFetches(): void {
    this.#fetches = [];
  }

  respondToFetches(): void {
    const fetches = this.#fetches ?? [];
    this.#fetches = null;
    for (const fetch of fetches) this.#respondToFetch(fetch);
  }

  #drain(): void {
    const output = this.raft.drain(this.#fixture.now);
    this.#checkSafety(output);
    this.wakeAt = output.wakeAt;
    this.#pauses.expectTurnAt(output.wakeAt);
    this.isTransfer = output.leadership?.isTransfer ?? this.isTransfer;
    if (output.leadership !== null) this.#record(describeLeadership(this.#id, output.leadership));
    for (const settled of output.results) this.#record(describeResult(settled));
    for (const peer of output.regressedPeers) {
      this.#record(`finds that ${peer} has lost acknowledged entries`);
    }
    if (output.snapshotFrom !== null) this.#record(`is to fetch a snapshot from ${output.snapshotFrom}`);
    if (output.persist !== null) this.#writes.push(output.persist);
    this.#fixture.send(output.messages);
    this.#apply(output);
    for (const fetch of output.fetches) {
      if (this.#fetches === null) this.#respondToFetch(fetch);
      else this.#fetches.push(fetch);
    }
  }

  #checkSafety({ persist, messages, apply }: RaftOutput): void {
    const node = this.#id;
    if (persist !== null) this.#observe({ type: 'persist', node, write: persist });
    for (const message of messages) this.#observe({ type: 'sent', node, message });
    for (const entry of apply) this.#observe({ type: 'applied', node, entry, digest: null });
    this.#observe({ type: 'turned', node, status: this.raft.status() });
  }

  #observe(observation: Observation): void {
    this.#fixture.safety.observe(observation, this.#fixture.now);
  }

  #apply(output: RaftOutput): void {
    const lines = output.apply.map(formatEntry);
    for (const line of lines) this.#record(`applies ${line}`);
    this.applied = [...this.applied, ...lines];
    const last = output.apply[output.apply.length - 1];
    if (last !== undefined) this.step({ type: 'applied', through: last.index });
  }

  #respondToFetch({ fetch, from, to, maxBytes }: LogFetch): void {
    const entries: Entry[] = [];
    for (let size = 0; from + entries.length <= to && size < maxBytes;) {
      const [entry] = this.disk.read(from + entries.length, to);
      if (entry === undefined) break;
      entries.push(entry);
      size += entry.kind === 'command' ? entry.data.length : 1;
    }
    const found =
      entries.length === 0 ? `finds ${from} gone` : `reads ${from} to ${from + entries.length - 1}`;
    this.#record(`${found} from disk`);
    this.step({ type: 'fetched', fetch, entries });
  }

  #record(line: string): void {
    this.#fixture.record(this.name, line);
  }
}

function formatEntry(entry: Entry): string {
  if (entry.kind !== 'command') return describeEntry(entry);
  return `${entry.index}@${entry.term} ${String.fromCharCode(...entry.data)}`;
}

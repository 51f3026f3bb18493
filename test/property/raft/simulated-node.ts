import {
  describeLeadership,
  describePosition,
  describeResult,
  describeWrite,
  type LeadershipStatus,
  type LogFetch,
  type LogWrite,
  type MemberId,
  type Message,
  Raft,
  type RaftInput,
  type RaftOptions,
  type RaftOutput,
  type RaftResult,
} from '../../../src/raft/index.ts';
import { PauseDetector } from '../../../src/server/loop/pause-detector.ts';
import type { Observation } from '../../simulator/invariants/model/invariant.ts';
import type { Disk, Snapshot } from './disk.ts';
import type { EventQueue } from './event-queue.ts';
import { check, type Invariants } from './invariants.ts';
import type { Random } from './random.ts';

export interface World {
  readonly time: EventQueue;
  readonly random: Random;
  readonly invariants: Invariants;
  /** Draws how long the disk takes for the next write or read of this node. */
  diskDelayMs(id: MemberId): number;
  send(message: Message): void;
  settle(node: SimulatedNode, settled: RaftResult): void;
  /** Transfers the newest snapshot of `from` to `to`. Returns null if they are not connected. */
  transfer(from: MemberId, to: MemberId): { readonly snapshot: Snapshot; readonly tookMs: number } | null;
  note(line: () => string): void;
  /** Passes observations to the simulator's invariants, which are checked here too. */
  observe(observation: Observation): void;
}

/** A process with a core and a slow disk. The time between its steps and drains is random. */
export class SimulatedNode {
  readonly id: MemberId;
  readonly disk: Disk;
  readonly #world: World;
  readonly #options: RaftOptions;
  #raft: Raft | null = null;
  readonly #pauses = new PauseDetector();
  #incarnation = 0;
  #writing: LogWrite[] = [];
  #appliedThrough = 0;
  #drainDue = false;
  #wakeAt = Infinity;
  #pausedUntil = 0;
  #fetchesSnapshot = false;
  installs = 0;
  leadership: LeadershipStatus = { term: 0, leader: null, role: 'follower', isTransfer: false };

  constructor(world: World, options: RaftOptions, disk: Disk) {
    this.#world = world;
    this.#options = options;
    this.id = options.id;
    this.disk = disk;
  }

  get running(): boolean {
    return this.#raft !== null;
  }

  get leading(): boolean {
    return this.running && this.leadership.role === 'leader';
  }

  get applied(): number {
    return this.#appliedThrough;
  }

  status(): ReturnType<Raft['status']> | null {
    return this.#raft?.status() ?? null;
  }

  start(): void {
    if (this.running) return;
    this.#world.note(
      () => `${this.id} starts with ${this.disk.entries.length} entries, term ${this.disk.hardState.term}`,
    );
    this.#incarnation += 1;
    this.#appliedThrough = this.disk.snapshot.last.index;
    const recovered = this.disk.recover();
    const entries = [...this.disk.entries];
    this.#world.observe({ type: 'started', node: this.id, recovered, entries });
    this.leadership = { term: this.disk.hardState.term, leader: null, role: 'follower', isTransfer: false };
    this.#raft = Raft.restore(this.#options, recovered, this.#world.time.now, this.#appliedThrough);
    this.#drainSoon(0);
  }

  /** Writes in progress may have reached the disk, in order, without an acknowledgement. */
  crash(): void {
    if (!this.running) return;
    const kept = this.#world.random.between(0, this.#writing.length);
    this.#world.note(() => `${this.id} crashes, ${kept} of ${this.#writing.length} open writes survive`);
    for (const write of this.#writing.slice(0, kept)) this.disk.perform(write);
    this.#world.observe({ type: 'ended', node: this.id });
    this.#writing = [];
    this.#raft = null;
    this.#drainDue = false;
    this.#wakeAt = Infinity;
    this.#pausedUntil = 0;
    this.#fetchesSnapshot = false;
  }

  /** Pauses the process as SIGSTOP does: no input is lost, but all of it is processed late. */
  pause(forMs: number): void {
    this.#world.note(() => `${this.id} is paused for ${forMs} ms`);
    this.#pausedUntil = this.#world.time.now + forMs;
  }

  /** Takes a snapshot and trims a random part of the log. The core is informed slightly later. */
  compact(): void {
    const status = this.status();
    if (status === null || this.#world.time.now < this.#pausedUntil) return;
    if (status.lastApplied <= this.disk.snapshot.last.index || status.durableTerm < status.term) return;
    const base = this.#world.random.between(this.disk.base.index, status.lastApplied);
    this.#world.note(
      () => `${this.id} has a snapshot up to ${status.lastApplied} and its log from ${base} on`,
    );
    this.disk.compact(status, base);
    this.#later(this.#world.random.between(0, 20), () => this.step({ type: 'compacted', base }));
  }

  #fetchSnapshot(from: MemberId): void {
    const transfer = this.#fetchesSnapshot ? null : this.#world.transfer(from, this.id);
    if (transfer === null) return;
    this.#fetchesSnapshot = true;
    this.#later(transfer.tookMs, () => {
      this.#fetchesSnapshot = false;
      this.#install(transfer.snapshot);
    });
  }

  /** Installs the snapshot. The log may have caught up in the meantime, and is kept in that case. */
  #install(snapshot: Snapshot): void {
    const isNews = snapshot.last.index > this.disk.snapshot.last.index;
    if (!isNews || snapshot.term > (this.status()?.durableTerm ?? 0)) return;
    this.#world.invariants.installs(snapshot.last);
    this.#world.note(() => `${this.id} has fetched a snapshot up to ${describePosition(snapshot.last)}`);
    this.crash();
    this.disk.snapshot = snapshot;
    this.installs += 1;
    this.start();
  }

  step(input: RaftInput): void {
    this.#whenAwake(() => {
      this.#stepNow(input);
      this.#drainSoon(this.#world.random.chance(75) ? 0 : this.#world.random.between(1, 4));
    });
  }

  #stepNow(input: RaftInput): void {
    const { now } = this.#world.time;
    const forMs = this.#pauses.takePauseMs(now);
    if (forMs > 0) this.#raft?.step({ type: 'paused', forMs }, now);
    this.#raft?.step(input, now);
  }

  #whenAwake(run: () => void): void {
    const { time } = this.#world;
    const incarnation = this.#incarnation;
    if (time.now >= this.#pausedUntil) return run();
    time.after(this.#pausedUntil - time.now, () => {
      if (incarnation === this.#incarnation && this.running) this.#whenAwake(run);
    });
  }

  #later(delayMs: number, run: () => void): void {
    const incarnation = this.#incarnation;
    this.#world.time.after(delayMs, () => {
      if (incarnation === this.#incarnation && this.running) this.#whenAwake(run);
    });
  }

  #drainSoon(delayMs: number): void {
    if (this.#drainDue || !this.running) return;
    if (delayMs === 0) return this.#drain();
    this.#drainDue = true;
    this.#later(delayMs, () => {
      this.#drainDue = false;
      this.#drain();
    });
  }

  #drain(): void {
    if (this.#raft === null) return;
    const { invariants } = this.#world;
    // The core checks that a drain is empty if it has called it unnecessary.
    this.#raft.needsDrain(this.#world.time.now);
    const output = this.#raft.drain(this.#world.time.now);
    this.#pauses.expectTurnAt(output.wakeAt);
    this.#persist(output);
    if (output.leadership !== null) this.#announce(output.leadership);
    invariants.maxCommitted = Math.max(invariants.maxCommitted, this.#raft.status().commitIndex);
    for (const message of output.messages) {
      invariants.sends(message, this.disk);
      this.#world.observe({ type: 'sent', node: this.id, message });
      this.#world.send(message);
    }
    for (const fetch of output.fetches) this.#fetch(fetch);
    for (const peer of output.regressedPeers) {
      this.#world.note(() => `${this.id} finds that ${peer} has forgotten what it held`);
    }
    for (const settled of output.results) {
      this.#world.note(() => `${this.id} ${describeResult(settled)}`);
      this.#world.settle(this, settled);
    }
    if (output.snapshotFrom !== null) this.#fetchSnapshot(output.snapshotFrom);
    this.#apply(output);
    this.#world.observe({ type: 'turned', node: this.id, status: this.#raft.status() });
    this.#wakeLater(output.wakeAt);
    if (output.wakeAt > this.#world.time.now && this.#world.random.chance(5)) this.#checkRest(this.#raft);
  }

  /** Checks that a core has nothing to do or to send between a drain and its `wakeAt`. */
  #checkRest(raft: Raft): void {
    const { now } = this.#world.time;
    raft.step({ type: 'wake' }, now);
    const { wakeAt, ...said } = raft.drain(now);
    const nothing = { persist: null, messages: [], apply: [], fetches: [], results: [], regressedPeers: [] };
    const silence = { ...nothing, snapshotFrom: null, members: null, leadership: null };
    check(
      JSON.stringify(said) === JSON.stringify(silence),
      `${this.id} has more to say: ${JSON.stringify(said)}`,
    );
    check(wakeAt > now, `${this.id} wants to be woken at once`);
  }

  #announce(leadership: LeadershipStatus): void {
    this.leadership = leadership;
    this.#world.note(() => `${this.id} ${describeLeadership(this.id, leadership)}`);
    if (leadership.role === 'leader') {
      this.#world.invariants.leads(leadership.term, this.id, this.#incarnation);
    }
  }

  #persist(output: RaftOutput): void {
    const write = output.persist;
    if (write === null) return;
    this.#world.note(() => `${this.id} ${describeWrite(write)}`);
    this.#world.invariants.writes(write, this.disk, this.#writing);
    this.#world.observe({ type: 'persist', node: this.id, write });
    this.#writing.push(write);
    if (this.#writing.length === 1) this.#writeNext();
  }

  /** Writes complete in order. Sometimes several complete together with one acknowledgement. */
  #writeNext(): void {
    this.#later(this.#world.diskDelayMs(this.id), () => {
      const done = this.#writing.splice(0, this.#world.random.chance(30) ? 3 : 1);
      for (const write of done) this.disk.perform(write);
      const through = done[done.length - 1]?.seq;
      if (this.#writing.length > 0) this.#writeNext();
      if (through === undefined) return;
      this.#world.observe({ type: 'durable', node: this.id, through });
      this.step({ type: 'persisted', through });
    });
  }

  /**
   * Reads the disk when the response is created. By then the entries can be missing or be of another branch.
   */
  #fetch({ fetch, from, to, maxBytes }: LogFetch): void {
    this.#later(this.#world.diskDelayMs(this.id), () => {
      const entries = this.disk.read(from, to);
      const few = maxBytes < 1_000 ? entries.slice(0, 2) : entries;
      this.step({ type: 'fetched', fetch, entries: few });
    });
  }

  #apply(output: RaftOutput): void {
    for (const entry of output.apply) {
      check(entry.index === this.#appliedThrough + 1, `${this.id} applies ${entry.index} out of turn`);
      check(
        this.disk.termAt(entry.index) === entry.term,
        `${this.id} applies ${entry.index} before it is durable`,
      );
      this.#world.invariants.applies(entry);
      this.#world.observe({ type: 'applied', node: this.id, entry, digest: null });
      this.#appliedThrough = entry.index;
    }
    if (output.apply.length > 0) {
      const through = this.#appliedThrough;
      this.#later(this.#world.random.between(0, 2), () => this.step({ type: 'applied', through }));
    }
  }

  #wakeLater(at: number): void {
    const { time } = this.#world;
    if (at === this.#wakeAt) return;
    this.#wakeAt = at;
    this.#later(Math.max(0, at - time.now), () => {
      if (this.#wakeAt !== at || this.#raft === null) return;
      this.#wakeAt = Infinity;
      this.#stepNow({ type: 'wake' });
      this.#drain();
      check(this.#wakeAt > time.now, `${this.id} wants to be woken at once, again`);
    });
  }
}

import { createStateMachine } from '../../../src/kv/index.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import type { LogWrite } from '../../../src/raft/contract/io.ts';
import { Raft } from '../../../src/raft/raft.ts';
import type { MemberId } from '../../../src/raft/contract/types.ts';
import { CORE_LIMITS } from '../../../src/server/config/core-tuning.ts';
import type { ConnectionId, LoopEvent, LoopPorts } from '../../../src/server/runtime/core/loop-types.ts';
import { NodeMetrics } from '../../../src/server/runtime/metrics/node-metrics.ts';
import { NodeLoop } from '../../../src/server/loop/node-loop.ts';
import { PauseDetector } from '../../../src/server/loop/pause-detector.ts';
import type { ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/defaults.ts';
import { peekClusterTime } from '../../../src/wire/log/envelope.ts';
import type { PeerMessage } from '../../../src/wire/messages/peer-protocol.ts';
import { INITIAL_FEATURE_LEVEL } from '../../../src/wire/versions.ts';
import { Disk } from '../raft/disk.ts';
import type { EventQueue } from '../raft/event-queue.ts';
import type { Random } from '../raft/random.ts';
import { check } from './ledger.ts';
import { NEVER_FULL } from '../../support/client-memory.ts';
import { newScheduler, stepBudgets } from '../../support/scheduler.ts';

/** The environment of a process. */
export interface World {
  readonly time: EventQueue;
  readonly random: Random;
  readonly voters: readonly MemberId[];
  diskDelayMs(): number;
  carry(from: MemberId, to: MemberId, messages: readonly PeerMessage[]): void;
  tell(connection: ConnectionId, messages: readonly ServerMessage[]): void;
  stopped(id: MemberId): void;
  note(line: () => string): void;
}

export const HEARTBEAT_MS = 50;
const MAX_ELECTION_MS = 600;
/** A loop that requests this many immediate turns, without receiving or applying anything, is a busy loop. */
const MAX_TURNS_AT_ONCE = 20;
const LIMITS = { ...DEFAULT_LIMITS, maxRequestBytes: 200, maxInFlightPerConnection: 8 };

interface Running {
  readonly loop: NodeLoop;
  readonly machine: StateMachine;
  readonly pauses: PauseDetector;
}

/** A process that runs the node's loop. Its memory is lost when it ends. */
export class SimulatedServer {
  readonly id: MemberId;
  readonly #world: World;
  readonly #disk: Disk;
  #running: Running | null = null;
  /** The number of the current process. Events for an earlier one are ignored. */
  #incarnation = 0;
  #pausedUntil = 0;
  #inbox: LoopEvent[] = [];
  #turnDue = false;
  #wakeAt = Infinity;
  #turnsAtOnce = 0;
  #writing: LogWrite[] = [];
  #toPeers = new Map<MemberId, PeerMessage[]>();
  #toClients = new Map<ConnectionId, ServerMessage[]>();

  constructor(world: World, id: MemberId) {
    this.#world = world;
    this.id = id;
    this.#disk = new Disk({ voters: world.voters, outgoing: [], learners: [] });
  }

  get running(): Running | null {
    return this.#running;
  }

  get incarnation(): number {
    return this.#incarnation;
  }

  /** The end of the last or current pause. */
  get pausedUntil(): number {
    return this.#pausedUntil;
  }

  get leading(): boolean {
    return this.#running?.loop.view.isLeader ?? false;
  }

  start(): void {
    if (this.#running !== null) return;
    const { now } = this.#world.time;
    this.#world.note(() => `${this.id} starts with ${this.#disk.entries.length} entries`);
    this.#incarnation += 1;
    const machine = createStateMachine();
    const loop = new NodeLoop({
      raft: this.#restore(now),
      machine,
      ports: this.#ports(),
      options: this.#options(),
      now,
    });
    this.#running = { loop, machine, pauses: new PauseDetector() };
    this.#turnSoon(0);
  }

  /** Writes in progress may have reached the disk, in order, without an acknowledgement. */
  end(): void {
    if (this.#running === null) return;
    this.#world.note(() => `${this.id} ends`);
    const kept = this.#world.random.between(0, this.#writing.length);
    for (const write of this.#writing.slice(0, kept)) this.#disk.perform(write);
    this.#running = null;
    this.#incarnation += 1;
    this.#pausedUntil = 0;
    this.#writing = [];
    this.#inbox = [];
    this.#turnDue = false;
    this.#wakeAt = Infinity;
    this.#turnsAtOnce = 0;
  }

  /** Pauses the process as SIGSTOP does: its input waits in order. */
  pause(forMs: number): void {
    if (this.#running === null || this.#pausedUntil > this.#world.time.now) return;
    this.#world.note(() => `${this.id} is paused for ${forMs} ms`);
    this.#pausedUntil = this.#world.time.now + forMs;
    this.#later(forMs, () => {
      for (const event of this.#inbox.splice(0)) this.post(event);
    });
  }

  post(event: LoopEvent): void {
    if (this.#running === null) return;
    if (this.#world.time.now < this.#pausedUntil) {
      this.#inbox.push(event);
      return;
    }
    this.#turnsAtOnce = 0;
    this.#reportPause();
    this.#running.loop.step(event, this.#world.time.now);
    this.#turnSoon(this.#world.random.chance(80) ? 0 : this.#world.random.between(1, 3));
  }

  #reportPause(): void {
    const { now } = this.#world.time;
    const forMs = this.#running?.pauses.takePauseMs(now) ?? 0;
    if (forMs > 0) this.#running?.loop.step({ type: 'paused', forMs }, now);
  }

  #later(delayMs: number, run: () => void): void {
    const incarnation = this.#incarnation;
    this.#world.time.after(delayMs, () => {
      if (incarnation !== this.#incarnation) return;
      const asleepMs = this.#pausedUntil - this.#world.time.now;
      if (asleepMs > 0) this.#later(asleepMs, run);
      else run();
    });
  }

  #turnSoon(delayMs: number): void {
    if (this.#turnDue) return;
    this.#turnDue = true;
    this.#later(delayMs, () => {
      this.#turnDue = false;
      this.#turn();
    });
  }

  #turn(): void {
    const { now } = this.#world.time;
    const before = this.#running?.loop.applied.index;
    this.#reportPause();
    const wakeAt = this.#running?.loop.turn(now) ?? Infinity;
    this.#running?.pauses.expectTurnAt(wakeAt);
    if (this.#running?.loop.applied.index !== before) this.#turnsAtOnce = 0;
    this.#flush();
    if (this.#running === null) return;
    check(!Number.isNaN(wakeAt), `${this.id} does not know when to wake`);
    if (wakeAt <= now) {
      this.#turnsAtOnce += 1;
      check(this.#turnsAtOnce < MAX_TURNS_AT_ONCE, `${this.id} spins`);
      return this.#turnSoon(0);
    }
    this.#turnsAtOnce = 0;
    if (wakeAt === this.#wakeAt) return;
    this.#wakeAt = wakeAt;
    this.#later(wakeAt - now, () => {
      if (this.#wakeAt !== wakeAt) return;
      this.#wakeAt = Infinity;
      this.#turnSoon(0);
    });
  }

  #flush(): void {
    for (const [to, messages] of this.#toPeers) this.#world.carry(this.id, to, messages);
    for (const [connection, messages] of this.#toClients) this.#world.tell(connection, messages);
    this.#toPeers = new Map();
    this.#toClients = new Map();
  }

  #ports(): LoopPorts {
    return {
      membersChanged: () => {},
      featureLevel: () => INITIAL_FEATURE_LEVEL,
      persist: (write) => {
        this.#writing.push(write);
        this.#later(this.#world.diskDelayMs(), () => {
          this.#disk.perform(write);
          this.#writing.shift();
          this.post({ type: 'persisted', through: write.seq });
        });
      },
      fetch: ({ fetch, from, to }) =>
        this.#later(this.#world.diskDelayMs(), () => {
          this.post({ type: 'fetched', fetch, entries: this.#disk.entries.slice(from - 1, to) });
        }),
      applied: () => {},
      reportDigest: () => {},
      needsSnapshot: () => {
        throw new Error('no log is compacted');
      },
      sendToPeer: (peer, message) => queue(this.#toPeers, peer, message),
      responseMemory: NEVER_FULL,
      scheduler: newScheduler({ budgets: stepBudgets(2) }),
      sendToClient: (connection, message) => queue(this.#toClients, connection, message),
      closeClient: () => {
        throw new Error('no client misbehaves');
      },
      usableDiskBytes: () => Infinity,
      stopped: () => this.#later(0, () => this.#world.stopped(this.id)),
    };
  }

  #restore(now: number): Raft {
    return Raft.restore(
      {
        id: this.id,
        heartbeatMs: HEARTBEAT_MS,
        minElectionTimeoutMs: 300,
        maxElectionTimeoutMs: MAX_ELECTION_MS,
        maxWritesInFlight: 1,
        windowMessages: 8,
        windowBytes: 4_096,
        maxAppendBytes: 1_024,
        maxUncommittedBytes: 2_048,
        maxTailBytes: 8_192,
        checkInvariants: 'cheap',
        random: this.#world.random.uint32,
      },
      this.#disk.recover(),
      now,
    );
  }

  #options(): ConstructorParameters<typeof NodeLoop>[0]['options'] {
    let clusterTimeMs = 0;
    for (const entry of this.#disk.entries) {
      if (entry.kind === 'command') clusterTimeMs = Math.max(clusterTimeMs, peekClusterTime(entry.data));
    }
    return {
      identity: { self: this.id, clusterId: 'c', client: '' },
      meters: new NodeMetrics(),
      limits: LIMITS,
      ...CORE_LIMITS,
      history: { keptMs: 60_000, keptRevisions: 20, keptBytes: Infinity },
      clusterTimeMs,
      restored: { index: 0, term: 0 },
      heartbeatMs: HEARTBEAT_MS,
      maxElectionTimeoutMs: MAX_ELECTION_MS,
    };
  }

  /** Returns the stamps of the log on disk, in order. */
  stamps(): number[] {
    return this.#disk.entries.flatMap((entry) =>
      entry.kind === 'command' ? [peekClusterTime(entry.data)] : [],
    );
  }
}

function queue<K, M>(queues: Map<K, M[]>, to: K, message: M): void {
  const messages = queues.get(to);
  if (messages === undefined) queues.set(to, [message]);
  else messages.push(message);
}

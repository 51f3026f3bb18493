/**
 * One run in which SDK clients are paused again and again, with writes in flight and with new ones afterward.
 * In half of the runs, some pauses begin or end during a leader change or an outage.
 */
import { createDb, type Db } from '../../../../src/client/db.ts';
import { SESSION_TTL_MS } from '../../../../src/client/engine/rules/timeouts-and-limits.ts';
import type { EngineDriver } from '../../../../src/client/requests/driver.ts';
import { DEFAULT_TIMEOUT_MS } from '../../../../src/wire/defaults.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import { formatEndpoint } from '../../../../src/wire/names/endpoints.ts';
import type { Observation } from '../../invariants/model/invariant.ts';
import type { Network } from '../../network/network.ts';
import { HEALTHY_LINKS } from '../../network/network-conditions.ts';
import type { SimulatedSocket } from '../../network/simulated-socket.ts';
import type { ScenarioPlan } from '../../node/scenario.ts';
import { OperatorScenario } from '../../workload/operator-scenario.ts';
import { simulatedDriver } from '../../workload/recording/simulated-client.ts';
import { putOf } from './draw-write.ts';
import { OrderInvariants } from './order-invariants.ts';
import { PausingHost } from './pausing-host.ts';

const NODE_COUNT = 3;
const CLIENT_COUNT = 12;
/** No pause begins after this time. */
const LAST_PAUSE_AT_MS = 150_000;
/** Each client draws its pauses from one range. A node closes a connection that is idle for 30 s. */
const PAUSE_RANGES_MS = [
  [5_000, 20_000],
  [20_000, SESSION_TTL_MS],
  [SESSION_TTL_MS, 75_000],
  [5_000, 75_000],
] as const;
/** A write with this timeout is still retried after a freeze. */
const LONG_TIMEOUT_MS = 120_000;
/** The time after an outage in which clients reconnect, and their writes may still fail. */
const RECOVERY_MS = 2_000;
/** The run is long and mostly idle, so frequent heartbeats and snapshots would take most of its CPU time. */
const SETTINGS = {
  heartbeatMs: 250,
  minElectionTimeoutMs: 750,
  maxElectionTimeoutMs: 1_250,
  snapshotLogBytes: 100_000,
};

interface Client {
  readonly machine: PausingHost;
  readonly driver: EngineDriver;
  readonly db: Db;
  /** The sockets that the client has dialed, until a pause outlasts the node's side of them. */
  readonly sockets: Set<SimulatedSocket>;
}

export class PauseRun extends OperatorScenario {
  readonly #invariants = new OrderInvariants(() => this.kernel.now());
  readonly #situations = new Map<string, number>();
  readonly #outagePercent = this.draws.pick([0, 10]);
  /** Writes that start at or after this time must succeed. Infinite during an outage. */
  #healthySinceMs = 0;

  constructor(plan: ScenarioPlan) {
    const settingsOf: ScenarioPlan['settingsOf'] = () =>
      plan.settingsOf(NODE_COUNT).map((settings) => ({ ...settings, ...SETTINGS }));
    const tuning = { ...plan.tuning, runtimeTuning: {} };
    super({ ...plan, settingsOf, tuning, linkQuality: HEALTHY_LINKS }, 'paused clients');
  }

  protected override counts() {
    const { writes, lastIndex } = this.#invariants;
    return {
      operations: writes.length,
      committed: lastIndex,
      situations: Object.fromEntries(this.#situations),
    };
  }

  protected override check(seen: Observation): void {
    if (seen.type === 'applied') this.#invariants.onApplied(seen.entry);
  }

  protected override async play(): Promise<void> {
    await this.bootstrap();
    const clients = Array.from({ length: CLIENT_COUNT }, (_, i) => this.#connect(`c${i + 1}`));
    await Promise.all(clients.map((client) => this.#keepPausing(client)));
    await this.settle();
    await this.until(() => this.#invariants.writes.every(({ settled }) => settled !== null));
  }

  #connect(host: string): Client {
    const { kernel } = this;
    const machine = new PausingHost(host, kernel);
    const sockets = new Set<SimulatedSocket>();
    const dial: Network['dial'] = (from, address) => {
      const socket = this.network.dial(from, address);
      sockets.add(socket);
      return socket;
    };
    const endpoints = this.nodes.map(({ settings }) => formatEndpoint(settings.clientListen));
    const discover = this.draws.chance(75);
    const seeds = discover ? endpoints : [this.draws.pick(endpoints)];
    const reach = { seeds, discover, sessions: true, sessionTtlMs: SESSION_TTL_MS };
    const driver = simulatedDriver(machine, { kernel, network: { dial } }, this.random.stream(host), reach);
    return { machine, driver, db: createDb(driver, DEFAULT_TIMEOUT_MS, host), sockets };
  }

  async #keepPausing(client: Client): Promise<void> {
    const { draws, operator } = this;
    const [minPauseMs, maxPauseMs] = draws.pick(PAUSE_RANGES_MS);
    const briefWakeUpPercent = draws.pick([0, 30, 80]);
    await this.#writeBurst(client);
    while (this.kernel.now() < LAST_PAUSE_AT_MS) {
      if (draws.chance(40)) await operator.pause(draws.below(20_000));
      if (draws.chance(60)) void this.#writeBurst(client);
      for (;;) {
        // The pause begins before the latest writes are sent, while they are in flight, or after them.
        if (draws.chance(85)) await operator.pause(draws.pick([0, 1, 3, 20]));
        await this.#pause(client, draws.between(minPauseMs, maxPauseMs));
        if (!draws.chance(briefWakeUpPercent) || this.kernel.now() >= LAST_PAUSE_AT_MS) break;
        if (draws.chance(50)) void this.#writeBurst(client);
        this.#resume(client);
      }
      await this.#resumeAndWrite(client);
    }
  }

  async #pause({ machine, sockets }: Client, forMs: number): Promise<void> {
    const { draws, kernel } = this;
    const { host } = machine;
    const kind = draws.pick(['freeze', 'sleep'] as const);
    this.note(() => `${host} pauses for ${forMs} ms (${kind})`);
    machine.pause(kind, forMs);
    const isWriting = this.#invariants.writes.some(
      ({ client, settled }) => settled === null && client === host,
    );
    if (isWriting && forMs > SESSION_TTL_MS) {
      this.#count(`${kind}s beyond the session TTL with pending writes`);
    }
    if (draws.chance(this.#outagePercent)) {
      const delayMs = draws.pick([0, forMs - draws.below(2_000)]);
      this.operator
        .pause(delayMs)
        .then(() => this.#injectOutage())
        .catch(kernel.fail);
    }
    await this.operator.pause(forMs);
    // If the node's last responses and its close were lost, the client gets a reset later or nothing at all.
    const close = draws.pick(['delivered', 'delivered', 'reset', 'lost'] as const);
    for (const socket of sockets) {
      if (socket.other?.isOpen !== false) continue;
      sockets.delete(socket);
      if (close === 'delivered' || !socket.isOpen) continue;
      this.note(() => `${host} misses the close of ${socket.other?.owner.host} (${close})`);
      this.#count('closes missed by paused clients');
      socket.pause();
      if (close === 'reset') this.network.runLater(socket, draws.between(1, 50), () => socket.reset());
    }
  }

  #resume({ machine }: Client): void {
    const first = this.draws.pick(['timers', 'events'] as const);
    this.note(() => `${machine.host} resumes, ${first} first`);
    machine.resume(first);
  }

  async #resumeAndWrite(client: Client): Promise<void> {
    const { draws } = this;
    if (draws.chance(40)) {
      this.#resume(client);
      await this.operator.pause(draws.pick([0, 1, 30, 1_000]));
      return await this.#writeBurst(client);
    }
    const written = this.#writeBurst(client);
    // The application's turn may end before the event loop reaches its timers and sockets.
    if (draws.chance(50)) client.driver.flush();
    this.#resume(client);
    await written;
  }

  async #writeBurst(client: Client): Promise<void> {
    const length = this.draws.between(1, 4);
    await Promise.all(Array.from({ length }, () => this.#write(client))).catch(this.kernel.fail);
  }

  async #write({ machine, db }: Client): Promise<void> {
    const { host, pauseCount } = machine;
    const calledAtMs = this.kernel.now();
    const key = `${host}/${this.draws.below(2)}`;
    const value = `${this.#invariants.writes.length}`;
    const write = this.#invariants.onCalled(host, putOf(key, value), [key]);
    const options = this.draws.chance(40) ? { timeoutMs: LONG_TIMEOUT_MS } : {};
    this.note(() => `${host} starts write ${write.id} to ${key} with ${JSON.stringify(options)}`);
    try {
      const { revision } = await db.put(key, value, options);
      this.note(() => `${host} completes write ${write.id}`);
      this.#invariants.onSucceeded(write, revision);
    } catch (error) {
      if (!QuorateError.is(error)) throw error;
      this.note(() => `${host} fails write ${write.id} with ${error.code} (${error.outcome})`);
      this.#count(`${error.outcome} writes of paused clients`);
      const mayFail = machine.pauseCount > pauseCount || calledAtMs < this.#healthySinceMs;
      this.#invariants.onFailed(write, error, mayFail);
    }
  }

  /** Fails one node, which is often the leader, or all nodes. Does nothing during another outage. */
  async #injectOutage(): Promise<void> {
    if (this.#healthySinceMs === Infinity) return;
    this.#healthySinceMs = Infinity;
    this.#count('outages with paused clients');
    const kind = this.draws.pick(['crash', 'cut', 'sleep', 'full restart'] as const);
    if (kind === 'full restart') {
      for (const node of this.nodes) node.crash('kill');
      await this.operator.pause(this.draws.pick([1_000, 8_000, 45_000]));
      for (const node of this.nodes) node.start();
    } else {
      await this.injectFault(kind);
    }
    await this.settle();
    this.#healthySinceMs = this.kernel.now() + RECOVERY_MS;
  }

  #count(situation: string): void {
    this.#situations.set(situation, (this.#situations.get(situation) ?? 0) + 1);
  }
}

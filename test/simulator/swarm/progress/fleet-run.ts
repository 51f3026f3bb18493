/**
 * One run in which a fleet keeps its registrations, while leadership transfers, restarts and false reconnects
 * start one grace period after another (server/loop/leader/fleet-grace.ts).
 */
import { invariant } from '../../../../src/base/assert.ts';
import { MAX_GRACE_MS, MAX_OVERDUE_MS } from '../../../../src/server/loop/leader/fleet-grace.ts';
import type { QuorateError } from '../../../../src/wire/errors.ts';
import { encodeClientMessages } from '../../../../src/wire/messages/client-codec.ts';
import { encodeOperation } from '../../../../src/wire/operations/operation-codec.ts';
import { CLIENT_PROTOCOL } from '../../../../src/wire/versions.ts';
import { gracePeriodMs } from '../../invariants/service/grace-bounds.ts';
import { MAX_LATENESS_MS } from '../../invariants/service/lease-expiry.ts';
import type { SimulatedSocket } from '../../network/simulated-socket.ts';
import { observeClients, peakGraceDelayMs } from '../../node/observed-clients.ts';
import type { ScenarioPlan } from '../../node/scenario.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { ClientHost } from '../../workload/recording/simulated-client.ts';
import { ProgressScenario } from './progress-scenario.ts';

type Disruption = 'transfer' | 'stop' | 'crash' | 'full restart';

/** Each run draws its disruptions from one of these lists. With the first, it has only false reconnects. */
const MIXES: readonly (readonly Disruption[])[] = [
  [],
  ['transfer'],
  ['transfer', 'transfer', 'transfer', 'stop', 'crash'],
  ['transfer', 'transfer', 'transfer', 'stop', 'crash', 'full restart'],
];
/** The leader counts sessions as clients, so idle sessions enlarge a fleet at little CPU cost. */
const FLEETS = [
  { clientCount: 33, idleSessionCount: 0 },
  { clientCount: 3, idleSessionCount: 32 },
  { clientCount: 3, idleSessionCount: 300 },
  { clientCount: 3, idleSessionCount: 1_500 },
];
/** Long enough for a lease that is abandoned in the first seconds to exceed its bound. */
const DISRUPTED_MS = MAX_OVERDUE_MS + 10_000;
/** The election after a transfer takes a few round trips and syncs. */
const TRANSFER_MS = 100;
/** A stopping node waits up to 3 s for its clients. */
const STOP_MS = 3_500;
/** The longest backoff of a client without a connection. */
const REDIAL_MS = 1_000;
const FALSE_RECONNECT_INTERVAL_MS = 700;
/** A node closes a connection that is idle for 30 s. */
const PING_INTERVAL_MS = 25_000;
/** The run is long and mostly idle, so frequent heartbeats would take most of its CPU time. */
const TIMING = { heartbeatMs: 250, minElectionTimeoutMs: 750, maxElectionTimeoutMs: 1_250 };
const IDLE_SESSION_TTL_MS = 600_000;

export class FleetRun extends ProgressScenario {
  protected override readonly probeAfterMs = 8_000;
  #hasGraceEnded = false;

  constructor(plan: ScenarioPlan) {
    const settingsOf: ScenarioPlan['settingsOf'] = (size) =>
      plan.settingsOf(size).map((settings) => ({ ...settings, ...TIMING }));
    super({ ...plan, settingsOf, tuning: { ...plan.tuning, runtimeTuning: {} } }, 'fleet');
  }

  override ended(node: SimulatedNode, error: QuorateError | null): void {
    if (error === null) node.start();
    else super.ended(node, error);
  }

  protected override async play(): Promise<void> {
    await this.bootstrap();
    const { clientCount, idleSessionCount } = this.draws.pick(FLEETS);
    await this.#openIdleSessions(idleSessionCount);
    this.startChecks(this.#registerFleet(clientCount));
    const untilMs = this.steadyMs + DISRUPTED_MS;
    const mix = this.draws.pick(MIXES);
    const disruptions = mix.length === 0 ? [] : [this.#keepDisrupting(mix, untilMs)];
    if (mix.length === 0 || this.draws.chance(30)) disruptions.push(this.#keepReconnecting(untilMs));
    await Promise.all(disruptions);
    // Once the last grace period has ended, the ordinary bound applies again.
    await this.operator.pause(REDIAL_MS + gracePeriodMs(observeClients(this).peakCount));
    this.#hasGraceEnded = true;
    await this.operator.pause(MAX_LATENESS_MS);
    if (this.peakLeaseLatenessMs >= MAX_GRACE_MS) this.count('leases overdue through several grace periods');
  }

  protected override maxLeaseLatenessMs(): number {
    return MAX_LATENESS_MS + (this.#hasGraceEnded ? 0 : peakGraceDelayMs(this));
  }

  async #openIdleSessions(length: number): Promise<void> {
    const operation = encodeOperation({ type: 'sessionOpen', ttlMs: IDLE_SESSION_TTL_MS });
    await Promise.all(
      Array.from({ length }, () => this.operator.sendUnrecorded({ kind: 'repeat', operation })),
    );
    const isOpen = this.nodes.some(({ running }) => (running?.runtime?.machine.sessionCount ?? 0) >= length);
    invariant(isOpen, 'the idle sessions must be open');
  }

  /** Starts the clients, and returns their keys. */
  #registerFleet(length: number): readonly string[] {
    const hosts = Array.from({ length }, (_, i) => `f${i + 1}`);
    for (const host of hosts) this.register(host, this.connect(host), [host]);
    return hosts;
  }

  async #keepDisrupting(mix: readonly Disruption[], untilMs: number): Promise<void> {
    const maxIntervalMs = this.draws.pick([3_000, 5_000, 12_000]);
    while (this.steadyMs < untilMs) {
      await this.operator.pause(this.draws.between(maxIntervalMs / 2, maxIntervalMs));
      await this.#disrupt(this.draws.pick(mix));
    }
  }

  async #disrupt(kind: Disruption): Promise<void> {
    const { draws, nodes } = this;
    const leader = nodes.find(({ isLeader }) => isLeader);
    if (leader === undefined) return;
    const { heartbeatMs, maxElectionTimeoutMs } = leader.settings;
    const follower = draws.pick(nodes.filter((node) => node !== leader));
    if (kind === 'transfer') {
      leader.transferLeadership(follower.id);
      // The new leader continues from the cluster time of the last heartbeat.
      await this.allowOutage(heartbeatMs + TRANSFER_MS);
      if (follower.isLeader) this.count('leadership transfers with a fleet');
      return;
    }
    const target = draws.pick([leader, follower]);
    if (kind === 'stop') {
      target.stop();
      await this.allowOutage(STOP_MS);
    } else {
      for (const node of kind === 'crash' ? [target] : nodes) {
        node.crash(draws.pick(['kill', 'power cut'] as const));
      }
      await this.allowOutage(draws.between(100, 2_000));
      for (const node of nodes) node.start();
      // invariants/service/liveness.ts allows the same time for an election.
      await this.allowOutage(4 * maxElectionTimeoutMs);
    }
    this.count('restarts with a fleet');
  }

  /** Opens more and more connections that falsely claim `isReconnecting`, and keeps them open. */
  async #keepReconnecting(untilMs: number): Promise<void> {
    const host = new ClientHost('impostor', this.kernel);
    const { min: minProtocol, max: maxProtocol } = CLIENT_PROTOCOL;
    const hello = { type: 'hello', minProtocol, maxProtocol, client: host.host, clusterId: null } as const;
    while (this.steadyMs < untilMs) {
      for (const { settings } of this.nodes.filter(({ isLeader }) => isLeader)) {
        const socket = this.network.dial(host, settings.clientListen);
        socket.on('error', () => {});
        socket.on('open', () => {
          socket.send(encodeClientMessages([{ ...hello, isReconnecting: true }]));
          this.count('false reconnects');
          this.#keepPinging(socket);
        });
      }
      await this.operator.pause(FALSE_RECONNECT_INTERVAL_MS);
    }
  }

  #keepPinging(socket: SimulatedSocket): void {
    this.kernel.schedule(PING_INTERVAL_MS, () => {
      socket.send(encodeClientMessages([{ type: 'ping', nonce: 0 }]));
      this.#keepPinging(socket);
    });
  }
}

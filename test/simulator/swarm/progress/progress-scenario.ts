/**
 * The checks of the runs in which a client, failovers or a faulty minority could hold up the other clients:
 *
 * - An abandoned lease and a key with a TTL expire within a bound.
 * - Every healthy node keeps completing a write and a linearizable read of another principal.
 * - The key of a lease that is being renewed is never deleted.
 *
 * The bounds are in *steady time*: the simulator's time, without a fixed allowance for each outage that the
 * run injects. Neither cluster time nor commit latency affects it, so a node that stops its clock or applies
 * entries slowly gains no time, as it would in invariants/service/lease-expiry.ts and key-expiry.ts.
 */

import { createDb } from '../../../../src/client/db.ts';
import { writePayload } from '../../../../src/client/engine/rules/request-payload.ts';
import type { EngineDriver } from '../../../../src/client/requests/driver.ts';
import type { StateLimits } from '../../../../src/kv/cost/limits.ts';
import type { StateMachine } from '../../../../src/kv/state-machine.ts';
import { DEFAULT_TIMEOUT_MS } from '../../../../src/wire/defaults.ts';
import { formatEndpoint } from '../../../../src/wire/names/endpoints.ts';
import { InvariantViolation, type Observation } from '../../invariants/model/invariant.ts';
import { Availability } from '../../invariants/service/availability.ts';
import { ABANDONED_TTL_MS, RENEWED_TTL_MS } from '../../invariants/service/impaired-leases.ts';
import { MAX_LATENESS_MS } from '../../invariants/service/lease-expiry.ts';
import type { ScenarioPlan } from '../../node/scenario.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { LeaseProber, REGISTERED_KEY } from '../../workload/lease-prober.ts';
import { OperatorScenario } from '../../workload/operator-scenario.ts';
import { Prober } from '../../workload/prober.ts';
import type { HistorySink } from '../../workload/recording/call-recorder.ts';
import { ClientHost, simulatedDriver } from '../../workload/recording/simulated-client.ts';
import { bytes, getQuery } from '../../workload/requests/keys.ts';

// Guarantees: LEASE-3, LEASE-4
const LEASE_EXPIRES = 'an abandoned lease expires in bounded real time';
// Guarantees: TTL-3
const KEY_EXPIRES = 'a key expires in bounded real time';
const REGISTRATION_SURVIVES = 'a live registration survives failovers and other clients';
const OTHERS_ARE_SERVED = 'other clients keep completing requests';

const CHECK_INTERVAL_MS = 100;
const REGISTRATION_CHECK_INTERVAL_MS = 1_000;
const PROBE_TIMEOUT_MS = 1_500;
/** A probe must succeed this soon after it is due. That allows a retry if an outage has made it time out. */
const SERVED_WITHIN_MS = 2_000;
const EXPIRING_KEY = 'expiring';
const PAGE = { maxPageRecords: 1, maxPageBytes: 1_024 };
/** These runs have thousands of keys or sessions, so frequent snapshots would take most of their CPU time. */
const SNAPSHOT_LOG_BYTES = 100_000;

export abstract class ProgressScenario extends OperatorScenario {
  /** The time from a node's last response to its next probe. */
  protected abstract readonly probeAfterMs: number;
  /** The name of the invariant that `maxLeaseLatenessMs` belongs to. */
  protected readonly leaseInvariant: string = LEASE_EXPIRES;
  /** How long after its TTL a key may still exist, in steady time. */
  protected maxKeyLatenessMs = MAX_LATENESS_MS;
  /** The highest lateness that an abandoned lease has reached. */
  protected peakLeaseLatenessMs = 0;
  /** The sum of all allowances, including the part of the current one that is still to come. */
  #allowedMs = 0;
  #allowedUntilMs = 0;
  #appliedIndex = 0;
  #callCount = 0;

  constructor(plan: ScenarioPlan, name: string, stateLimits?: StateLimits) {
    const settingsOf: ScenarioPlan['settingsOf'] = (size) =>
      plan.settingsOf(size).map((settings) => ({ ...settings, snapshotLogBytes: SNAPSHOT_LOG_BYTES }));
    super({ ...plan, settingsOf }, name, stateLimits);
  }

  /** Returns how long after its TTL an abandoned lease may still exist, in steady time. */
  protected abstract maxLeaseLatenessMs(): number;

  protected override counts() {
    const situations = Object.fromEntries(this.situations);
    return { operations: this.#callCount, committed: this.#appliedIndex, situations };
  }

  protected override check(seen: Observation): void {
    if (seen.type === 'applied') this.#appliedIndex = Math.max(this.#appliedIndex, seen.entry.index);
  }

  protected get steadyMs(): number {
    return Math.max(this.kernel.now(), this.#allowedUntilMs) - this.#allowedMs;
  }

  /** Stops steady time for the next `forMs`, and waits until it runs again. Calls must not overlap. */
  protected async allowOutage(forMs: number): Promise<void> {
    this.#allowedMs += forMs;
    this.#allowedUntilMs = this.kernel.now() + forMs;
    await this.operator.pause(forMs);
  }

  /** Creates an SDK client. Clients on the same host have the same principal. */
  protected connect(host: string, instance = 0): EngineDriver {
    const seeds = this.nodes.map(({ settings }) => formatEndpoint(settings.clientListen));
    const reach = { seeds, discover: true, sessions: true, sessionTtlMs: 60_000 };
    const draws = this.random.stream(`${host} ${instance}`);
    return simulatedDriver(new ClientHost(host, this.kernel), this, draws, reach);
  }

  /** Keeps each key registered on a lease of its own until the run ends. */
  protected register(host: string, driver: EngineDriver, keys: readonly string[]): void {
    const db = createDb(driver, DEFAULT_TIMEOUT_MS, host);
    const onError = (error: Error): void => this.note(() => `${host} reports: ${error.message}`);
    for (const key of keys) {
      db.keepRegistered(key, 'alive', { ttlMs: RENEWED_TTL_MS, onError }).catch(this.kernel.fail);
    }
  }

  /** Starts the checks, which last until the run ends. `registeredKeys` must never be deleted. */
  protected startChecks(registeredKeys: readonly string[] = [], healthyNodes = this.nodes): void {
    const recording: HistorySink = {
      kernel: this.kernel,
      record: () => {},
      rejected: () => {},
      nextCallId: () => (this.#callCount += 1),
      note: (line) => this.note(line),
      fail: this.kernel.fail,
    };
    const checks = [
      this.#checkService(recording, healthyNodes),
      this.#checkLeaseExpiry(recording),
      this.#checkRegistrations([REGISTERED_KEY, ...registeredKeys]),
    ];
    // A stopped clock violates the key's bound first, so only runs without the key can test the lease's.
    if (this.draws.chance(50)) checks.push(this.#checkKeyExpiry());
    Promise.all(checks).catch(this.kernel.fail);
  }

  async #checkService(recording: HistorySink, nodes: readonly SimulatedNode[]): Promise<void> {
    const service = new Availability(this.probeAfterMs + SERVED_WITHIN_MS, {
      invariant: OTHERS_ARE_SERVED,
      probeAfterMs: this.probeAfterMs,
    });
    const probers = new Map(
      nodes.map(({ id, settings }) => {
        const node = { id, endpoints: [formatEndpoint(settings.clientListen)] };
        return [id, new Prober({ node, world: this, random: this.random, recording })];
      }),
    );
    service.setHealthy([...probers.keys()], this.steadyMs);
    while (!this.isOver) {
      service.check(this.steadyMs);
      for (const id of service.nodesToProbe(this.steadyMs)) {
        probers.get(id)?.probe(PROBE_TIMEOUT_MS, () => service.onServed(id, this.steadyMs));
      }
      await this.operator.pause(CHECK_INTERVAL_MS);
    }
  }

  async #checkLeaseExpiry(recording: HistorySink): Promise<void> {
    const leases = new LeaseProber('p-leases', this.connect('p-leases'), recording);
    leases.start();
    while (!this.isOver) {
      await this.operator.pause(CHECK_INTERVAL_MS);
      if (leases.abandoned === null) continue;
      const query = { type: 'leaseInspect', id: leases.abandoned.id, after: null } as const;
      const lateMs = await this.awaitExpiry(
        this.leaseInvariant,
        () => this.maxLeaseLatenessMs(),
        (machine) => machine.query(query, PAGE).lease !== null,
      );
      this.peakLeaseLatenessMs = Math.max(this.peakLeaseLatenessMs, lateMs);
      leases.onAbandonedExpired();
    }
  }

  async #checkKeyExpiry(): Promise<void> {
    const key = bytes(EXPIRING_KEY);
    const put = { type: 'put', key, value: key, conditions: [], returnPrevious: false } as const;
    const write = writePayload({ ...put, ttlMs: ABANDONED_TTL_MS });
    while (!this.isOver) {
      await this.operator.pause(CHECK_INTERVAL_MS);
      if ((await this.operator.sendUnrecorded(write)) === null) continue;
      await this.awaitExpiry(
        KEY_EXPIRES,
        () => this.maxKeyLatenessMs,
        (machine) => createRevisionOf(machine, EXPIRING_KEY) !== undefined,
      );
    }
  }

  /** Waits for the expiry of a lease, session or key that was just created, and returns its lateness. */
  protected async awaitExpiry(
    invariant: string,
    maxLatenessMs: () => number,
    exists: (machine: StateMachine) => boolean,
  ): Promise<number> {
    const dueMs = this.steadyMs + ABANDONED_TTL_MS;
    while (exists(await this.#nextState())) {
      if (this.steadyMs - dueMs <= maxLatenessMs()) continue;
      const detail = `still not expired ${(this.steadyMs - dueMs).toFixed(0)} ms after its TTL, not counting injected outages`;
      throw new InvariantViolation(invariant, null, this.kernel.now(), detail);
    }
    return this.steadyMs - dueMs;
  }

  /** The SDK creates a deleted key again, so a deletion shows as a new `createRevision`. */
  async #checkRegistrations(keys: readonly string[]): Promise<void> {
    const firstRevisions = new Map<string, number | undefined>();
    while (!this.isOver) {
      const machine = await this.#nextState();
      for (const key of keys) {
        const revision = createRevisionOf(machine, key);
        if (revision !== (firstRevisions.get(key) ?? revision)) {
          throw new InvariantViolation(REGISTRATION_SURVIVES, null, this.kernel.now(), `${key} was deleted`);
        }
        firstRevisions.set(key, revision);
      }
      await this.operator.pause(REGISTRATION_CHECK_INTERVAL_MS);
    }
  }

  /**
   * Waits for the next check at which a node has the newest state and no partly applied entry, and returns
   * its state machine.
   */
  async #nextState(): Promise<StateMachine> {
    for (;;) {
      await this.operator.pause(CHECK_INTERVAL_MS);
      const machine = this.nodes
        .flatMap(({ running }) => running?.runtime?.machine ?? [])
        .find(({ appliedIndex, isUnfinished }) => appliedIndex >= this.#appliedIndex && !isUnfinished);
      if (machine !== undefined) return machine;
    }
  }
}

function createRevisionOf(machine: StateMachine, key: string): number | undefined {
  const found = machine.query(getQuery(key), PAGE);
  return found.type === 'get' ? found.records[0]?.createRevision : undefined;
}

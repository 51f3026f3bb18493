/**
 * One run in which several clients contend for a lock, an election and a semaphore through the SDK, and give
 * up at random moments. Meanwhile responses are lost, and nodes crash, sleep, are isolated and lose their
 * directory.
 */
import type { LockHandle, LockOptions } from '../../../../src/client/coordination/lock-handle.ts';
import { createDb, type Db } from '../../../../src/client/db.ts';
import { isTransient } from '../../../../src/client/engine/rules/retry-policy.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import { formatEndpoint } from '../../../../src/wire/names/endpoints.ts';
import { InvariantViolation, type Observation } from '../../invariants/model/invariant.ts';
import type { ScenarioPlan } from '../../node/scenario.ts';
import { OperatorScenario } from '../../workload/operator-scenario.ts';
import { CALL_TIMEOUT_MS } from '../../workload/recording/client-runtime.ts';
import { ClientHost, simulatedDriver } from '../../workload/recording/simulated-client.ts';

// Guarantees: SAFETY-5, LOCK-1
export const HOLDERS_WITHIN_LIMIT = 'a lock or semaphore has no more holders than permits';
// Guarantees: LOCK-6
export const NOTHING_LEFT = 'a client that releases or gives up leaves no key and no lease';

const HOSTS = ['l1', 'l2', 'l3', 'l4'];
/** The load and the faults end after this many calls, which bounds the CPU time of a seed. */
const MAX_CALLS = 400;
/** Shorter than a failover. */
const SHORT_TTL_MS = 300;
/**
 * These outlast the run, so that no expiry hides a leak. The second marks the leases of a client without a
 * session.
 */
const LONG_TTL_MS = 3_600_000;
const SESSIONLESS_TTL_MS = 3_000_000;
const CLEANUP_MS = 15_000;

interface Resource {
  readonly name: string;
  readonly permits: number;
  readonly holders: Set<LockHandle>;
  readonly acquire: (db: Db, options: LockOptions) => Promise<LockHandle | undefined>;
}

export class LockRun extends OperatorScenario {
  readonly #steps = this.random.stream('lock steps');
  readonly #resources = createResources();
  #callCount = 0;
  #lastIndex = 0;

  constructor(plan: ScenarioPlan) {
    super(plan, 'locks');
  }

  protected override counts() {
    return {
      operations: this.#callCount,
      committed: this.#lastIndex,
      situations: Object.fromEntries(this.situations),
    };
  }

  protected override check(seen: Observation): void {
    if (seen.type === 'applied') this.#lastIndex = Math.max(this.#lastIndex, seen.entry.index);
  }

  protected override async play(): Promise<void> {
    await this.bootstrap();
    const observer = this.#connect('observer', true);
    const clients = HOSTS.flatMap((host, at) => {
      const hasSession = at > 0;
      const db = this.#connect(host, hasSession);
      const longTtlMs = hasSession ? LONG_TTL_MS : SESSIONLESS_TTL_MS;
      return [this.#contend(db, longTtlMs), this.#contend(db, longTtlMs)];
    });
    await Promise.all([...clients, this.#injectFaults()]);
    await this.settle();
    await this.operator.pause(CLEANUP_MS);
    const keys = await Array.fromAsync(observer.scan({ prefix: '~' }), ({ key }) => key);
    // Without a session, a client cannot find out whether a grant was applied. That lease has no key, and
    // expires.
    const leases = await Array.fromAsync(observer.leases.list());
    const leaked = leases.filter(({ ttlMs }) => ttlMs !== SESSIONLESS_TTL_MS);
    const left = [...keys, ...leaked.map(({ id }) => `lease ${id}`)];
    if (left.length > 0) this.#fail(NOTHING_LEFT, left.join(', '));
  }

  #connect(host: string, sessions: boolean): Db {
    const seeds = this.nodes.map(({ settings }) => formatEndpoint(settings.clientListen));
    const reach = { seeds, discover: true, sessions, sessionTtlMs: 60_000 };
    const driver = simulatedDriver(new ClientHost(host, this.kernel), this, this.random.stream(host), reach);
    return createDb(driver, CALL_TIMEOUT_MS, host);
  }

  async #injectFaults(): Promise<void> {
    while (this.#callCount < MAX_CALLS) {
      await this.operator.pause(this.draws.pick([300, 1_500]));
      this.network.conditions.responsesLostPercent = this.draws.pick([0, 0, 5]);
      await this.injectFault(this.draws.pick(['crash', 'crash', 'cut', 'sleep', 'empty'] as const));
    }
    this.network.conditions.responsesLostPercent = 0;
  }

  async #contend(db: Db, longTtlMs: number): Promise<void> {
    const draws = this.#steps;
    while (this.#callCount < MAX_CALLS) {
      this.#callCount += 1;
      const resource = draws.pick(this.#resources);
      const stop = new AbortController();
      if (draws.chance(20)) void this.operator.pause(draws.below(10)).then(() => stop.abort());
      const timeoutMs = draws.pick([5, 200, 5_000, 5_000]);
      const options = { ttlMs: draws.chance(30) ? SHORT_TTL_MS : longTtlMs, timeoutMs, signal: stop.signal };
      const held = await resource.acquire(db, options).catch((error: unknown) => this.#giveUp(error));
      if (held !== undefined) await this.#hold(resource, held);
      await this.operator.pause(draws.below(300));
    }
  }

  #giveUp(error: unknown): undefined {
    if (!QuorateError.is(error) || !(error.code === 'ABORTED' || isTransient(error))) throw error;
    this.count(`lock calls that gave up with the outcome ${error.outcome}`);
  }

  async #hold({ name, permits, holders }: Resource, held: LockHandle): Promise<void> {
    this.count('locks acquired');
    holders.add(held);
    const tokens = [...holders].filter(({ lost }) => !lost.aborted).map(({ token }) => token);
    if (tokens.length > permits) {
      this.#fail(HOLDERS_WITHIN_LIMIT, `${name} is held by ${tokens.join(' and ')}`);
    }
    await this.operator.pause(this.#steps.below(150));
    holders.delete(held);
    await held.release();
  }

  #fail(invariant: string, detail: string): never {
    throw new InvariantViolation(invariant, null, this.kernel.now(), detail);
  }
}

function createResources(): readonly Resource[] {
  const lock = { name: 'the lock', permits: 1, holders: new Set<LockHandle>() };
  return [
    { ...lock, acquire: (db, options) => db.lock('a', options) },
    { ...lock, acquire: (db, options) => db.tryLock('a', options) },
    {
      name: 'the election',
      permits: 1,
      holders: new Set(),
      acquire: (db, options) => db.election('a').campaign('', options),
    },
    {
      name: 'the semaphore',
      permits: 2,
      holders: new Set(),
      acquire: (db, options) => db.semaphore('a', 2).acquire(options),
    },
  ];
}

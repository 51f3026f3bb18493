/**
 * One run in which SDK clients send writes of many kinds without awaiting them. Some never reach the log,
 * because they are denied, too large, aborted, timed out, or rejected for lack of space or capacity.
 * Meanwhile nodes and clients fail or pause, and leadership is transferred, with and without success.
 */
import { writePayload } from '../../../../src/client/engine/rules/request-payload.ts';
import { Call } from '../../../../src/client/requests/call.ts';
import { parseWriteId, resolveWrite } from '../../../../src/client/requests/resolve-write.ts';
import { unwrapWriteResponse } from '../../../../src/client/requests/responses.ts';
import { encodeChanges } from '../../../../src/kv/access/change-codec.ts';
import { ROOT } from '../../../../src/kv/access/rules.ts';
import { prefixTextRange } from '../../../../src/kv/tables/key-text.ts';
import { DEFAULT_TIMEOUT_MS } from '../../../../src/wire/defaults.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import { formatEndpoint } from '../../../../src/wire/names/endpoints.ts';
import { userPrincipal } from '../../../../src/wire/names/principals.ts';
import { ROOT_HASH } from '../../access/access-run.ts';
import type { Observation } from '../../invariants/model/invariant.ts';
import type { ScenarioPlan } from '../../node/scenario.ts';
import { OperatorScenario } from '../../workload/operator-scenario.ts';
import { simulatedDriver } from '../../workload/recording/simulated-client.ts';
import { ALLOWED_PREFIX, type DrawnWrite, drawWrites, MAX_VALUE_BYTES } from './draw-write.ts';
import { OrderInvariants, type Write } from './order-invariants.ts';
import { PausingHost } from './pausing-host.ts';

const HOSTS = ['w1', 'w2', 'w3'];
const USER = 'app';
const FAULT_COUNT = 12;
/** The clients write for this long before each fault, and equally long after it has begun. */
const LOAD_MS = 150;
const FAULTS = [
  'crash',
  'cut',
  'sleep',
  'transfer',
  'failed transfer',
  'full store',
  'paused client',
  'late writes',
] as const;
/** With these limits of open writes, nodes reject a part of most bursts with OVERLOADED. */
const LOW_LIMITS = { minOpenLimit: 4, initialOpenLimit: 4 };
/** The errors that a write can get without a fault, for a reason of its own. */
const OWN_ERRORS: ReadonlySet<string> = new Set([
  'CONFLICT',
  'NOT_A_COUNTER',
  'PERMISSION_DENIED',
  'VALUE_TOO_LARGE',
]);

interface Client {
  readonly machine: PausingHost;
  readonly sender: Call;
}

export class OrderRun extends OperatorScenario {
  readonly #invariants = new OrderInvariants(() => this.kernel.now());
  readonly #situations = new Map<string, number>();
  readonly #calls = this.random.stream('write order calls');
  /** True in the last phase, in which no fault, abort or short timeout can make a write fail. */
  #isHealthy = false;

  constructor(plan: ScenarioPlan) {
    const settingsOf: ScenarioPlan['settingsOf'] = (size) =>
      plan
        .settingsOf(size)
        .map((each) => ({ ...each, limits: { ...each.limits, maxValueBytes: MAX_VALUE_BYTES } }));
    const runtimeTuning = plan.seed % 3 === 0 ? LOW_LIMITS : {};
    const tuning = { ...plan.tuning, runtimeTuning, freeBytes: Number.MAX_SAFE_INTEGER };
    super({ ...plan, settingsOf, tuning }, 'write order');
  }

  protected override counts() {
    const { writes, lastIndex } = this.#invariants;
    const situations = Object.fromEntries(this.#situations);
    return { operations: writes.length, committed: lastIndex, situations };
  }

  protected override check(seen: Observation): void {
    if (seen.type === 'applied') this.#invariants.onApplied(seen.entry);
  }

  protected override async play(): Promise<void> {
    await this.bootstrap();
    await this.#enableAccessRules();
    const clients = HOSTS.map((host) => this.#connect(host));
    for (let count = 0; count < FAULT_COUNT; count += 1) {
      await this.#load(clients);
      await Promise.all([this.#load(clients), this.#injectFault(clients)]);
    }
    await this.settle();
    await this.#untilWritesSettle();
    await this.operator.pause(DEFAULT_TIMEOUT_MS);
    this.#isHealthy = true;
    await this.#load(clients);
    await this.#untilWritesSettle();
  }

  async #untilWritesSettle(): Promise<void> {
    await this.until(() => this.#invariants.writes.every(({ settled }) => settled !== null));
  }

  async #enableAccessRules(): Promise<void> {
    const grant = { permission: 'readwrite', keys: prefixTextRange(ALLOWED_PREFIX) } as const;
    const changes = encodeChanges([
      { type: 'addUser', user: ROOT, passwordHash: ROOT_HASH },
      { type: 'grantRole', user: ROOT, role: ROOT },
      { type: 'addUser', user: USER, passwordHash: null },
      { type: 'addRole', role: USER },
      { type: 'grantRole', user: USER, role: USER },
      { type: 'grant', role: USER, grant },
      { type: 'setEnabled', isOn: true },
    ]);
    await this.until(
      () => this.nodes.some((node) => node.running?.runtime?.machine.access.rules.users.has(USER)),
      async () => {
        await this.operator.sendUnrecorded(writePayload({ type: 'accessChange', ifRevision: 0, changes }));
      },
    );
  }

  #connect(host: string): Client {
    const { draws } = this;
    const machine = new PausingHost(host, this.kernel, { principal: () => userPrincipal(USER) });
    const endpoints = this.nodes.map(({ settings }) => formatEndpoint(settings.clientListen));
    // The node of a client with a single address has to forward its writes.
    const discover = draws.chance(50);
    const seeds = discover ? endpoints : [draws.pick(endpoints)];
    const reach = { seeds, discover, sessions: draws.chance(85), sessionTtlMs: 60_000 };
    const driver = simulatedDriver(machine, this, this.random.stream(host), reach);
    return { machine, sender: Call.root(driver, DEFAULT_TIMEOUT_MS) };
  }

  async #injectFault(clients: readonly Client[]): Promise<void> {
    const { draws, nodes, operator } = this;
    const kind = draws.pick(FAULTS);
    this.note(() => `the next fault is: ${kind}`);
    this.#count(`ordered writes during: ${kind}`);
    await operator.pause(draws.below(LOAD_MS));
    if (kind === 'transfer' || kind === 'failed transfer') {
      const target = draws.pick(nodes.filter(({ isLeader }) => !isLeader));
      const forMs = kind === 'transfer' ? 0 : draws.between(100, 1_500);
      if (forMs > 0) target.pause(forMs);
      nodes.find(({ isLeader }) => isLeader)?.transferLeadership(target.id);
      await operator.pause(forMs);
    } else if (kind === 'full store') {
      for (const node of nodes) node.setFreeSpace(0.9);
      // Nodes check their disks once a second.
      await operator.pause(1_000);
      await this.#load(clients);
      for (const node of nodes) node.setFreeSpace(null);
      await operator.pause(1_000);
    } else if (kind === 'late writes') {
      // Writes fail on their way to the leader, and arrive after the client has sent later ones elsewhere.
      const leader = nodes.find(({ isLeader }) => isLeader) ?? draws.pick(nodes);
      const links = HOSTS.map((from) => ({ from, to: leader.id }));
      this.network.conditions.setDistance(links, draws.between(1_500, 3_000));
      await this.#load(clients);
      await operator.pause(1_000);
      await this.#load(clients);
      this.network.conditions.setDistance([], 0);
    } else if (kind === 'paused client') {
      const { machine } = draws.pick(clients);
      const forMs = draws.between(100, 8_000);
      machine.pause(draws.pick(['freeze', 'sleep'] as const), forMs);
      await operator.pause(forMs);
      machine.resume(draws.pick(['timers', 'events'] as const));
    } else {
      await this.injectFault(kind);
    }
  }

  async #load(clients: readonly Client[]): Promise<void> {
    const draws = this.#calls;
    const untilMs = this.kernel.now() + LOAD_MS;
    while (this.kernel.now() < untilMs) {
      const client = draws.pick(clients);
      for (let left = draws.between(1, 4); left > 0; left -= 1) {
        for (const write of drawWrites(draws, client.machine.host, this.#invariants.writes.length + 1)) {
          this.#write(client, write).catch(this.kernel.fail);
        }
      }
      await this.operator.pause(draws.below(15));
    }
  }

  async #write(client: Client, { operation, names }: DrawnWrite): Promise<void> {
    const draws = this.#calls;
    const { machine, sender } = client;
    const write = this.#invariants.onCalled(machine.host, operation, names);
    const abort = new AbortController();
    if (!this.#isHealthy && draws.chance(5)) machine.schedule(draws.below(20), () => abort.abort());
    const timeout = !this.#isHealthy && draws.chance(10) ? { timeoutMs: draws.pick([2, 20, 300]) } : {};
    this.note(() => `${machine.host} starts write ${write.id}: ${operation.type} of ${names.join(', ')}`);
    try {
      const response = await sender.with({ ...timeout, signal: abort.signal }).write(operation);
      this.#invariants.onSucceeded(write, unwrapWriteResponse(operation.type, response).revision);
    } catch (error) {
      if (!QuorateError.is(error)) throw error;
      this.note(() => `${machine.host} fails write ${write.id} with ${error.code} (${error.outcome})`);
      this.#count(`ordered writes that failed with ${error.code}`);
      this.#invariants.onFailed(write, error, !this.#isHealthy || OWN_ERRORS.has(error.code));
      if (error.details.operation !== undefined && draws.chance(30)) {
        await this.#resolve(client, write, error);
      }
    }
  }

  async #resolve({ sender }: Client, write: Write, failure: QuorateError): Promise<void> {
    try {
      const { outcome } = await resolveWrite(sender, parseWriteId(failure));
      this.#count(`ordered writes resolved as ${outcome}`);
      this.#invariants.onResolved(write, outcome);
    } catch (error) {
      if (!QuorateError.is(error)) throw error;
    }
  }

  #count(situation: string): void {
    this.#situations.set(situation, (this.#situations.get(situation) ?? 0) + 1);
  }
}

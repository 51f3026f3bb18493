/**
 * One run with changing rules. An operator switches the rules on and off, grants and revokes rights, and replaces
 * tokens. Meanwhile nodes crash, sleep and are cut off, and one loses its directory and joins again.
 */
import { encodeChanges } from '../../kv/access/change-codec.ts';
import type { AccessChange } from '../../kv/access/changes.ts';
import { tokenIdOf } from '../../kv/access/credentials.ts';
import { ROOT } from '../../kv/access/rules.ts';
import type { Operation } from '../../kv/contract/operation-and-query-types.ts';
import { SESSION_LIMITS } from '../../kv/sessions/session-table.ts';
import { toLatin1Range } from '../../kv/tables/key-text.ts';
import { hashToken } from '../../server/access/tokens.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import { userPrincipal } from '../../wire/names/principals.ts';
import { encodeOperation } from '../../wire/operations/operation-codec.ts';
import { InvariantViolation, type Observation } from '../invariants/model/invariant.ts';
import type { RandomStream } from '../kernel/random.ts';
import { SimulatedNode } from '../node/simulated-node.ts';
import { type ScenarioPlan, ScenarioRun } from '../node/scenario.ts';
import { ClientRuntime } from '../workload/recording/client-runtime.ts';
import { ClientMachine, simulatedDriver } from '../workload/recording/simulated-client.ts';
import { bytes, singleKey } from '../workload/requests/keys.ts';
import { AccessClient, type AccessWorld, PUT } from './access-client.ts';
import { AccessLaws, KEYS } from './access-laws.ts';

const USERS = ['ann', 'bob', 'eve'] as const;
/** Without TLS, the rules need an administrator with a password. No password has this hash. */
const ROOT_HASH = `scrypt1$${'A'.repeat(22)}$${'A'.repeat(43)}`;
const FAULTS = 4;
/** How long after a fault a node may still follow a deposed leader. */
const UNREST_MS = 3_000;
const SETTLE_WITHIN_MS = 90_000;

export class AccessRun extends ScenarioRun implements AccessWorld {
  readonly nodes: readonly SimulatedNode[];
  readonly laws: AccessLaws;
  readonly #draws: RandomStream;
  readonly #operator: ClientRuntime;
  readonly #clients: readonly AccessClient[];
  /** How many tokens each user has had before the present one. */
  readonly #generations = new Map<string, number>();
  #calmFromMs = Infinity;

  constructor(plan: ScenarioPlan) {
    super(plan);
    const { tuning, settingsOf } = plan;
    this.#draws = this.random.stream('access');
    const own = { ...tuning, sessionLimits: SESSION_LIMITS };
    this.nodes = settingsOf(this.#draws.pick([3, 3, 5])).map((each) => new SimulatedNode(each, own, this));
    this.laws = new AccessLaws(
      () => this.kernel.now(),
      this.nodes.map(({ member }) => member),
    );
    const seeds = this.nodes.map(({ settings }) => formatEndpoint(settings.clientListen));
    const machine = new ClientMachine('operator', this.kernel, { principal: () => userPrincipal(ROOT) });
    const reach = { seeds, discover: true, sessions: false, sessionTtlMs: 60_000 };
    const driver = simulatedDriver(machine, this, this.random.stream('access operator'), reach);
    this.#operator = new ClientRuntime(driver, this.kernel);
    this.#clients = USERS.map((user) => new AccessClient(user, this, this.random.stream(`user ${user}`)));
  }

  get isCalm(): boolean {
    return this.kernel.now() >= this.#calmFromMs;
  }

  tokenOf(user: string): string {
    return `token ${this.#generations.get(user) ?? 0} of ${user}`;
  }

  protected override counts() {
    return {
      operations: this.#clients.reduce((sum, { sentCount }) => sum + sentCount, 0),
      committed: this.laws.lastIndex,
      situations: Object.fromEntries(this.laws.counts),
    };
  }

  protected override async play(): Promise<void> {
    for (const node of this.nodes) node.start();
    this.nodes[0]?.init({ minUptimeMs: 0 });
    await this.#settle();
    for (const client of this.#clients) client.run().catch(this.kernel.fail);
    await this.#addUsers();
    this.#changeRules().catch(this.kernel.fail);
    const emptiedAt = this.#draws.below(FAULTS);
    for (let count = 0; count < FAULTS; count += 1) {
      await this.#operator.pause(this.#draws.pick([200, 500, 500, UNREST_MS + 1_000]));
      this.#calmFromMs = Infinity;
      await this.#injectFault(
        count === emptiedAt ? 'empty' : this.#draws.pick(['crash', 'cut', 'sleep'] as const),
      );
      this.#calmFromMs = this.kernel.now() + UNREST_MS;
    }
    await this.#settle();
  }

  async #addUsers(): Promise<void> {
    const changes: readonly AccessChange[] = [
      { type: 'addUser', user: ROOT, passwordHash: ROOT_HASH },
      { type: 'grantRole', user: ROOT, role: ROOT },
      ...USERS.flatMap((user): AccessChange[] => [
        { type: 'addUser', user, passwordHash: null },
        { type: 'addRole', role: user },
        { type: 'grantRole', user, role: user },
      ]),
    ];
    const exist = (): boolean =>
      this.nodes.some((node) => node.running?.core?.machine.access.rules.users.has(ROOT));
    await this.#until(exist, () => this.#change(...changes));
    for (const user of USERS) await this.#replaceToken(user);
    await this.#change({ type: 'setEnabled', isOn: true });
  }

  /** The operator also writes, so that most states of the rules have a revision of their own. */
  async #changeRules(): Promise<void> {
    const draws = this.random.stream('access changes');
    for (let count = 0; !this.isOver; count += 1) {
      const [role, key] = [draws.pick(USERS), draws.pick(KEYS)];
      const right = draws.pick(['read', 'write', 'readwrite', 'readwrite'] as const);
      const grant = { right, keys: toLatin1Range(singleKey(key)) };
      if (draws.chance(10)) await this.#change({ type: 'setEnabled', isOn: draws.chance(80) });
      else if (draws.chance(20)) await this.#replaceToken(role);
      else await this.#change({ type: draws.chance(70) ? 'grant' : 'revoke', role, grant });
      await this.#write({ ...PUT, key: bytes(key), value: bytes(`operator.${count}`) });
      await this.#operator.pause(draws.below(150));
    }
  }

  async #replaceToken(user: string): Promise<void> {
    await this.#change({ type: 'revokeToken', id: tokenIdOf(hashToken(this.tokenOf(user))) });
    this.#generations.set(user, (this.#generations.get(user) ?? 0) + 1);
    await this.#change({ type: 'addToken', user, hash: hashToken(this.tokenOf(user)), expiresAtMs: null });
  }

  async #change(...changes: readonly AccessChange[]): Promise<void> {
    this.note(() => `the operator changes the rules: ${JSON.stringify(changes)}`);
    await this.#write({ type: 'accessChange', ifRevision: 0, changes: encodeChanges(changes) });
  }

  async #write(operation: Operation): Promise<void> {
    await this.#operator.sendUnrecorded({ kind: 'write', operation: encodeOperation(operation) });
  }

  async #injectFault(kind: 'crash' | 'cut' | 'sleep' | 'empty'): Promise<void> {
    const draws = this.#draws;
    const leader = draws.chance(50) ? this.nodes.find(({ isLeader }) => isLeader) : undefined;
    const [node, forMs] = [leader ?? draws.pick(this.nodes), draws.between(100, 2_000)];
    if (kind === 'cut') this.#cutOff(node);
    else if (kind === 'sleep') node.pause(forMs);
    else node.crash(draws.pick(['kill', 'power cut'] as const));
    if (kind === 'empty') node.emptyDirectory();
    await this.#operator.pause(forMs);
    this.network.conditions.setBlocked([]);
    node.start();
    if (kind === 'empty') await this.#settle();
  }

  /** The users still reach the node. */
  #cutOff({ id }: SimulatedNode): void {
    this.note(() => `the network separates ${id} from the other nodes and the operator`);
    const others = ['operator', ...this.nodes.map((node) => node.id)].filter((other) => other !== id);
    this.network.conditions.setBlocked(
      others.flatMap((other) => [
        { from: id, to: other },
        { from: other, to: id },
      ]),
    );
  }

  async #settle(): Promise<void> {
    await this.#until(() => this.nodes.every(hasVote) && this.nodes.some(({ isLeader }) => isLeader));
  }

  async #until(holds: () => boolean, step = (): Promise<void> => this.#operator.pause(250)): Promise<void> {
    const deadlineMs = this.kernel.now() + SETTLE_WITHIN_MS;
    while (!holds()) {
      if (this.kernel.now() > deadlineMs)
        throw new InvariantViolation(
          'a cluster with rules recovers',
          null,
          this.kernel.now(),
          'it has not settled',
        );
      await step();
    }
  }

  protected override check(seen: Observation): void {
    if (seen.type !== 'applied') return;
    const machine = this.nodes.find(({ member }) => member === seen.node)?.running?.core?.machine;
    if (machine !== undefined) this.laws.onApplied(seen.node, seen.entry, machine);
  }
}

function hasVote({ running }: SimulatedNode): boolean {
  return running?.status().hasVote === true;
}

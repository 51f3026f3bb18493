/**
 * One run with changing rules. An operator switches the rules on and off, grants and revokes permissions, and
 * replaces tokens. Meanwhile nodes crash, sleep and are cut off, and one loses its directory and joins again.
 */
import { writePayload } from '../../../src/client/engine/rules/request-payload.ts';
import { encodeChanges } from '../../../src/kv/access/change-codec.ts';
import type { AccessChange } from '../../../src/kv/access/changes.ts';
import { tokenIdOf } from '../../../src/kv/access/credentials.ts';
import { ROOT } from '../../../src/kv/access/rules.ts';
import type { Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import { toLatin1Range } from '../../../src/kv/tables/key-text.ts';
import { hashToken } from '../../../src/server/access/authentication/tokens.ts';
import type { Observation } from '../invariants/model/invariant.ts';
import type { ScenarioPlan } from '../node/scenario.ts';
import { OperatorScenario } from '../workload/operator-scenario.ts';
import { bytes, singleKey } from '../workload/requests/keys.ts';
import { AccessClient, type AccessClientDeps, PUT_DEFAULTS } from './access-client.ts';
import { ACCESS_TEST_KEYS, AccessInvariants } from './access-invariants.ts';

const USERS = ['ann', 'bob', 'eve'] as const;
/** Without TLS, the rules need an administrator with a password. No password has this hash. */
export const ROOT_HASH = `scrypt1$${'A'.repeat(22)}$${'A'.repeat(43)}`;
const FAULTS = 4;
/** How long after a fault a node may still follow a deposed leader. */
const SETTLE_MS = 3_000;

export class AccessRun extends OperatorScenario implements AccessClientDeps {
  readonly invariants: AccessInvariants;
  readonly #clients: readonly AccessClient[];
  /** How many tokens each user has had before the present one. */
  readonly #generations = new Map<string, number>();
  #faultFreeFromMs = Infinity;

  constructor(plan: ScenarioPlan) {
    super(plan, 'access');
    this.invariants = new AccessInvariants(
      () => this.kernel.now(),
      this.nodes.map(({ member }) => member),
    );
    this.#clients = USERS.map((user) => new AccessClient(user, this, this.random.stream(`user ${user}`)));
  }

  get isFaultFree(): boolean {
    return this.kernel.now() >= this.#faultFreeFromMs;
  }

  tokenOf(user: string): string {
    return `token ${this.#generations.get(user) ?? 0} of ${user}`;
  }

  protected override counts() {
    return {
      operations: this.#clients.reduce((sum, { sentCount }) => sum + sentCount, 0),
      committed: this.invariants.lastIndex,
      situations: Object.fromEntries(this.invariants.counts),
    };
  }

  protected override async play(): Promise<void> {
    await this.bootstrap();
    for (const client of this.#clients) client.run().catch(this.kernel.fail);
    await this.#addUsers();
    this.#changeRules().catch(this.kernel.fail);
    const emptiedAt = this.draws.below(FAULTS);
    for (let count = 0; count < FAULTS; count += 1) {
      await this.operator.pause(this.draws.pick([200, 500, 500, SETTLE_MS + 1_000]));
      this.#faultFreeFromMs = Infinity;
      await this.injectFault(
        count === emptiedAt ? 'empty' : this.draws.pick(['crash', 'cut', 'sleep'] as const),
      );
      this.#faultFreeFromMs = this.kernel.now() + SETTLE_MS;
    }
    await this.settle();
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
      this.nodes.some((node) => node.running?.runtime?.machine.access.rules.users.has(ROOT));
    await this.until(exist, () => this.#change(...changes));
    for (const user of USERS) await this.#replaceToken(user);
    await this.#change({ type: 'setEnabled', isOn: true });
  }

  /** The operator also writes, so that most states of the rules have a revision of their own. */
  async #changeRules(): Promise<void> {
    const draws = this.random.stream('access changes');
    for (let count = 0; !this.isOver; count += 1) {
      const role = draws.pick(USERS);
      const key = draws.pick(ACCESS_TEST_KEYS);
      const permission = draws.pick(['read', 'write', 'readwrite', 'readwrite'] as const);
      const grant = { permission, keys: toLatin1Range(singleKey(key)) };
      if (draws.chance(10)) await this.#change({ type: 'setEnabled', isOn: draws.chance(80) });
      else if (draws.chance(20)) await this.#replaceToken(role);
      else await this.#change({ type: draws.chance(70) ? 'grant' : 'revoke', role, grant });
      await this.#write({ ...PUT_DEFAULTS, key: bytes(key), value: bytes(`operator.${count}`) });
      await this.operator.pause(draws.below(150));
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
    await this.operator.sendUnrecorded(writePayload(operation));
  }

  protected override check(seen: Observation): void {
    if (seen.type !== 'applied') return;
    const machine = this.nodes.find(({ member }) => member === seen.node)?.running?.runtime?.machine;
    if (machine !== undefined) this.invariants.onApplied(seen.node, seen.entry, machine);
  }
}

/**
 * Follows the committed log with a model of the access rules, and checks the nodes' states and responses
 * against it. The model knows only what the operator uses: each user has a role of the same name, and each
 * grant is for one of `ACCESS_TEST_KEYS`. The sender of a write is taken from its client, not from the log.
 */
import { decodeChanges } from '../../../src/kv/access/change-codec.ts';
import type { AccessChange } from '../../../src/kv/access/changes.ts';
import { tokenIdOf } from '../../../src/kv/access/credentials.ts';
import type { Operation, Revision } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { keyToLatin1 } from '../../../src/kv/tables/key-text.ts';
import type { Entry, LogIndex, MemberId } from '../../../src/raft/index.ts';
import { membersOf } from '../../../src/raft/members/quorum.ts';
import { decodeEnvelope } from '../../../src/wire/log/envelope.ts';
import { InvariantViolation } from '../invariants/model/invariant.ts';
import { getQuery } from '../workload/requests/keys.ts';

export const ACCESS_TEST_KEYS = ['a', 'b'] as const;

const WRITES = 'a write is applied exactly if it has its permission at its place in the log';
const READS = 'a read or watch shows only a state in which its client has the permission';
const GRANTS = 'a granted permission is not rejected';
const ADMISSION = 'a node serves no state from before it became a member';

/**
 * A client, as the node `member` has let it in. `tokenId` is null if the node needed no login and ignored the
 * token.
 */
export interface ObservedLogin {
  readonly member: MemberId;
  readonly user: string;
  readonly tokenId: string | null;
}

interface Rules {
  readonly isEnabled: boolean;
  readonly tokenIds: ReadonlySet<string>;
  /** The permission of each `USER KEY`. */
  readonly permissions: ReadonlyMap<string, string>;
}

interface State {
  readonly rules: Rules;
  readonly revision: Revision;
}

const FIRST_STATE: State = {
  rules: { isEnabled: false, tokenIds: new Set(), permissions: new Map() },
  revision: 1,
};
const PAGE = { maxPageRecords: ACCESS_TEST_KEYS.length, maxPageBytes: 1_024 };

export class AccessInvariants {
  /** How often each kind of check was made. */
  readonly counts = new Map<string, number>();
  readonly #now: () => number;
  /** The state after each index of the log. */
  readonly #states: State[] = [FIRST_STATE];
  readonly #values = new Map<string, string>();
  /** The sender of each value. The operator's values are missing. */
  readonly #senders = new Map<string, ObservedLogin>();
  readonly #admittedAt = new Map<MemberId, LogIndex>();

  constructor(now: () => number, initialMembers: readonly MemberId[]) {
    this.#now = now;
    for (const member of initialMembers) this.#admittedAt.set(member, 0);
  }

  /** The highest index that a node has applied. */
  get lastIndex(): LogIndex {
    return this.#states.length - 1;
  }

  onSent(value: string, login: ObservedLogin): void {
    this.#senders.set(value, login);
  }

  /** `machine` has just applied the entry. Only the first node that does so is checked. */
  onApplied(member: MemberId, entry: Entry, machine: StateMachine): void {
    if (entry.index <= this.lastIndex) return;
    let { rules } = this.#states.at(-1) ?? FIRST_STATE;
    if (entry.kind === 'membership') {
      for (const each of membersOf(entry.membership)) {
        this.#admittedAt.set(each, this.#admittedAt.get(each) ?? entry.index);
      }
    }
    if (entry.kind === 'command') {
      for (const { operation } of decodeEnvelope(entry.data).requests) {
        rules = this.#execute(rules, operation);
      }
    }
    this.#states.push({ rules, revision: machine.revision });
    const result = machine.query(getQuery(...ACCESS_TEST_KEYS), PAGE);
    const found = result.type === 'get' ? result.records.map((each) => each && keyToLatin1(each.value)) : [];
    const actual = found.join();
    const expected = ACCESS_TEST_KEYS.map((key) => this.#values.get(key)).join();
    if (actual !== expected) {
      this.#fail(WRITES, member, `after index ${entry.index} the values are ${actual}, not ${expected}`);
    }
  }

  #execute(rules: Rules, operation: Operation): Rules {
    if (operation.type === 'accessChange') {
      return (decodeChanges(operation.changes) ?? []).reduce(changed, rules);
    }
    if (operation.type !== 'put' || operation.value === 'keep') return rules;
    const key = keyToLatin1(operation.key);
    const value = keyToLatin1(operation.value);
    const login = this.#senders.get(value);
    if (login === undefined || allows(rules, login, 'write', key)) this.#values.set(key, value);
    else this.#count('writes rejected in the log');
    return rules;
  }

  /** Checks a read that shows `revision`, and whose state is at least that of the index `since`. */
  checkRead(login: ObservedLogin, key: string, revision: Revision, since: LogIndex): void {
    this.#count('reads under changing rules');
    this.#checkShown(login, key, since, revision, (state) => state.revision === revision);
  }

  /** Checks an event. A watch may show the history to a client that has got the permission later. */
  checkEvent(login: ObservedLogin, key: string, revision: Revision): void {
    this.#count('events under changing rules');
    this.#checkShown(login, key, 0, revision, (state) => state.revision >= revision);
  }

  #checkShown(
    login: ObservedLogin,
    key: string,
    since: LogIndex,
    revision: Revision,
    fits: (state: State) => boolean,
  ): void {
    const { member, user } = login;
    const admittedAt = this.#admittedAt.get(member) ?? Infinity;
    if (!this.#states.slice(admittedAt).some(fits)) {
      this.#fail(
        ADMISSION,
        member,
        `it shows revision ${revision}, and became a member at index ${admittedAt}`,
      );
    }
    const possible = this.#states.slice(Math.max(since, admittedAt)).filter(fits);
    if (!possible.some(({ rules }) => allows(rules, login, 'read', key))) {
      this.#fail(READS, member, `${user} sees ${key} at revision ${revision}`);
    }
  }

  /** Checks the rejection of a request that was sent when the index `since` had been applied. */
  checkRejection(login: ObservedLogin, permission: 'read' | 'write', key: string, since: LogIndex): void {
    this.#count('rejections under changing rules');
    if (this.#states.slice(since).every(({ rules }) => allows(rules, login, permission, key))) {
      this.#fail(GRANTS, login.member, `${login.user} may ${permission} ${key} since index ${since}`);
    }
  }

  #count(name: string): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
  }

  #fail(invariant: string, member: MemberId, detail: string): never {
    throw new InvariantViolation(invariant, member, this.#now(), detail);
  }
}

function allows(
  rules: Rules,
  { user, tokenId }: ObservedLogin,
  permission: 'read' | 'write',
  key: string,
): boolean {
  if (!rules.isEnabled) return true;
  const granted = rules.permissions.get(`${user} ${key}`);
  return (
    tokenId !== null && rules.tokenIds.has(tokenId) && (granted === permission || granted === 'readwrite')
  );
}

/**
 * A change that a node rejects, such as the revocation of a missing permission, has no effect here either.
 */
function changed(rules: Rules, change: AccessChange): Rules {
  const tokenIds = new Set(rules.tokenIds);
  const permissions = new Map(rules.permissions);
  if (change.type === 'addToken') tokenIds.add(tokenIdOf(change.hash));
  if (change.type === 'revokeToken') tokenIds.delete(change.id);
  if ('grant' in change && 'keys' in change.grant) {
    const target = `${change.role} ${change.grant.keys.start}`;
    if (change.type === 'grant') permissions.set(target, change.grant.permission);
    else permissions.delete(target);
  }
  return { isEnabled: change.type === 'setEnabled' ? change.isOn : rules.isEnabled, tokenIds, permissions };
}

/**
 * Invariant: a registration is claimed at most once, by a new member with its address, and then stays with
 * that member until the member is removed. A member that awaits a promotion has no vote.
 */
import type { Membership } from '../../../../src/raft/index.ts';
import { nodeNameOf } from '../../../../src/wire/names/member-id.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';

export class ClaimedRegistrations implements Invariant {
  readonly name = 'a registration belongs to one member';
  readonly eventTypes = ['applied'] as const;
  #last: { readonly index: number; readonly membership: Membership } | null = null;

  observe(observation: Observation, nowMs: number): void {
    if (observation.type !== 'applied') return;
    const { entry, node } = observation;
    if (entry.kind !== 'membership' || entry.index <= (this.#last?.index ?? 0)) return;
    const problem = this.#last === null ? null : findProblem(this.#last.membership, entry.membership);
    this.#last = entry;
    if (problem !== null) {
      throw new InvariantViolation(this.name, node, nowMs, `entry ${entry.index} ${problem}`);
    }
  }
}

function findProblem(before: Membership, after: Membership): string | null {
  const { registrations = [], roster = [], invited = [] } = after;
  for (const { number, name } of before.registrations ?? []) {
    const remains = name !== null && namesOf(after).includes(name);
    if (remains && registrations.find((each) => each.number === number)?.name !== name) {
      return `takes ${number} from ${name}`;
    }
  }
  for (const { number, name, peerUrls, isReplica } of registrations) {
    if (name === null) continue;
    if (![...namesOf(after), ...invited].includes(name)) {
      return `keeps ${number} for ${name}, which is no member`;
    }
    if (isReplica && after.voters.map(nodeNameOf).includes(name)) return `lets the replica ${name} vote`;
    const formerName = before.registrations?.find((each) => each.number === number)?.name;
    if (formerName === undefined || formerName === name) continue;
    const hasAddress = roster.some(
      ({ id, address }) => nodeNameOf(id) === name && peerUrls.includes(`http://${address}`),
    );
    if (formerName !== null || namesOf(before).includes(name) || !hasAddress) {
      return `gives ${number} to ${name}`;
    }
  }
  return null;
}

function namesOf({ voters, learners }: Membership): readonly string[] {
  return [...voters, ...learners].map(nodeNameOf);
}

import type { MemberId, Message } from '../../../src/raft/index.ts';
import type { ExploredDisk, HistoryVariables, NodeState } from './states.ts';

/**
 * Thrown when a cluster-wide invariant is violated. The Raft core itself asserts the invariants of a single
 * node.
 */
export class ExploredViolation extends Error {
  override readonly name = 'ExploredViolation';
}

export function assertInvariant(holds: boolean, invariant: string): void {
  if (!holds) throw new ExploredViolation(invariant);
}

/**
 * Checks that a vote request, a granted vote or an append acknowledgement is sent only after the vote or the
 * entries are on the sender's disk.
 */
export function checkDurableBeforeSend(message: Message, disk: ExploredDisk): void {
  const { term, votedFor } = disk.hardState;
  if (message.type === 'vote') {
    assertInvariant(
      term === message.term && votedFor === message.from,
      'a candidate requests votes only after its own vote is on disk',
    );
  }
  if (message.type === 'voteResponse' && message.granted) {
    assertInvariant(
      term === message.term && votedFor === message.to,
      'a vote is sent only after it is on disk',
    );
  }
  if (message.type === 'appendResponse' && message.result.accepted) {
    const { matchIndex } = message.result;
    assertInvariant(
      term === message.term && disk.entries.length >= matchIndex,
      'an acknowledgement is sent only after the entries are on disk',
    );
  }
}

export const EMPTY_HISTORY: HistoryVariables = { led: [], committed: [], committedIn: [] };

/**
 * Checks Election Safety and Leader Completeness for a node that has just won `terms`. Returns `memory` with
 * these terms added. A term may be won only once, even by the same node after a restart.
 */
export function checkElection(
  memory: HistoryVariables,
  node: NodeState,
  terms: readonly number[],
): HistoryVariables {
  if (terms.length === 0) return memory;
  for (const term of terms) {
    assertInvariant(!memory.led.includes(term), `term ${term} has one leader (Election Safety)`);
    const complete = memory.committed.every(
      (name, at) => node.log[at] === name || (memory.committedIn[at] ?? 0) >= term,
    );
    assertInvariant(
      complete,
      'a leader has everything that was committed in earlier terms (Leader Completeness)',
    );
  }
  return { ...memory, led: [...memory.led, ...terms].toSorted((a, b) => a - b) };
}

/**
 * Checks that a confirmed read sees every entry that was committed before it started, and no uncommitted
 * entry.
 */
export function checkRead(readIndex: number, minIndex: number, commitIndex: number): void {
  assertInvariant(
    readIndex >= minIndex,
    'a read sees everything that was committed before it started (Linearizability)',
  );
  assertInvariant(readIndex <= commitIndex, 'a read is confirmed only after its index is committed');
}

/**
 * Checks State Machine Safety, and that only a leader commits new entries, once they are on the disks of a
 * quorum. The last parameter is the node before the event. Counts without raft/members/quorum.ts, so that it
 * can find bugs there.
 */
export function checkCommit(
  memory: HistoryVariables,
  node: NodeState,
  nodes: readonly NodeState[],
  { leads, membership }: NodeState,
): HistoryVariables {
  const agreed = Math.min(node.commitIndex, memory.committed.length);
  for (let at = 0; at < agreed; at += 1) {
    assertInvariant(
      node.log[at] === memory.committed[at],
      `index ${at + 1} is committed once (State Machine Safety)`,
    );
  }
  if (node.commitIndex <= memory.committed.length) return memory;
  assertInvariant(leads, 'only a leader commits new entries');
  const committed = node.log.slice(0, node.commitIndex);
  const holders = nodes.filter(({ onDisk }) => committed.every((name, at) => onDisk[at] === name));
  const hasMajority = (voters: readonly MemberId[]): boolean =>
    voters.length === 0 || holders.filter(({ id }) => voters.includes(id)).length * 2 > voters.length;
  assertInvariant(
    hasMajority(membership.voters) && hasMajority(membership.outgoing),
    'what is committed is on the disks of a majority',
  );
  const terms = [...memory.committedIn, ...committed.slice(memory.committedIn.length).map(() => node.term)];
  return { led: memory.led, committed, committedIn: terms };
}

/** Checks Log Matching: if two logs have the same term at an index, they must be equal up to that index. */
export function checkLogMatching(left: readonly string[], right: readonly string[]): void {
  let at = Math.min(left.length, right.length) - 1;
  while (at >= 0 && termOf(left[at]) !== termOf(right[at])) at -= 1;
  for (; at >= 0; at -= 1) {
    assertInvariant(
      left[at] === right[at],
      'logs with the same term at an index are equal up to it (Log Matching)',
    );
  }
}

function termOf(name: string | undefined): string | undefined {
  return name?.split('=', 1)[0];
}

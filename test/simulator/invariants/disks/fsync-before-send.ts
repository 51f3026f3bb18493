/**
 * Invariant: a node sends a message only after the state that the message promises is on the node's disk
 * (Raft figure 2, "updated on stable storage before responding"; dissertation §3.8). The rule also covers
 * vote requests and appends. Without it, a node could crash, forget its term, and lead that term a second
 * time.
 *
 *   message                promise                                          required on the sender's disk
 *   vote, append           "I am the only candidate or leader of term T"    term T, vote for itself
 *   voteResponse, granted     "I vote for no other candidate in T"             term T, vote for the receiver
 *   appendResponse, accepted  "I have your log up to index m"                  term T, the receiver's entry at index m
 *
 *   n2 writes "term 2, vote for n1" and sends its vote to n1 before the write is durable
 *     <- broken: if n2 crashed now, it would forget its vote
 */
import type { MemberId, Message } from '../../../../src/raft/index.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';
import type { NodeShadow, ShadowLogs } from '../model/shadow-logs.ts';

export class FsyncBeforeSend implements Invariant {
  // Guarantees: SAFETY-2
  readonly name = 'no promise before fsync';
  readonly eventTypes = ['sent'] as const;
  readonly #shadows: ShadowLogs;

  constructor(shadows: ShadowLogs) {
    this.#shadows = shadows;
  }

  observe(observation: Observation, nowMs: number): void {
    if (observation.type !== 'sent') return;
    const { node, message } = observation;
    const broken = this.#checkMessage(this.#shadows.of(node), message);
    if (broken !== null) throw new InvariantViolation(this.name, node, nowMs, broken);
  }

  #checkMessage(sender: NodeShadow, message: Message): string | null {
    switch (message.type) {
      case 'vote':
        return isVoteOnDisk(sender, message.term, message.from)
          ? null
          : `it asks ${message.to} for a vote in term ${message.term}, ${describeDisk(sender)}`;
      case 'append':
      case 'installSnapshot':
        return isVoteOnDisk(sender, message.term, message.from)
          ? null
          : `it leads ${message.to} in term ${message.term}, ${describeDisk(sender)}`;
      case 'voteResponse':
        return !message.granted || isVoteOnDisk(sender, message.term, message.to)
          ? null
          : `it gives ${message.to} its vote in term ${message.term}, ${describeDisk(sender)}`;
      case 'appendResponse':
        return message.result.accepted ? this.#checkAck(sender, message, message.result.matchIndex) : null;
      case 'preVote':
      case 'preVoteResponse':
      case 'timeoutNow':
      case 'pull':
      case 'pullResponse':
        return null;
    }
  }

  /**
   * Checks that a follower's disk has the entries that the follower acknowledges, up to index `match`.
   * Returns an error text, or null if the check passes. If the receiver is still the leader of the message's
   * term, both nodes must also have the same entry at `match`. A former leader is not compared, because its
   * log may have changed.
   */
  #checkAck(sender: NodeShadow, message: Message, match: number): string | null {
    const held = sender.disk.log.termAt(match);
    if (sender.disk.term !== message.term || held === undefined) {
      return `it acknowledges ${message.to} up to ${match} in term ${message.term}, ${describeDisk(sender)}`;
    }
    const leader = this.#shadows.of(message.to);
    if (!leader.isLeader || leader.ledTerm !== message.term) return null;
    const meant = leader.termAt(match);
    if (meant === held) return null;
    return `it acknowledges ${match}@${meant} to ${message.to}, but its disk holds ${match}@${held} there`;
  }
}

function isVoteOnDisk({ disk }: NodeShadow, term: number, votedFor: MemberId): boolean {
  return disk.term === term && disk.votedFor === votedFor;
}

function describeDisk({ disk }: NodeShadow): string {
  return `but its disk holds ${disk.describe()}`;
}

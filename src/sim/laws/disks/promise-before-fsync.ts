/**
 * Invariant: a node sends a message only after the state that the message promises is on the node's disk (Raft figure
 * 2, "updated on stable storage before responding"; dissertation §3.8). The rule also covers vote requests and appends.
 * Without it, a node could crash, forget its term, and lead that term a second time.
 *
 *   message                promise                                          required on the sender's disk
 *   vote, append           "I am the only candidate or leader of term T"    term T, vote for itself
 *   voteReply, granted     "I vote for no other candidate in T"             term T, vote for the receiver
 *   appendReply, accepted  "I have your log up to index m"                  term T, the receiver's entry at index m
 *
 *   n2 writes "term 2, vote for n1" and sends its vote to n1 before the write is durable
 *     <- broken: if n2 crashed now, it would forget its vote
 */
import type { MemberId, Message } from '../../../raft/index.ts';
import { type Law, LawBroken, type Observation } from '../model/law.ts';
import type { NodeShadow, ShadowLogs } from '../model/shadow-logs.ts';

export class PromiseBeforeFsync implements Law {
  readonly name = 'no promise before fsync';
  readonly hears = ['sent'] as const;
  readonly #shadows: ShadowLogs;

  constructor(shadows: ShadowLogs) {
    this.#shadows = shadows;
  }

  observe(observation: Observation, nowMs: number): void {
    if (observation.type !== 'sent') return;
    const { node, message } = observation;
    const broken = this.#brokenPromise(this.#shadows.of(node), message);
    if (broken !== null) throw new LawBroken(this.name, node, nowMs, broken);
  }

  #brokenPromise(sender: NodeShadow, message: Message): string | null {
    switch (message.type) {
      case 'vote':
        return voteOnDisk(sender, message.term, message.from)
          ? null
          : `it asks ${message.to} for a vote in term ${message.term}, ${contrast(sender)}`;
      case 'append':
      case 'installSnapshot':
        return voteOnDisk(sender, message.term, message.from)
          ? null
          : `it leads ${message.to} in term ${message.term}, ${contrast(sender)}`;
      case 'voteReply':
        return !message.granted || voteOnDisk(sender, message.term, message.to)
          ? null
          : `it gives ${message.to} its vote in term ${message.term}, ${contrast(sender)}`;
      case 'appendReply':
        return message.result.accepted ? this.#brokenAck(sender, message, message.result.match) : null;
      case 'preVote':
      case 'preVoteReply':
      case 'timeoutNow':
      case 'pull':
      case 'pullReply':
        return null;
    }
  }

  /**
   * Checks that a follower's disk has the entries that the follower acknowledges, up to index `match`. Returns an error
   * text, or null if the check passes. If the receiver is still the leader of the message's term, both nodes must also
   * have the same entry at `match`. A former leader is not compared, because its log may have changed.
   */
  #brokenAck(sender: NodeShadow, message: Message, match: number): string | null {
    const held = sender.disk.log.termAt(match);
    if (sender.disk.term !== message.term || held === undefined) {
      return `it acknowledges ${message.to} up to ${match} in term ${message.term}, ${contrast(sender)}`;
    }
    const leader = this.#shadows.of(message.to);
    if (!leader.leads || leader.ledTerm !== message.term) return null;
    const meant = leader.termAt(match);
    if (meant === held) return null;
    return `it acknowledges ${match}@${meant} to ${message.to}, but its disk holds ${match}@${held} there`;
  }
}

function voteOnDisk({ disk }: NodeShadow, term: number, votedFor: MemberId): boolean {
  return disk.term === term && disk.votedFor === votedFor;
}

function contrast({ disk }: NodeShadow): string {
  return `but its disk holds ${disk.describe()}`;
}

/**
 * Invariant: the nodes send a limited number of messages. This detects message loops and floods. The cluster
 * has one token bucket, the budget. Each message costs 1, and these events refill the budget:
 *
 *   event                              messages added
 *   a node writes an entry             `messagesPerEntry`: an append, its response, and retransmissions
 *   a node writes its term or vote     one round of votes
 *   a leader starts a read barrier     two rounds of appends (a read barrier confirms leadership for reads)
 *   time passes                        the heartbeats of two leaders, and the vote requests of candidates
 *
 * The budget is capped at the amount that `windowMs` of time adds, so a long quiet period cannot hide a later
 * flood.
 *
 *   3 nodes, heartbeat 50 ms, election timeout from 300 ms: 240 messages a second are allowed, and 80 are needed
 *   n1 and n2 reply to each other's responses 5 times a millisecond     <- broken within `windowMs`
 */
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';
import { PerNode } from '../model/per-node.ts';

export interface MessageBudgetOptions {
  readonly heartbeatMs: number;
  readonly minElectionTimeoutMs: number;
  /** The number of nodes that may join the cluster in addition to its initial nodes. @default 0 */
  readonly others?: number;
  /**
   * Caps the budget of messages that the nodes may send, so that a long quiet period cannot hide a later
   * flood. The cap is the number of messages allowed in this many milliseconds: at 240 messages a second,
   * 2,000 ms give a cap of 480.
   * @default 2_000
   */
  readonly windowMs?: number;
  /**
   * The number of messages that each persisted entry adds to the message budget. Raise it if the network
   * reorders messages and each append carries only one entry: a follower then rejects all appends after a
   * gap, and the leader must resend them.
   * @default 6: an append and its response, each sent three times
   */
  readonly messagesPerEntry?: number;
}

export class MessageBudget implements Invariant {
  readonly name = 'messages per commit';
  readonly eventTypes = ['sent', 'persist'] as const;
  readonly #round: number;
  readonly #messagesPerEntry: number;
  readonly #perMs: number;
  readonly #maxTokens: number;
  readonly #windowMs: number;
  readonly #barriers = new PerNode(() => ({ term: 0, readSeq: 0 }));
  #tokens: number;
  #refilledAtMs = 0;

  constructor(initialMembers: number, options: MessageBudgetOptions) {
    const { heartbeatMs, minElectionTimeoutMs, others = 0, windowMs = 2_000, messagesPerEntry = 6 } = options;
    const nodes = initialMembers + others;
    const peers = Math.max(1, nodes - 1);
    this.#round = 2 * peers;
    this.#messagesPerEntry = messagesPerEntry;
    this.#perMs = (2 * this.#round) / heartbeatMs + (2 * nodes * this.#round) / minElectionTimeoutMs;
    this.#windowMs = windowMs;
    this.#maxTokens = this.#perMs * windowMs;
    this.#tokens = this.#maxTokens;
  }

  observe(observation: Observation, nowMs: number): void {
    if (observation.type === 'persist') {
      const { append, hardState } = observation.write;
      this.#refill(append.length * this.#messagesPerEntry + (hardState === null ? 0 : this.#round));
      return;
    }
    if (observation.type !== 'sent') return;
    const { node, message } = observation;
    if (nowMs > this.#refilledAtMs) {
      this.#refill((nowMs - this.#refilledAtMs) * this.#perMs);
      this.#refilledAtMs = nowMs;
    }
    if (message.type === 'append') {
      const barrier = this.#barriers.of(node);
      if (barrier.term !== message.term || message.readSeq > barrier.readSeq) this.#refill(2 * this.#round);
      barrier.term = message.term;
      barrier.readSeq = message.readSeq;
    }
    this.#tokens -= 1;
    if (this.#tokens >= 0) return;
    throw new InvariantViolation(
      this.name,
      node,
      nowMs,
      `for ${this.#windowMs} ms at least, the nodes have sent more messages than ` +
        `time, entries, elections and reads account for; the last is ${message.type} to ${message.to}`,
    );
  }

  #refill(messages: number): void {
    this.#tokens = Math.min(this.#maxTokens, this.#tokens + messages);
  }
}

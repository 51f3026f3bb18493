/**
 * Invariant: a node never appends to a different past. An entry that it receives and stores must follow the
 * same entry in its log as in the sender's. Log Matching says the same, but identifies entries by index and
 * term. This check compares their content, so it also holds where two histories use the same index and term.
 *
 *   n2 has 3@2 "y" and sends 4@2 "z"
 *   n1 has 3@2 "x" and stores 4@2 "z"         <- broken
 */
import type { Entry, LogIndex, LogWrite, MemberId, Message } from '../../../../src/raft/index.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';
import { PayloadHashes } from '../model/payload-hash.ts';
import { PerNode } from '../model/per-node.ts';

interface NodeEntries {
  /** The entries that the node has found, written or sent since it opened its log. */
  readonly own: Map<LogIndex, Entry>;
  /** The entries that were last sent to the node, each with its predecessor in the sender's log. */
  readonly offered: Map<LogIndex, { readonly entry: Entry; readonly before: Entry; readonly by: MemberId }>;
}

export class PreviousEntryConsistency implements Invariant {
  // Guarantees: FORK-2
  readonly name = 'a node never appends to a different past';
  readonly eventTypes = ['started', 'sent', 'persist'] as const;
  readonly #hashes = new PayloadHashes();
  readonly #logs = new PerNode<NodeEntries>(() => ({ own: new Map(), offered: new Map() }));

  observe(observation: Observation, nowMs: number): void {
    const { node } = observation;
    if (observation.type === 'sent') this.#onSent(node, observation.message);
    if (observation.type === 'persist') this.#onPersist(node, observation.write, nowMs);
    if (observation.type !== 'started') return;
    const { own, offered } = this.#logs.of(node);
    own.clear();
    offered.clear();
    for (const entry of observation.entries) own.set(entry.index, entry);
  }

  #onSent(by: MemberId, message: Message): void {
    if ((message.type !== 'append' && message.type !== 'pullResponse') || message.entries.length === 0) {
      return;
    }
    const { own } = this.#logs.of(by);
    const { offered } = this.#logs.of(message.to);
    const previous = own.get(message.prevLog.index);
    let before = previous?.term === message.prevLog.term ? previous : undefined;
    for (const entry of message.entries) {
      own.set(entry.index, entry);
      if (before !== undefined) offered.set(entry.index, { entry, before, by });
      before = entry;
    }
  }

  #onPersist(node: MemberId, { append }: LogWrite, nowMs: number): void {
    const { own, offered } = this.#logs.of(node);
    for (const entry of append) {
      const offer = offered.get(entry.index);
      const before = own.get(entry.index - 1);
      own.set(entry.index, entry);
      offered.delete(entry.index);
      if (offer === undefined || before === undefined) continue;
      if (this.#areSame(before, offer.before) || !this.#areSame(entry, offer.entry)) continue;
      const detail =
        `it stores ${entry.index}@${entry.term} after its own ${before.index}@${before.term}, ` +
        `but ${offer.by} has it after a different ${before.index}@${offer.before.term}`;
      throw new InvariantViolation(this.name, node, nowMs, detail);
    }
  }

  #areSame(one: Entry, other: Entry): boolean {
    return one.term === other.term && this.#hashes.of(one) === this.#hashes.of(other);
  }
}

/**
 * Invariant: a node never appends to a different past. An entry that it receives and stores must follow the same entry
 * in its log as in the sender's. Log Matching says the same, but identifies entries by index and term. This check
 * compares their content, so it also holds where two histories use the same index and term.
 *
 *   n2 has 3@2 "y" and sends 4@2 "z"
 *   n1 has 3@2 "x" and stores 4@2 "z"         <- broken
 */
import type { Entry, LogIndex, MemberId, Message, Write } from '../../../raft/index.ts';
import { type Law, LawBroken, type Observation } from '../model/law.ts';
import { PayloadHashes } from '../model/payload-hash.ts';
import { PerNode } from '../model/per-node.ts';

interface Logs {
  /** The entries that the node has found, written or sent since it opened its log. */
  readonly own: Map<LogIndex, Entry>;
  /** The entries that were last sent to the node, each with its predecessor in the sender's log. */
  readonly offered: Map<LogIndex, { readonly entry: Entry; readonly before: Entry; readonly by: MemberId }>;
}

export class SamePast implements Law {
  readonly name = 'a node never appends to a different past';
  readonly hears = ['started', 'sent', 'persist'] as const;
  readonly #hashes = new PayloadHashes();
  readonly #logs = new PerNode<Logs>(() => ({ own: new Map(), offered: new Map() }));

  observe(observation: Observation, nowMs: number): void {
    const { node } = observation;
    if (observation.type === 'sent') this.#sent(node, observation.message);
    if (observation.type === 'persist') this.#stores(node, observation.write, nowMs);
    if (observation.type !== 'started') return;
    const { own, offered } = this.#logs.of(node);
    own.clear();
    offered.clear();
    for (const entry of observation.entries) own.set(entry.index, entry);
  }

  #sent(by: MemberId, message: Message): void {
    if ((message.type !== 'append' && message.type !== 'pullReply') || message.entries.length === 0) return;
    const { own } = this.#logs.of(by);
    const { offered } = this.#logs.of(message.to);
    const previous = own.get(message.prev.index);
    let before = previous?.term === message.prev.term ? previous : undefined;
    for (const entry of message.entries) {
      own.set(entry.index, entry);
      if (before !== undefined) offered.set(entry.index, { entry, before, by });
      before = entry;
    }
  }

  #stores(node: MemberId, { append }: Write, nowMs: number): void {
    const { own, offered } = this.#logs.of(node);
    for (const entry of append) {
      const [offer, before] = [offered.get(entry.index), own.get(entry.index - 1)];
      own.set(entry.index, entry);
      offered.delete(entry.index);
      if (offer === undefined || before === undefined) continue;
      if (this.#areSame(before, offer.before) || !this.#areSame(entry, offer.entry)) continue;
      const sentence =
        `it stores ${entry.index}@${entry.term} after its own ${before.index}@${before.term}, ` +
        `but ${offer.by} has it after a different ${before.index}@${offer.before.term}`;
      throw new LawBroken(this.name, node, nowMs, sentence);
    }
  }

  #areSame(one: Entry, other: Entry): boolean {
    return one.term === other.term && this.#hashes.of(one) === this.#hashes.of(other);
  }
}

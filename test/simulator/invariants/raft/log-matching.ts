/**
 * Log Matching: if two logs contain an entry with the same index and term, they are identical up to it
 * (Raft §5.3).
 *
 * The check keeps one map for the whole cluster. Wherever an entry index@term appears (in a disk write, in a
 * message, or in the log of a starting node), it must have the same content and the same predecessor. By
 * induction over the predecessors this proves Log Matching, in constant time for each entry. It also detects
 * a term with two leaders.
 *
 *   n1 writes 2@1 "x" after 1@1
 *   n2 writes 2@1 "y" after 1@1             <- broken: two contents
 *   n3 writes 3@2 "z" after 2@1, n2 sends 3@2 "z" after 2@2     <- broken: two predecessors
 */
import type { Entry, LogIndex, MemberId, Term } from '../../../../src/raft/index.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';
import type { PayloadHashes } from '../model/payload-hash.ts';
import type { ShadowLogs } from '../model/shadow-logs.ts';

/**
 * The entry that was seen at one index with one term. `older` links to entries of other terms at the same
 * index.
 */
interface EntryVersion {
  readonly term: Term;
  readonly previousTerm: Term;
  readonly hash: number;
  readonly seenAt: MemberId;
  readonly older: EntryVersion | undefined;
}

export class LogMatching implements Invariant {
  // Guarantees: PARTITION-8
  readonly name = 'log matching';
  readonly eventTypes = ['started', 'persist', 'sent'] as const;
  readonly #shadows: ShadowLogs;
  readonly #hashes: PayloadHashes;
  /** The entries seen so far for each log index, stored at position index - 1. */
  readonly #versions: (EntryVersion | undefined)[] = [];

  constructor(shadows: ShadowLogs, hashes: PayloadHashes) {
    this.#shadows = shadows;
    this.#hashes = hashes;
  }

  observe(observation: Observation, nowMs: number): void {
    const { node } = observation;
    switch (observation.type) {
      case 'started':
        return this.#checkEntries(node, 'finds', observation.entries, 0, nowMs);
      case 'persist': {
        const { append } = observation.write;
        const [first] = append;
        if (first === undefined) return;
        const previous = this.#shadows.of(node).written.log.termAt(first.index - 1);
        return this.#checkEntries(node, 'writes', append, previous ?? 0, nowMs);
      }
      case 'sent': {
        const { message } = observation;
        if (message.type !== 'append' && message.type !== 'pullResponse') return;
        return this.#checkEntries(node, 'sends', message.entries, message.prevLog.term, nowMs);
      }
      case 'opened':
      case 'bootstrapped':
      case 'answered':
      case 'read':
      case 'ended':
      case 'restored':
      case 'durable':
      case 'applied':
      case 'turned':
        return;
    }
  }

  #checkEntries(node: MemberId, verb: string, entries: readonly Entry[], before: Term, nowMs: number): void {
    let previousTerm = before;
    for (const entry of entries) {
      this.#checkEntry(node, verb, entry, previousTerm, nowMs);
      previousTerm = entry.term;
    }
  }

  #checkEntry(node: MemberId, verb: string, entry: Entry, previousTerm: Term, nowMs: number): void {
    const hash = this.#hashes.of(entry);
    const known = this.#findVersion(entry.index, entry.term);
    if (known === undefined) {
      const older = this.#versions[entry.index - 1];
      this.#versions[entry.index - 1] = { term: entry.term, previousTerm, hash, seenAt: node, older };
      return;
    }
    if (known.hash === hash && known.previousTerm === previousTerm) return;
    const position = `${entry.index}@${entry.term}`;
    const difference =
      known.hash === hash
        ? `${position} after ${entry.index - 1}@${previousTerm}, which ${known.seenAt} has after ${entry.index - 1}@${known.previousTerm}`
        : `${position} with another content than ${known.seenAt} has there`;
    throw new InvariantViolation(this.name, node, nowMs, `it ${verb} ${difference}`);
  }

  #findVersion(index: LogIndex, term: Term): EntryVersion | undefined {
    let branch = this.#versions[index - 1];
    while (branch !== undefined && branch.term !== term) branch = branch.older;
    return branch;
  }
}

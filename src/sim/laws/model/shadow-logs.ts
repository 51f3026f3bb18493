/**
 * What each node has passed to its disk and what the disk contains, rebuilt from observations alone. The laws check the
 * behaviour of the nodes against this model.
 *
 *   persist #4, #5, #6      written   = everything that was passed   (the node's memory may be ahead of it)
 *   durable through #4      disk      = after #4;  pending = #5, #6
 *   ended                   memory is lost; #5, or #5 and #6, may still have reached the disk
 *   started                 the disk must be as after #4, #5 or #6; anything else breaks the durability law
 */
import type { Entry, HardState, MemberId, Position, Term, Write } from '../../../raft/index.ts';
import type { Observation } from './law.ts';
import { PerNode } from './per-node.ts';
import { ShadowStore } from './shadow-log.ts';

export class NodeShadow {
  /** The log, term and vote after all writes that the node has issued, whether they are durable yet or not. */
  readonly written = new ShadowStore();
  /** The log, term and vote after only those writes that are known to be durable. */
  readonly disk = new ShadowStore();
  /** Writes that the node has issued and that are not known to be durable, oldest first. */
  readonly pending: Write[] = [];
  running = false;
  /** How often the node has started; 0 before the first start. Not the incarnation of its data directory. */
  incarnation = 0;
  /** The newest term that the node has led, and the number of the start in which it led; 0 if it has never led. */
  ledTerm: Term = 0;
  ledIncarnation = 0;
  /** Describes how the data found at the last start differed from what was written; null if nothing was lost. */
  loss: string | null = null;
  /** The term and vote that were certainly on the disk before the last start. */
  durableBefore: HardState = { term: 0, votedFor: null };
  /** Describes a gap or a wrong order in the last write, or in the log found at the start; null if there is none. */
  disorder: string | null = null;
  #nextSeq = 0;

  /** Whether the node's current process has been seen to lead the newest term that the node has written. */
  get leads(): boolean {
    return this.running && this.ledIncarnation === this.incarnation && this.ledTerm === this.written.term;
  }

  /**
   * Returns the term of the entry at `index`. For a leader this includes entries that it has not passed to the disk
   * yet, which have its own term.
   */
  termAt(index: number): Term | undefined {
    return this.written.log.termAt(index) ?? (this.leads ? this.ledTerm : undefined);
  }

  started(found: HardState, entries: readonly Entry[], base: Position): void {
    const terms = entries.map((entry) => entry.term);
    const excused = this.incarnation === 0;
    this.durableBefore = excused ? found : { term: this.disk.term, votedFor: this.disk.votedFor };
    const held = this.disk.describe();
    const isThere = excused || this.#replay(found, terms, base);
    this.loss = isThere ? null : this.#lossOf(found, entries, held);
    this.pending.length = 0;
    this.disk.promise(found);
    this.disk.log.replace(terms);
    this.written.copyOf(this.disk);
    this.running = true;
    this.incarnation += 1;
    this.#nextSeq = 0;
    this.disorder = gapIn(entries);
  }

  ended(): void {
    this.running = false;
  }

  persist(write: Write): void {
    const inOrder = this.#nextSeq === 0 || write.seq === this.#nextSeq;
    this.#nextSeq = write.seq + 1;
    this.pending.push(write);
    const hole = this.written.perform(write);
    this.disorder = inOrder ? hole : `write #${write.seq} is out of turn`;
  }

  durable(through: number): void {
    let done = 0;
    for (const write of this.pending) {
      if (write.seq > through) break;
      this.disk.perform(write);
      done += 1;
    }
    this.pending.splice(0, done);
  }

  leading(term: Term): void {
    this.ledTerm = Math.max(term, this.ledTerm);
    this.ledIncarnation = this.incarnation;
  }

  /** Returns whether the state found at a start equals the durable state plus some prefix of the pending writes. */
  #replay(found: HardState, terms: readonly Term[], base: Position): boolean {
    const isFound = (): boolean => this.disk.equals(found, terms) || this.#isBegunAnew(found, terms, base);
    if (isFound()) return true;
    return this.pending.some((write) => {
      this.disk.perform(write);
      return isFound();
    });
  }

  /**
   * Whether the node has correctly replaced its log by a received snapshot whose last entry it lacked. In that case the
   * log must be empty after the snapshot, and term and vote must be unchanged.
   */
  #isBegunAnew(found: HardState, terms: readonly Term[], base: Position): boolean {
    const { disk } = this;
    const isBehind = base.index > 0 && disk.log.termAt(base.index) !== base.term;
    return isBehind && terms.length === base.index && disk.promises(found);
  }

  #lossOf(found: HardState, entries: readonly Entry[], held: string): string {
    const opened = new ShadowStore();
    opened.promise(found);
    opened.log.replace(entries.map((entry) => entry.term));
    const open = this.pending.length === 0 ? '' : `, with its open writes ${this.written.describe()}`;
    return `it opens with ${opened.describe()}, but its disk held ${held}${open}`;
  }
}

export class ShadowLogs {
  readonly #nodes = new PerNode(() => new NodeShadow());

  of(node: MemberId): NodeShadow {
    return this.#nodes.of(node);
  }

  observe(observation: Observation): void {
    const shadow = this.of(observation.node);
    switch (observation.type) {
      case 'started':
        return shadow.started(
          observation.recovered.hardState,
          observation.entries,
          observation.recovered.base,
        );
      case 'ended':
        return shadow.ended();
      case 'persist':
        return shadow.persist(observation.write);
      case 'durable':
        return shadow.durable(observation.through);
      case 'sent':
        if (observation.message.type === 'append') shadow.leading(observation.message.term);
        return;
      case 'turned':
        if (observation.status.role === 'leader') shadow.leading(observation.status.term);
        return;
      case 'opened':
      case 'founded':
      case 'answered':
      case 'read':
      case 'applied':
      case 'restored':
        return;
    }
  }
}

function gapIn(entries: readonly Entry[]): string | null {
  const at = entries.findIndex((entry, place) => entry.index !== place + 1);
  return at === -1 ? null : `the log that it opens with has ${entries[at]?.index} where ${at + 1} belongs`;
}

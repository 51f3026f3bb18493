/**
 * A model of each node's disk, built only from observed events. It tracks which writes the node has issued
 * and which of them are durable. The invariant checks compare the behavior of the nodes with this model.
 *
 *   event                   model afterwards (#n is a write)
 *   persist #4, #5, #6      written = the state after #6 (the node's memory may be further ahead)
 *   durable through #4      disk = the state after #4;  pending = #5, #6
 *   ended                   memory is lost; #5, or #5 and #6, may still have reached the disk
 *   started                 the disk must have the state after #4, #5 or #6, or durability is violated
 */
import type { Entry, HardState, LogPosition, LogWrite, MemberId, Term } from '../../../../src/raft/index.ts';
import type { Observation } from './invariant.ts';
import { PerNode } from './per-node.ts';
import { ShadowStore } from './shadow-log.ts';

export class NodeShadow {
  /**
   * The log, term and vote after all writes that the node has issued, whether they are durable yet or not.
   */
  readonly written = new ShadowStore();
  /** The log, term and vote after only those writes that are known to be durable. */
  readonly disk = new ShadowStore();
  /** Writes that the node has issued and that are not known to be durable, oldest first. */
  readonly pending: LogWrite[] = [];
  running = false;
  /** How often the node's process has started. Unrelated to the incarnation (directory id) in a member id. */
  incarnation = 0;
  /** The newest term in which the node was leader; 0 if it was never leader. */
  ledTerm: Term = 0;
  /** The value of `incarnation` (the count of process starts) when the node was last seen as leader. */
  ledIncarnation = 0;
  /**
   * An error text if the node's disk did not contain what the node had written when it last started.
   * Otherwise null.
   */
  lossError: string | null = null;
  /** The term and vote that were certainly on the disk before the last start. */
  durableBefore: HardState = { term: 0, votedFor: null };
  /**
   * An error text if the last write was out of order or left a gap in the log, or if the log had a gap when
   * the node started. Otherwise null.
   */
  orderError: string | null = null;
  #nextSeq = 0;

  /** Whether the node has been seen as leader of its current term since its process last started. */
  get isLeader(): boolean {
    return this.running && this.ledIncarnation === this.incarnation && this.ledTerm === this.written.term;
  }

  /**
   * Returns the term of the entry at `index`. A leader may have entries in memory that it has not written
   * yet. So for an index beyond a leader's written log, this returns the leader's own term.
   */
  termAt(index: number): Term | undefined {
    return this.written.log.termAt(index) ?? (this.isLeader ? this.ledTerm : undefined);
  }

  started(found: HardState, entries: readonly Entry[], base: LogPosition): void {
    const terms = entries.map((entry) => entry.term);
    const excused = this.incarnation === 0;
    this.durableBefore = excused ? found : { term: this.disk.term, votedFor: this.disk.votedFor };
    const held = this.disk.describe();
    const isThere = excused || this.#replayPendingUntilMatch(found, terms, base);
    this.lossError = isThere ? null : this.#dataLossError(found, entries, held);
    this.pending.length = 0;
    this.disk.setHardState(found);
    this.disk.log.replace(terms);
    this.written.copyFrom(this.disk);
    this.running = true;
    this.incarnation += 1;
    this.#nextSeq = 0;
    this.orderError = findGap(entries);
  }

  ended(): void {
    this.running = false;
  }

  recordIssuedWrite(write: LogWrite): void {
    const inOrder = this.#nextSeq === 0 || write.seq === this.#nextSeq;
    this.#nextSeq = write.seq + 1;
    this.pending.push(write);
    const hole = this.written.applyWrite(write);
    this.orderError = inOrder ? hole : `write #${write.seq} is out of order`;
  }

  markDurableThrough(through: number): void {
    let done = 0;
    for (const write of this.pending) {
      if (write.seq > through) break;
      this.disk.applyWrite(write);
      done += 1;
    }
    this.pending.splice(0, done);
  }

  markLeader(term: Term): void {
    this.ledTerm = Math.max(term, this.ledTerm);
    this.ledIncarnation = this.incarnation;
  }

  /**
   * Returns whether the state found at a start equals the durable state plus some prefix of the pending
   * writes.
   */
  #replayPendingUntilMatch(found: HardState, terms: readonly Term[], base: LogPosition): boolean {
    const isFound = (): boolean =>
      this.disk.equals(found, terms) || this.#isResetToSnapshot(found, terms, base);
    if (isFound()) return true;
    return this.pending.some((write) => {
      this.disk.applyWrite(write);
      return isFound();
    });
  }

  /**
   * Whether the restarted node has replaced its whole log with a snapshot that ends at `base`. `found` is the
   * term and vote on its disk, and `terms` lists the term of each entry. Three conditions must hold: the old
   * log lacked the entry `base`, the new log has no entries after `base`, and term and vote are unchanged.
   */
  #isResetToSnapshot(found: HardState, terms: readonly Term[], base: LogPosition): boolean {
    const { disk } = this;
    const isBehind = base.index > 0 && disk.log.termAt(base.index) !== base.term;
    return isBehind && terms.length === base.index && disk.hasHardState(found);
  }

  #dataLossError(found: HardState, entries: readonly Entry[], held: string): string {
    const opened = new ShadowStore();
    opened.setHardState(found);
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
        return shadow.recordIssuedWrite(observation.write);
      case 'durable':
        return shadow.markDurableThrough(observation.through);
      case 'sent':
        if (observation.message.type === 'append') shadow.markLeader(observation.message.term);
        return;
      case 'turned':
        if (observation.status.role === 'leader') shadow.markLeader(observation.status.term);
        return;
      case 'opened':
      case 'bootstrapped':
      case 'answered':
      case 'read':
      case 'applied':
      case 'restored':
        return;
    }
  }
}

function findGap(entries: readonly Entry[]): string | null {
  const at = entries.findIndex((entry, position) => entry.index !== position + 1);
  return at === -1 ? null : `the log that it opens with has ${entries[at]?.index} where ${at + 1} belongs`;
}

import type {
  Entry,
  InstallSnapshot,
  LogPosition,
  LogWrite,
  Membership,
  Message,
} from '../../../src/raft/index.ts';
import { isQuorum } from '../../../src/raft/members/quorum.ts';
import type { Disk } from './disk.ts';
import { HEARTBEAT_MS } from './fault-profile.ts';

/** The invariants of the whole cluster. Each check throws if its invariant is violated. */
export class Invariants {
  readonly #disks: ReadonlyMap<string, Disk>;
  readonly #leaders = new Map<number, string>();
  readonly #entries = new Map<string, string>();
  readonly #committed: Entry[] = [];
  /** The last snapshot offer of each leader to each follower. */
  readonly #offers = new Map<string, InstallSnapshot>();
  /** The highest index that any node has reported as committed. */
  maxCommitted = 0;

  constructor(disks: ReadonlyMap<string, Disk>) {
    this.#disks = disks;
  }

  get committed(): readonly Entry[] {
    return this.#committed;
  }

  /**
   * Election Safety: one leader per term. A restarted node counts as another one and may not lead the same
   * term again.
   */
  leads(term: number, node: string, incarnation: number): void {
    const name = `${node} #${incarnation}`;
    const known = this.#leaders.get(term) ?? name;
    check(known === name, `term ${term} is led by ${known} and by ${name}`);
    this.#leaders.set(term, name);
  }

  /** Log Matching: one content per (index, term), and always after the same previous entry. */
  writes(write: LogWrite, disk: Disk, pending: readonly LogWrite[]): void {
    const [first] = write.append;
    if (first === undefined) return;
    let previous = lastTermBefore(first.index, disk, pending);
    for (const entry of write.append) {
      const key = `${entry.index}@${entry.term}`;
      const content = `${contentOf(entry)} after term ${previous}`;
      const known = this.#entries.get(key) ?? content;
      check(known === content, `${key} is "${known}" and "${content}"`);
      this.#entries.set(key, content);
      previous = entry.term;
    }
  }

  /** Everything that a message promises is on the sender's disk when the message is sent. */
  sends(message: Message, disk: Disk): void {
    const { term, votedFor } = disk.hardState;
    if (message.type === 'vote') {
      check(
        term === message.term && votedFor === message.from,
        `${message.from} campaigns before its own vote is durable`,
      );
    }
    if (message.type === 'voteResponse' && message.granted) {
      check(
        term === message.term && votedFor === message.to,
        `${message.from} grants before its vote is durable`,
      );
    }
    if (message.type === 'appendResponse' && message.result.accepted) {
      check(term === message.term, `${message.from} acknowledges before its term is durable`);
      check(disk.lastIndex >= message.result.matchIndex, `${message.from} acknowledges what is not durable`);
    }
    if (message.type === 'installSnapshot') this.#offersSnapshot(message);
  }

  /**
   * A follower that needs trimmed entries is offered a snapshot with each heartbeat and read barrier, but not
   * continuously. A heartbeat may come half an interval early, together with that of another peer.
   */
  #offersSnapshot(message: InstallSnapshot): void {
    const { from, to, term, readSeq, sentAt } = message;
    const last = this.#offers.get(`${from}>${to}`);
    const isDue = last?.term !== term || readSeq > last.readSeq || sentAt >= last.sentAt + HEARTBEAT_MS / 2;
    check(isDue, `${from} tells ${to} again that it needs a snapshot, although nothing is due`);
    this.#offers.set(`${from}>${to}`, message);
  }

  /**
   * State Machine Safety, and each committed entry is on the disks of a majority when it is first applied.
   */
  applies(entry: Entry): void {
    const known = this.#committed[entry.index - 1];
    if (known !== undefined) {
      check(
        sameEntry(known, entry),
        `index ${entry.index} is applied as ${keyOf(known)} and as ${keyOf(entry)}`,
      );
      return;
    }
    check(
      entry.index === this.#committed.length + 1,
      `index ${entry.index} is applied before its predecessor`,
    );
    const holders = new Set<string>();
    for (const [id, disk] of this.#disks) if (disk.termAt(entry.index) === entry.term) holders.add(id);
    const isHeld = this.#memberships().some((each) => isQuorum(each, (id) => holders.has(id)));
    check(isHeld, `${keyOf(entry)} is applied and only ${[...holders].join(', ')} hold it`);
    this.#committed.push(entry);
  }

  /**
   * Returns the memberships that may be in force in some log or soon will be. Only the leader knows which one
   * decided (`checkCommit`).
   */
  #memberships(): readonly Membership[] {
    const known = [...this.#disks.values()].flatMap((disk) => disk.memberships);
    return known.flatMap(({ membership }) => [membership, { ...membership, outgoing: [] }]);
  }

  /** A snapshot must match the committed entries. */
  installs(last: LogPosition): void {
    const known = this.#committed[last.index - 1];
    check(known?.term === last.term, `a snapshot ends at ${last.index}@${last.term}, which is not committed`);
  }

  /** Linearizable reads: a read includes everything that was committed before it began. */
  reads(index: number, committedBefore: number): void {
    check(
      index >= committedBefore,
      `a read at ${index} misses ${committedBefore}, committed before it began`,
    );
  }
}

export function check(holds: boolean, broken: string): void {
  if (!holds) throw new Error(broken);
}

function lastTermBefore(index: number, disk: Disk, pending: readonly LogWrite[]): number {
  let term = disk.termAt(index - 1);
  for (const write of pending) {
    for (const entry of write.append) if (entry.index === index - 1) term = entry.term;
  }
  return term;
}

function keyOf(entry: Entry): string {
  return `${entry.index}@${entry.term} ${contentOf(entry)}`;
}

function contentOf(entry: Entry): string {
  if (entry.kind === 'membership') return JSON.stringify(entry.membership);
  return entry.kind === 'command' ? entry.data.join('.') : entry.kind;
}

function sameEntry(left: Entry, right: Entry): boolean {
  return left.term === right.term && contentOf(left) === contentOf(right);
}

import type {
  DurableState,
  Entry,
  Fetch,
  Input,
  Membership,
  Message,
  MemberId,
  Output,
  Position,
  RaftOptions,
  TermRun,
  Write,
} from '../../raft/index.ts';
import { runFrom } from '../../raft/contract/entry.ts';
import { Raft } from '../../raft/index.ts';
import { hold } from './laws.ts';
import { type DiskImage, EMPTY_DISK, type Happening } from './states.ts';

const ELECTION_TIMEOUT_MS = 100;
const WAKES_MAX = 8;

/**
 * A real Raft core with a simulated disk. A write completes only on an explicit `persist` event. Each node has its own
 * clock, which advances only when one of its timers fires, because Raft must be safe under any clock skew.
 */
export class ExploredNode {
  readonly id: MemberId;
  readonly #membership: Membership;
  #raft: Raft;
  #disk: DiskImage;
  #log: readonly Entry[];
  #open: Write[] = [];
  #sent: Message[] = [];
  #now = 0;
  #wakeAt = 0;
  /** The terms in which this node became leader since the last call of `takeNews`. */
  #elected: number[] = [];

  constructor(id: MemberId, membership: Membership, disk: DiskImage) {
    this.id = id;
    this.#membership = membership;
    this.#disk = disk;
    this.#log = disk.entries;
    this.#raft = this.#boot();
  }

  get disk(): DiskImage {
    return this.#disk;
  }

  /** The log in memory. */
  get log(): readonly Entry[] {
    return this.#log;
  }

  get openWrites(): number {
    return this.#open.length;
  }

  get status(): ReturnType<Raft['status']> {
    return this.#raft.status();
  }

  /** Returns a string that identifies the node's state. Nodes with equal strings react identically to all events. */
  fingerprint(): string {
    const log = this.#log.map(nameOf);
    const disk = [this.#disk.hardState, this.#disk.entries.map(nameOf), this.#disk.commitHint];
    return `["${this.id}",${this.#raft.fingerprint(this.#now)},${JSON.stringify([log, disk])}]`;
  }

  /** Returns the messages that the node has sent and the terms that it has won since the last call. */
  takeNews(): { readonly sent: readonly Message[]; readonly elected: readonly number[] } {
    const news = { sent: this.#sent, elected: this.#elected };
    this.#sent = [];
    this.#elected = [];
    return news;
  }

  happen(what: Happening): void {
    switch (what.type) {
      case 'campaign':
        return this.#campaign();
      case 'heartbeat':
        this.#now = this.#wakeAt;
        return this.#step({ type: 'wake' });
      case 'message':
        return this.#step({ type: 'message', message: arriving(what.message) });
      case 'propose':
        return this.#step({ type: 'propose', ref: 0, payloads: [Uint8Array.of(what.value)] });
      case 'persist':
        return this.#persist();
      case 'crash':
        return this.#crash(what.kept);
      case 'refused':
        return this.#refused(what.by, what.ahead);
    }
  }

  #boot(): Raft {
    const options: RaftOptions = {
      id: this.id,
      heartbeatMs: ELECTION_TIMEOUT_MS * 0.4,
      electionTimeoutMinMs: ELECTION_TIMEOUT_MS,
      electionTimeoutMaxMs: ELECTION_TIMEOUT_MS,
      writesInFlightMax: 8,
      windowMessages: 2,
      windowBytes: 1_000,
      appendBytesMax: 1_000,
      uncommittedBytesMax: 1_000,
      tailBytesMax: 1_000_000,
      random: () => 0,
      checkInvariants: 'all',
    };
    this.#raft = Raft.restore(options, recovered(this.#disk, this.#membership), this.#now);
    this.#drain();
    return this.#raft;
  }

  /**
   * Fires the node's election timeout and grants its pre-vote with a fabricated reply. The exploration needs no
   * separate case for a rejected pre-vote, because it has the same effect as a granted pre-vote followed by a lost
   * election.
   */
  #campaign(): void {
    this.#ask();
    this.#grant(this.#membership.voters.find((id) => id !== this.id));
  }

  #grant(from: MemberId | undefined): void {
    const { role, term } = this.status;
    if (role !== 'preCandidate' || from === undefined) return;
    const reply = {
      type: 'preVoteReply',
      from,
      to: this.id,
      term: term + 1,
      granted: true,
      ahead: null,
    } as const;
    this.#step({ type: 'message', message: reply });
  }

  #ask(): void {
    for (
      let wakes = 0;
      wakes === 0 || (this.status.role !== 'preCandidate' && wakes < WAKES_MAX);
      wakes += 1
    ) {
      this.#now = Math.max(this.#now, this.#wakeAt);
      this.#step({ type: 'wake' });
    }
  }

  #refused(by: MemberId, ahead: Position): void {
    this.#ask();
    this.#ask();
    const { role, term } = this.status;
    if (role !== 'preCandidate') return;
    const reply = { type: 'preVoteReply', from: by, to: this.id, term, granted: false, ahead } as const;
    this.#step({ type: 'message', message: reply });
  }

  #persist(): void {
    const write = this.#open.shift();
    if (write === undefined) return;
    this.#disk = perform(this.#disk, write);
    this.#step({ type: 'persisted', through: write.seq });
  }

  #crash(kept: number): void {
    for (const write of this.#open.slice(0, kept)) this.#disk = perform(this.#disk, write);
    this.#open = [];
    this.#log = this.#disk.entries;
    this.#now = 0;
    this.#boot();
  }

  #step(input: Input): void {
    this.#raft.step(input, this.#now);
    this.#drain();
  }

  #drain(): void {
    const output = this.#raft.drain(this.#now);
    hold(output.forgetful.length === 0, 'no peer is treated as having lost entries that it still has');
    this.#wakeAt = output.wakeAt;
    if (output.persist !== null) {
      this.#open.push(output.persist);
      this.#log = perform({ ...EMPTY_DISK, entries: this.#log }, output.persist).entries;
    }
    for (const message of output.messages) if (!isPreVote(message)) this.#sent.push(leaving(message));
    if (output.leadership?.role === 'leader') this.#elected.push(output.leadership.term);
    this.#obey(output);
  }

  /** Immediately completes the work that the Raft core requests in `output`: reading the log and applying entries. */
  #obey(output: Output): void {
    for (const fetch of output.fetches) this.#fetch(fetch);
    const through = output.apply[output.apply.length - 1]?.index;
    if (through !== undefined) this.#step({ type: 'applied', through });
  }

  #fetch({ fetch, from, to }: Fetch): void {
    this.#step({ type: 'fetched', fetch, entries: this.#disk.entries.slice(from - 1, to) });
  }
}

/** Returns a short text that identifies an entry at a given index: its term and, for a command, its value. */
export function nameOf(entry: Entry): string {
  return entry.kind === 'command' ? `${entry.term}=${entry.data[0] ?? ''}` : `${entry.term}`;
}

function perform(disk: DiskImage, write: Write): DiskImage {
  const kept = write.truncateFrom === null ? disk.entries : disk.entries.slice(0, write.truncateFrom - 1);
  return {
    hardState: write.hardState ?? disk.hardState,
    entries: [...kept, ...write.append],
    commitHint: Math.max(disk.commitHint, write.commitHint),
  };
}

function recovered({ hardState, entries, commitHint }: DiskImage, membership: Membership): DurableState {
  const terms: TermRun[] = [];
  for (const entry of entries) if (terms.at(-1)?.term !== entry.term) terms.push(runFrom(entry));
  const last = entries[entries.length - 1] ?? { index: 0, term: 0 };
  return {
    hardState,
    base: { index: 0, term: 0 },
    last: { index: last.index, term: last.term },
    terms,
    memberships: [{ index: 0, membership }],
    commitHint,
  };
}

function isPreVote(message: Message): boolean {
  return message.type === 'preVote' || message.type === 'preVoteReply';
}

/** Zeroes the timestamp of an outgoing message, so that messages with the same content compare as equal. */
function leaving(message: Message): Message {
  return message.type === 'append' || message.type === 'appendReply' ? { ...message, sentAt: 0 } : message;
}

/**
 * Sets `sentAt` in an append reply that is about to be delivered. Returns other messages unchanged.
 *
 * The leader uses `sentAt` to tell which of two replies is newer. If a rejection is newer than an acknowledgement, the
 * leader concludes that the follower has lost entries. To prevent this, a rejection gets time 0 and an acknowledgement
 * gets the latest possible time. The only other effect of that late time is on CheckQuorum.
 */
function arriving(message: Message): Message {
  if (message.type !== 'appendReply') return message;
  return { ...message, sentAt: message.result.accepted ? Number.MAX_SAFE_INTEGER : 0 };
}

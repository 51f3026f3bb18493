import { termRunFrom } from '../../../src/raft/contract/entry.ts';
import { HEALTHY } from '../../../src/raft/contract/message.ts';
import type {
  DurableState,
  Entry,
  LogFetch,
  LogPosition,
  LogWrite,
  MemberId,
  Membership,
  Message,
  RaftInput,
  RaftOptions,
  RaftOutput,
  RaftResult,
  TermRun,
} from '../../../src/raft/index.ts';
import { Raft } from '../../../src/raft/index.ts';
import { votersOf } from '../../../src/raft/members/quorum.ts';
import { assertInvariant, checkRead } from './invariants.ts';
import { EMPTY_DISK, type ExploredDisk, type ExploredNodeEvent } from './states.ts';

const ELECTION_TIMEOUT_MS = 100;
const MAX_WAKES = 8;

/**
 * A real Raft core with a simulated disk. A write completes only on an explicit `persist` event. Each node
 * has its own clock, which advances only when one of its timers fires, because Raft must be safe under any
 * clock skew.
 */
export class ExploredNode {
  readonly id: MemberId;
  readonly #membership: Membership;
  #raft: Raft;
  #disk: ExploredDisk;
  #log: readonly Entry[];
  #open: LogWrite[] = [];
  #sent: Message[] = [];
  #now = 0;
  #wakeAt = 0;
  /** The terms in which this node became leader since the last call of `takeOutput`. */
  #elected: number[] = [];
  #confirmedReads = 0;
  /**
   * Pending reads by request. `commitIndex` determines the read index, which the core's fingerprint omits.
   */
  readonly #reads = new Map<number, { readonly minIndex: number; readonly commitIndex: number }>();
  #lastReadRef = 0;

  constructor(id: MemberId, membership: Membership, disk: ExploredDisk) {
    this.id = id;
    this.#membership = membership;
    this.#disk = disk;
    this.#log = disk.entries;
    this.#raft = this.#boot();
  }

  get disk(): ExploredDisk {
    return this.#disk;
  }

  /** The log in memory. */
  get log(): readonly Entry[] {
    return this.#log;
  }

  get pendingWriteCount(): number {
    return this.#open.length;
  }

  get status(): ReturnType<Raft['status']> {
    return this.#raft.status();
  }

  /**
   * Returns a string that identifies the node's state. Nodes with equal strings react identically to all
   * events.
   */
  fingerprint(): string {
    const log = this.#log.map(entryLabel);
    const disk = [this.#disk.hardState, this.#disk.entries.map(entryLabel), this.#disk.commitHint];
    return `["${this.id}",${this.#raft.fingerprint(this.#now)},${JSON.stringify([log, disk, [...this.#reads.values()]])}]`;
  }

  /** Returns the messages sent, the terms won and the number of reads confirmed since the last call. */
  takeOutput(): {
    readonly sent: readonly Message[];
    readonly elected: readonly number[];
    readonly confirmedReads: number;
  } {
    const news = { sent: this.#sent, elected: this.#elected, confirmedReads: this.#confirmedReads };
    this.#confirmedReads = 0;
    this.#sent = [];
    this.#elected = [];
    return news;
  }

  handleEvent(what: ExploredNodeEvent): void {
    switch (what.type) {
      case 'campaign':
        return this.#campaign();
      case 'heartbeat':
        this.#now = this.#wakeAt;
        return this.#step({ type: 'wake' });
      case 'read':
        return this.#read(what.minIndex);
      case 'reconfigure':
        return this.#step({
          type: 'reconfigure',
          membership: { voters: what.voters, outgoing: [], learners: [] },
        });
      case 'transfer':
        return this.#step({ type: 'transfer', ref: 0, to: what.to });
      case 'message':
        this.#expireLeaderContactFor(what.message);
        return this.#step({ type: 'message', message: normalizeIncoming(what.message) });
      case 'propose':
        return this.#step({ type: 'propose', ref: 0, payloads: [Uint8Array.of(what.value)] });
      case 'persist':
        return this.#completeOldestWrite();
      case 'crash':
        return this.#crash(what.kept);
      case 'rejected':
        return this.#rejectPreVote(what.by, what.ahead);
    }
  }

  #read(minIndex: number): void {
    this.#lastReadRef += 1;
    this.#reads.set(this.#lastReadRef, { minIndex, commitIndex: this.#raft.commitIndex });
    this.#step({ type: 'read', ref: this.#lastReadRef });
  }

  #finishRead(result: RaftResult): void {
    if (result.type !== 'readable' && result.type !== 'unreadable') return;
    const read = this.#reads.get(result.ref);
    assertInvariant(this.#reads.delete(result.ref), 'a read has only one result');
    if (read === undefined || result.type === 'unreadable') return;
    checkRead(result.index, read.minIndex, this.#raft.commitIndex);
    this.#confirmedReads += 1;
  }

  /**
   * Advances a follower's clock until it no longer ignores candidates in favor of its leader (thesis §4.2.3).
   * An ignored request needs no separate case, because it has the same effect as a lost one.
   */
  #expireLeaderContactFor(message: Message): void {
    if (message.type !== 'vote' && message.type !== 'pull') return;
    if (message.type === 'vote' && message.reason === 'transfer') return; // Never ignored.
    const { role, leader, term } = this.status;
    const minTerm = message.type === 'vote' ? term + 1 : term;
    if (role !== 'follower' || leader === null || message.term < minTerm) return;
    const timeoutMs = ELECTION_TIMEOUT_MS * this.#raft.timeoutMultiplier(this.#now);
    this.#now = Math.max(this.#now, this.#raft.leaderHeardAt + timeoutMs);
  }

  #boot(): Raft {
    const options: RaftOptions = {
      id: this.id,
      heartbeatMs: ELECTION_TIMEOUT_MS * 0.4,
      minElectionTimeoutMs: ELECTION_TIMEOUT_MS,
      maxElectionTimeoutMs: ELECTION_TIMEOUT_MS,
      maxWritesInFlight: 8,
      windowMessages: 2,
      windowBytes: 1_000,
      maxAppendBytes: 1_000,
      maxUncommittedBytes: 1_000,
      maxTailBytes: 1_000_000,
      random: () => 0,
      checkInvariants: 'all',
    };
    this.#raft = Raft.restore(options, toDurableState(this.#disk, this.#membership), this.#now);
    this.#drain();
    return this.#raft;
  }

  /**
   * Fires the node's election timeout and grants its pre-vote with fabricated responses. The exploration
   * needs no separate case for a rejected pre-vote, because it has the same effect as a granted pre-vote
   * followed by a lost election.
   */
  #campaign(): void {
    this.#startPreVote();
    for (const id of votersOf(this.#raft.membership)) this.#grantPreVote(id);
  }

  #grantPreVote(from: MemberId): void {
    const { role, term } = this.status;
    if (role !== 'preCandidate' || from === this.id) return;
    const response = {
      type: 'preVoteResponse',
      from,
      to: this.id,
      term: term + 1,
      granted: true,
      ahead: null,
    } as const;
    this.#step({ type: 'message', message: response });
  }

  #startPreVote(): void {
    for (
      let wakes = 0;
      wakes === 0 || (this.status.role !== 'preCandidate' && wakes < MAX_WAKES);
      wakes += 1
    ) {
      this.#now = Math.max(this.#now, this.#wakeAt);
      this.#step({ type: 'wake' });
    }
  }

  #rejectPreVote(by: MemberId, ahead: LogPosition): void {
    this.#startPreVote();
    this.#startPreVote();
    const { role, term } = this.status;
    if (role !== 'preCandidate') return;
    const response = { type: 'preVoteResponse', from: by, to: this.id, term, granted: false, ahead } as const;
    const sentBefore = this.#sent.length;
    this.#step({ type: 'message', message: response });
    // The node sends `pull` only if a newer log would win it a quorum, which may take more voters than `by`.
    for (const id of votersOf(this.#raft.membership)) {
      if (id !== by && this.#sent.length === sentBefore) this.#grantPreVote(id);
    }
  }

  #completeOldestWrite(): void {
    const write = this.#open.shift();
    if (write === undefined) return;
    this.#disk = applyWrite(this.#disk, write);
    this.#step({ type: 'persisted', through: write.seq });
  }

  #crash(kept: number): void {
    for (const write of this.#open.slice(0, kept)) this.#disk = applyWrite(this.#disk, write);
    this.#open = [];
    this.#reads.clear();
    this.#log = this.#disk.entries;
    this.#now = 0;
    this.#boot();
  }

  #step(input: RaftInput): void {
    this.#raft.step(input, this.#now);
    this.#drain();
  }

  #drain(): void {
    const output = this.#raft.drain(this.#now);
    assertInvariant(
      output.regressedPeers.length === 0,
      'no peer is treated as having lost entries that it still has',
    );
    this.#wakeAt = output.wakeAt;
    if (output.persist !== null) {
      this.#open.push(output.persist);
      this.#log = applyWrite({ ...EMPTY_DISK, entries: this.#log }, output.persist).entries;
    }
    for (const message of output.messages) {
      if (!isPreVote(message)) this.#sent.push(normalizeOutgoing(message));
    }
    if (output.leadership?.role === 'leader') this.#elected.push(output.leadership.term);
    for (const result of output.results) this.#finishRead(result);
    this.#handleOutput(output);
  }

  /**
   * Immediately completes the work that the Raft core requests in `output`: reading the log and applying
   * entries.
   */
  #handleOutput(output: RaftOutput): void {
    for (const fetch of output.fetches) this.#fetch(fetch);
    const through = output.apply[output.apply.length - 1]?.index;
    if (through !== undefined) this.#step({ type: 'applied', through });
  }

  #fetch({ fetch, from, to }: LogFetch): void {
    this.#step({ type: 'fetched', fetch, entries: this.#disk.entries.slice(from - 1, to) });
  }
}

/** Returns a short text that identifies an entry at a given index: its term, and its value or its voters. */
export function entryLabel(entry: Entry): string {
  if (entry.kind === 'membership') {
    return `${entry.term}=${entry.membership.voters.join()}/${entry.membership.outgoing.join()}`;
  }
  return entry.kind === 'command' ? `${entry.term}=${entry.data[0] ?? ''}` : `${entry.term}`;
}

function applyWrite(disk: ExploredDisk, write: LogWrite): ExploredDisk {
  const kept = write.truncateFrom === null ? disk.entries : disk.entries.slice(0, write.truncateFrom - 1);
  return {
    hardState: write.hardState ?? disk.hardState,
    entries: [...kept, ...write.append],
    commitHint: Math.max(disk.commitHint, write.commitHint),
  };
}

function toDurableState(
  { hardState, entries, commitHint }: ExploredDisk,
  membership: Membership,
): DurableState {
  const terms: TermRun[] = [];
  for (const entry of entries) if (terms.at(-1)?.term !== entry.term) terms.push(termRunFrom(entry));
  const last = entries[entries.length - 1] ?? { index: 0, term: 0 };
  return {
    hardState,
    base: { index: 0, term: 0 },
    last: { index: last.index, term: last.term },
    terms,
    memberships: [{ index: 0, membership }, ...entries.filter((entry) => entry.kind === 'membership')],
    commitHint,
  };
}

function isPreVote(message: Message): boolean {
  return message.type === 'preVote' || message.type === 'preVoteResponse';
}

/**
 * Normalizes the timestamp and health hints of an outgoing message, so that messages with the same content
 * compare as equal.
 */
function normalizeOutgoing(message: Message): Message {
  if (message.type === 'append') {
    return { ...message, sentAt: 0, quorumWriteLatencyMs: Number.MAX_SAFE_INTEGER };
  }
  return message.type === 'appendResponse' ? { ...message, sentAt: 0, health: HEALTHY } : message;
}

/**
 * Sets `sentAt` in an append response that is about to be delivered. Returns other messages unchanged.
 *
 * The leader uses `sentAt` to tell which of two responses is newer. If a rejection is newer than an
 * acknowledgement, the leader concludes that the follower has lost entries. To prevent this, a rejection gets
 * time 0 and an acknowledgement gets the latest possible time. The only other effect of that late time is on
 * CheckQuorum.
 */
function normalizeIncoming(message: Message): Message {
  if (message.type !== 'appendResponse') return message;
  return { ...message, sentAt: message.result.accepted ? Number.MAX_SAFE_INTEGER : 0 };
}

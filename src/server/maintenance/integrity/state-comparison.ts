/**
 * Compares the state machines of the nodes. Equal logs produce equal states, so a difference means that
 * faulty memory, a faulty disk or a bug has corrupted a state. All nodes exchange digests (hashes) of their
 * states at the same log entries: the first entry in each second of cluster time. Each node decides only
 * whether its own state is wrong:
 *
 *   index@term   digests
 *   812@7        n1 51ab…   n2 51ab…   n3 90c1…     n3 sees that a majority of all voters has a different state
 *   812@7        n1 51ab…   n2 90c1…   n3 is down   no majority: the right state is unknown, and an error is logged
 *
 * A node without a vote compares its state with the voters' too, but counts toward no majority.
 */
import { STATE_DIGEST_FORMAT } from '../../../kv/index.ts';
import type { LogIndex, LogPosition, MemberId } from '../../../raft/contract/types.ts';
import type { PeerMessage, PeerMessageOf } from '../../../wire/messages/peer-protocol.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';

/**
 * The number of recent state digests that are kept for each voter. A node computes about one digest a second,
 * so the state of a node that lags by more than this many seconds is not compared.
 */
const MAX_DIGESTS = 32;
/**
 * This node stops waiting for its peers' state digests of a log entry once it has computed this many newer
 * digests itself. A node computes about one digest a second.
 */
const MAX_DIGEST_LAG = 5;

type DigestReport = Pick<PeerMessageOf<'stateDigest'>, 'at' | 'digest'>;

interface ComparisonOptions {
  readonly self: MemberId;
  readonly linked: ReadonlyMap<MemberId, unknown>;
  readonly voters: () => readonly MemberId[];
  readonly send: (peer: MemberId, message: PeerMessage) => void;
  /**
   * Called when a majority of all voters, listed in `majority`, agree on a state that differs from this
   * node's.
   */
  readonly onDiverged: (at: LogIndex, majority: readonly MemberId[]) => void;
  readonly warn: (message: string) => void;
}

export class StateComparison {
  readonly #options: ComparisonOptions;
  /** The recent state digests of each voter, including this node; oldest first. */
  readonly #reports = new Map<MemberId, DigestReport[]>();
  /** Peers whose wrong state has been logged since they last connected, so that it is logged only once. */
  readonly #wrong = new Set<MemberId>();
  #agreedIndex: LogIndex = 0;
  #undecided: { readonly index: LogIndex; readonly message: string } | null = null;

  constructor(options: ComparisonOptions) {
    this.#options = options;
  }

  /** The last entry at which a majority had the same state as this node; 0 until there is one. */
  get agreedIndex(): LogIndex {
    return this.#agreedIndex;
  }

  /**
   * Describes a mismatch between the nodes' states in which no state has a majority; null if there is no such
   * mismatch.
   */
  get undecided(): string | null {
    return this.#undecided?.message ?? null;
  }

  /**
   * True if this node's state may be wrong: the voters' states differed at some entry, and no majority has
   * confirmed this node's state at that entry or since.
   */
  get isUnconfirmed(): boolean {
    const own = this.#reports.get(this.#options.self) ?? [];
    return own.some(({ at }) => at.index > this.#agreedIndex && this.#groupByDigest(at.index).length > 1);
  }

  /** Forgets the peer's digests, because it may have a different state when it reconnects. */
  peerDown(peer: MemberId): void {
    this.#reports.delete(peer);
    this.#wrong.delete(peer);
  }

  /**
   * Forgets this node's own state digests. Called when the node has loaded a new state, as from a snapshot.
   */
  resetOwnDigests(): void {
    this.#reports.delete(this.#options.self);
  }

  /** Sends the digest of this node's state at the entry `at` to the peers, and compares it with theirs. */
  publishDigest(at: LogPosition, digest: string): void {
    const { self, linked, send } = this.#options;
    const { index, term } = at;
    const message = {
      type: 'stateDigest',
      format: STATE_DIGEST_FORMAT,
      at: { index, term },
      digest,
    } as const;
    for (const peer of linked.keys()) send(peer, message);
    const reports = this.#storeDigest(self, message);
    const old = reports.at(-1 - MAX_DIGEST_LAG);
    if (old !== undefined) this.#compare(old.at.index, true);
    this.#compare(index, false);
  }

  receive(peer: MemberId, message: PeerMessageOf<'stateDigest'>): void {
    if (message.format !== STATE_DIGEST_FORMAT || !this.#options.voters().includes(peer)) return;
    this.#storeDigest(peer, message);
    this.#compare(message.at.index, false);
  }

  #storeDigest(voter: MemberId, { at, digest }: DigestReport): readonly DigestReport[] {
    // Replace an earlier digest for the same index: a restarted node replays its log and sends digests again.
    const others = (this.#reports.get(voter) ?? []).filter((each) => each.at.index !== at.index);
    const reports = [...others, { at, digest }].slice(-MAX_DIGESTS);
    this.#reports.set(voter, reports);
    return reports;
  }

  /**
   * Compares the voters' state digests at `index` and reports the result. `isLate` means that the wait for
   * missing digests is over, so a mismatch is reported even if no state has a majority.
   */
  #compare(index: LogIndex, isLate: boolean): void {
    const { self, linked, onDiverged } = this.#options;
    const voters = this.#options.voters();
    const states = this.#groupByDigest(index);
    const own = states.find((ids) => ids.includes(self));
    const majority = states.find((ids) => 2 * ids.filter((id) => voters.includes(id)).length > voters.length);
    if (own === undefined) return;
    if (majority === undefined) {
      const missing = voters.filter((id) => id !== self && !states.some((ids) => ids.includes(id)));
      const isOver = isLate || !missing.some((id) => linked.has(id));
      if (states.length > 1 && isOver) this.#reportNoMajority(index, states);
    } else if (majority === own) {
      this.#agreedIndex = Math.max(this.#agreedIndex, index);
      if (this.#undecided !== null && index > this.#undecided.index) this.#undecided = null;
      this.#warnOfDivergedPeers(index, states.filter((ids) => ids !== own).flat());
    } else {
      onDiverged(index, majority);
    }
  }

  /**
   * Groups the voters and this node by their state digest at `index`. Nodes whose entries there have
   * different terms are put into different groups even if their digests are equal, because their logs have
   * diverged.
   */
  #groupByDigest(index: LogIndex): readonly (readonly MemberId[])[] {
    const states = new Map<string, MemberId[]>();
    for (const voter of new Set([...this.#options.voters(), this.#options.self])) {
      const reports = this.#reports.get(voter)?.find(({ at }) => at.index === index);
      if (reports === undefined) continue;
      const state = `${reports.at.term} ${reports.digest}`;
      states.getOrInsert(state, []).push(voter);
    }
    return [...states.values()];
  }

  /** Logs a warning for each peer whose state differs from the majority's. Those peers repair themselves. */
  #warnOfDivergedPeers(index: LogIndex, wrong: readonly MemberId[]): void {
    for (const id of wrong) {
      if (!this.#wrong.has(id)) {
        this.#options.warn(`state on ${nodeNameOf(id)} diverges from the majority at index ${index}`);
      }
      this.#wrong.add(id);
    }
  }

  #reportNoMajority(index: LogIndex, states: readonly (readonly MemberId[])[]): void {
    const who = states.map((ids) => ids.map(nodeNameOf).join(' and ')).join(', ');
    const message = `node states diverge at index ${index} (${who}), and none has a majority`;
    if (this.#undecided === null) this.#options.warn(message);
    if (index >= (this.#undecided?.index ?? 0)) this.#undecided = { index, message };
  }
}

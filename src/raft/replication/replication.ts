import { knownClusterTimeMs } from '../state/cluster-time.ts';
import type { Entry } from '../contract/entry.ts';
import type { LogFetch } from '../contract/io.ts';
import type { LogIndex, MemberId, Millis } from '../contract/types.ts';
import { commitNotificationDueAt, askAllPeersForReadAt } from '../elections/wake-deadlines.ts';
import { entryBytes } from '../log/entry-tail.ts';
import { isQuorum, isVoter } from '../members/quorum.ts';
import type { Progress } from '../state/progress.ts';
import type { Leader, RaftState } from '../state/raft-state.ts';

/** The entries of one append. Peers with the same next index share one slice, so that it is encoded only once. */
interface EntryBatch {
  readonly entries: readonly Entry[];
  readonly bytes: number;
}

/**
 * Sends each peer the entries that it lacks, once per drain. So all proposals since the last drain share an append, and
 * appends get larger as the load grows.
 */
export class Replication {
  readonly #core: RaftState;
  readonly #leader: Leader;
  readonly #now: Millis;
  readonly #fetches: LogFetch[];
  /** The entries already selected for appends during this `drain` call, keyed by their first index, for reuse. */
  readonly #batches = new Map<LogIndex, EntryBatch>();
  /**
   * Returns true if the leader should ask this peer now to confirm its leadership for pending reads (ReadIndex, thesis
   * §6.4). It first asks only enough peers for a quorum, and the others if those are slow to answer.
   */
  readonly #shouldConfirmRead: (peer: Progress) => boolean;

  constructor(core: RaftState, leader: Leader, now: Millis, fetches: LogFetch[]) {
    this.#core = core;
    this.#leader = leader;
    this.#now = now;
    this.#fetches = fetches;
    this.#shouldConfirmRead = selectReadQuorum(core, leader, now);
  }

  broadcast(): void {
    for (const peer of this.#leader.peers.values()) {
      if (this.#core.log.isCompacted(peer.next)) this.#offerSnapshot(peer);
      else if (!this.#sendEntries(peer) && this.#needsEmptyAppend(peer)) this.#sendAppend(peer, [], 0);
    }
    this.#leader.reads.markSent(this.#now);
  }

  #sendEntries(peer: Progress): boolean {
    let sent = false;
    while (peer.canSendEntries && peer.next <= this.#core.log.lastIndex) {
      const slice = this.#nextBatch(peer);
      if (slice === null) break;
      this.#sendAppend(peer, slice.entries, slice.bytes);
      sent = true;
    }
    return sent;
  }

  /**
   * Whether to send the peer an append without entries. An empty append serves as a heartbeat, announces a new commit
   * index, requests a ReadIndex confirmation, or probes where the logs match.
   */
  #needsEmptyAppend(peer: Progress): boolean {
    if (this.#isHeartbeatDue(peer)) return true;
    return peer.state === 'replicate'
      ? this.#now >= commitNotificationDueAt(this.#core, peer)
      : peer.canSendEntries;
  }

  #isHeartbeatDue(peer: Progress): boolean {
    if (this.#now - peer.sentAt >= this.#core.options.heartbeatMs) return true;
    return this.#leader.reads.latest > peer.readSeqSent && this.#shouldConfirmRead(peer);
  }

  /**
   * Tells a peer that it needs a snapshot, because the entries that it lacks are compacted. Like an append, this
   * message serves as a heartbeat and requests ReadIndex confirmations.
   */
  #offerSnapshot(peer: Progress): void {
    if (!this.#isHeartbeatDue(peer)) return;
    const { log, id, term } = this.#core;
    const readSeq = this.#leader.reads.latest;
    this.#core.outbox.push({
      type: 'installSnapshot',
      from: id,
      to: peer.id,
      term,
      base: log.base,
      readSeq,
      sentAt: this.#now,
    });
    peer.sentAt = this.#now;
    peer.readSeqSent = readSeq;
  }

  #sendAppend(peer: Progress, entries: readonly Entry[], bytes: number): void {
    const { log, committed, id, term } = this.#core;
    const prev = log.positionAt(peer.next - 1);
    this.#core.outbox.push({
      type: 'append',
      from: id,
      to: peer.id,
      term,
      prev,
      entries,
      commit: committed,
      readSeq: this.#leader.reads.latest,
      sentAt: this.#now,
      clusterTimeMs: knownClusterTimeMs(this.#core),
    });
    if (peer.inFlight === 0) peer.busySince = this.#now;
    peer.recordSent(prev.index + entries.length, bytes);
    peer.sentAt = this.#now;
    peer.readSeqSent = this.#leader.reads.latest;
    peer.commitSent = committed;
  }

  /**
   * Returns the next entries for a peer, from memory or from an earlier storage read. Returns null if the entries are
   * only on disk. In that case it requests a storage read, unless the leader is still probing where the logs match.
   */
  #nextBatch(peer: Progress): EntryBatch | null {
    const { log, options } = this.#core;
    const { next, fetched } = peer;
    peer.fetched = null;
    if (fetched?.[0]?.index === next) return toEntryBatch(fetched);
    if (next < log.tailFirst) {
      // Read from disk only once the logs are known to match. In the probe state the peer will probably reject the
      // append, so the leader sends it without entries.
      if (peer.state === 'replicate' && peer.fetch === null) this.#fetchEntries(peer);
      return null;
    }
    const known = this.#batches.get(next);
    if (known !== undefined) return known;
    const slice = toEntryBatch(log.slice(next, log.lastIndex, options.maxAppendBytes));
    this.#batches.set(next, slice);
    return slice;
  }

  #fetchEntries(peer: Progress): void {
    const { fetches, log, options } = this.#core;
    fetches.lastId += 1;
    peer.fetch = fetches.lastId;
    this.#fetches.push({
      fetch: fetches.lastId,
      purpose: 'peer',
      from: peer.next,
      to: log.tailFirst - 1,
      maxBytes: options.maxAppendBytes,
    });
  }
}

function toEntryBatch(entries: readonly Entry[]): EntryBatch {
  let bytes = 0;
  for (const entry of entries) bytes += entryBytes(entry);
  return { entries, bytes };
}

/**
 * Receives entries that storage has read for a peer. The entries are discarded if this node no longer leads, or if the
 * peer's next index changed during the read.
 */
export function onEntriesFetchedForPeer(core: RaftState, fetch: number, entries: readonly Entry[]): void {
  if (core.role.kind !== 'leader') return;
  for (const peer of core.role.peers.values()) {
    if (peer.fetch !== fetch) continue;
    // An empty result means that storage is compacting these entries. Leave the fetch pending, because retrying would
    // fail in a loop. `cancelCompactedFetches` clears the fetch when the compaction is reported.
    if (entries.length === 0) return;
    peer.fetch = null;
    peer.fetched = entries;
  }
}

/** Cancels pending storage reads for peers whose next entry is compacted by now. Those peers need a snapshot. */
export function cancelCompactedFetches(core: RaftState): void {
  if (core.role.kind !== 'leader') return;
  for (const peer of core.role.peers.values()) if (core.log.isCompacted(peer.next)) peer.fetch = null;
}

/**
 * Returns a predicate that selects the peers to ask now for a ReadIndex confirmation of leadership (thesis §6.4). At
 * first the leader asks only enough peers for a quorum, and prefers those that answered most recently. In a cluster of
 * three nodes this halves the work of a read. If the read is still unconfirmed after `readHedgeMs`, the leader asks the
 * other peers too (hedged requests: Dean and Barroso, "The Tail at Scale", 2013).
 *
 *   5 nodes, A leads     B and C answered last: asked at once        D and E: asked after `readHedgeMs`
 */
function selectReadQuorum(core: RaftState, leader: Leader, now: Millis): (peer: Progress) => boolean {
  if (now >= askAllPeersForReadAt(core, leader, now)) return () => true;
  if (!leader.reads.hasUnsent) return () => false;
  const first = mostResponsiveQuorum(core, leader);
  return (peer) => first.has(peer.id);
}

function mostResponsiveQuorum(core: RaftState, leader: Leader): ReadonlySet<MemberId> {
  const { membership } = core.log;
  const chosen = new Set([core.id]);
  for (const { id } of peersByLatestResponse(core, leader)) {
    if (isQuorum(membership, (each) => chosen.has(each))) break;
    if (isVoter(membership, id)) chosen.add(id);
  }
  return chosen;
}

/**
 * Returns the peers ordered by their latest answer, most recent first. In a tie, the peer that confirmed the newer
 * ReadIndex round comes first. Disconnected peers come last.
 */
function peersByLatestResponse({ linksDown }: RaftState, leader: Leader): readonly Progress[] {
  const answeredAt = ({ id, ackedSentAt: at }: Progress): Millis => (linksDown.has(id) ? -Infinity : at);
  return [...leader.peers.values()].toSorted(
    (one, other) => answeredAt(other) - answeredAt(one) || other.readSeq - one.readSeq,
  );
}

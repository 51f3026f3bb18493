import { invariant } from '../../base/assert.ts';
import type { Millis } from '../../base/clock.ts';
import type { Entry } from '../contract/entry.ts';
import { EMPTY_LIST } from '../contract/io.ts';
import type { LogIndex, MemberId } from '../contract/types.ts';
import { readIndexBroadcastDeadline } from '../elections/wake-deadlines.ts';
import { entryBytes } from '../log/entry-tail.ts';
import { isQuorum, isVoter } from '../members/quorum.ts';
import { knownClusterTimeMs } from '../state/cluster-time.ts';
import { requestFetch } from '../state/fetches.ts';
import type { Progress } from '../state/progress.ts';
import type { Leader, RaftState } from '../state/raft-state.ts';

/** The entries of one append. */
interface EntryBatch {
  readonly entries: readonly Entry[];
  readonly bytes: number;
}

const EMPTY_BATCH: EntryBatch = { entries: EMPTY_LIST, bytes: 0 };

/**
 * The batches of one drain by their first index. Peers share a batch, so that its entries are encoded only
 * once.
 */
type SharedBatches = Map<LogIndex, EntryBatch>;

/** Whether `replicate` has anything to do. */
export function needsReplication(core: RaftState, leader: Leader, now: Millis): boolean {
  if (leader.reads.hasUnsent) return true;
  const maxSilentMs = heartbeatThresholdMs(core, leader, now);
  for (const peer of leader.peers.values()) {
    if (canSendEntries(core, peer) || needsEmptyMessage(core, leader, peer, maxSilentMs, now)) return true;
  }
  return false;
}

/**
 * Sends each peer the entries that it lacks, once per drain. So all proposals since the last drain share an
 * append, and appends get larger as the load grows.
 */
export function replicate(core: RaftState, leader: Leader, now: Millis): void {
  const maxSilentMs = heartbeatThresholdMs(core, leader, now);
  let batches: SharedBatches | undefined;
  for (const peer of leader.peers.values()) {
    if (canSendEntries(core, peer)) {
      batches ??= new Map();
      const hasSentEntries = sendEntries(core, leader, peer, batches, now);
      if (hasSentEntries) continue;
    }
    if (!needsEmptyMessage(core, leader, peer, maxSilentMs, now)) continue;
    if (core.log.isCompacted(peer.nextIndex)) offerSnapshot(core, leader, peer, now);
    else sendAppend(core, leader, peer, EMPTY_BATCH, now);
  }
  leader.reads.markSent(now);
}

/** Whether the peer lacks entries that its window admits, and does not wait for storage to read them. */
function canSendEntries({ log }: RaftState, peer: Progress): boolean {
  const { nextIndex } = peer;
  if (nextIndex > log.lastIndex || log.isCompacted(nextIndex) || !peer.canSendEntries) return false;
  return nextIndex >= log.tailFirst || peer.fetch === null;
}

/**
 * Whether a peer that gets no entries needs an empty append, or the offer of a snapshot. Both serve as a
 * heartbeat and request a ReadIndex confirmation. An append also announces a new commit index, or probes
 * where the logs match.
 */
function needsEmptyMessage(
  core: RaftState,
  leader: Leader,
  peer: Progress,
  maxSilentMs: Millis,
  now: Millis,
): boolean {
  if (now - peer.sentAt >= maxSilentMs) return true;
  if (peer.readSeqSent < leader.reads.latest && shouldConfirmRead(core, leader, peer, now)) return true;
  if (core.log.isCompacted(peer.nextIndex)) return false;
  return peer.state === 'probe' ? peer.canSendEntries : now >= peer.commitNotificationDueAt;
}

/**
 * Returns the idle time after which a peer gets a heartbeat in this drain. Normally that is one heartbeat
 * interval. If any peer is due, it is half an interval, so that the other peers get their heartbeats early.
 * This aligns the heartbeats, and an idle leader wakes up once for all peers.
 */
function heartbeatThresholdMs({ options: { heartbeatMs } }: RaftState, leader: Leader, now: Millis): Millis {
  for (const peer of leader.peers.values()) if (now - peer.sentAt >= heartbeatMs) return heartbeatMs / 2;
  return heartbeatMs;
}

/**
 * Sends the peer as many of the entries that it lacks as its window admits. Returns whether it has sent any.
 */
function sendEntries(
  core: RaftState,
  leader: Leader,
  peer: Progress,
  batches: SharedBatches,
  now: Millis,
): boolean {
  let hasSent = false;
  while (canSendEntries(core, peer)) {
    const batch = nextBatch(core, peer, batches);
    if (batch === null) break;
    sendAppend(core, leader, peer, batch, now);
    hasSent = true;
  }
  return hasSent;
}

function sendAppend(
  core: RaftState,
  leader: Leader,
  peer: Progress,
  { entries, bytes }: EntryBatch,
  now: Millis,
): void {
  const prevLog = core.log.positionAt(peer.nextIndex - 1);
  core.outbox.push({
    type: 'append',
    from: core.id,
    to: peer.id,
    term: core.currentTerm,
    prevLog,
    entries,
    leaderCommit: core.commitIndex,
    readSeq: leader.reads.latest,
    sentAt: now,
    clusterTimeMs: knownClusterTimeMs(core),
    quorumWriteLatencyMs: core.diskLatency.quorumLatencyMs,
  });
  if (peer.inFlight === 0) peer.busySince = now;
  peer.recordSent(prevLog.index + entries.length, bytes);
  peer.sentAt = now;
  peer.readSeqSent = leader.reads.latest;
  peer.commitNotificationDueAt = Infinity;
}

/**
 * Tells a peer that it needs a snapshot, because the entries that it lacks are compacted. Like an append,
 * this message serves as a heartbeat and requests ReadIndex confirmations.
 */
function offerSnapshot(core: RaftState, leader: Leader, peer: Progress, now: Millis): void {
  core.outbox.push({
    type: 'installSnapshot',
    from: core.id,
    to: peer.id,
    term: core.currentTerm,
    base: core.log.base,
    readSeq: leader.reads.latest,
    sentAt: now,
  });
  peer.sentAt = now;
  peer.readSeqSent = leader.reads.latest;
}

/**
 * Returns the next entries for a peer, from memory or from an earlier storage read. Returns null if the
 * entries are only on disk. In that case it requests a storage read, unless the leader is still probing where
 * the logs match.
 */
function nextBatch(core: RaftState, peer: Progress, batches: SharedBatches): EntryBatch | null {
  const { log } = core;
  const { maxAppendBytes: maxBytes } = core.options;
  const { nextIndex, fetched } = peer;
  peer.fetched = null;
  if (fetched?.[0]?.index === nextIndex) return toEntryBatch(fetched);
  if (nextIndex < log.tailFirst) {
    // Read from disk only once the logs are known to match. In the probe state the peer will probably reject
    // the append, so the leader sends it without entries.
    if (peer.state === 'replicate') {
      peer.fetch = requestFetch(core, { from: nextIndex, to: log.tailFirst - 1, maxBytes });
    }
    return null;
  }
  return batches.getOrInsertComputed(nextIndex, () =>
    toEntryBatch(log.slice(nextIndex, log.lastIndex, maxBytes)),
  );
}

function toEntryBatch(entries: readonly Entry[]): EntryBatch {
  let bytes = 0;
  for (const entry of entries) bytes += entryBytes(entry);
  return { entries, bytes };
}

/**
 * Receives entries that storage has read for a peer. The entries are discarded if this node no longer leads,
 * or if the peer's next index changed during the read.
 */
export function onEntriesFetchedForPeer(core: RaftState, fetch: number, entries: readonly Entry[]): void {
  if (core.role.kind !== 'leader') return;
  for (const peer of core.role.peers.values()) {
    if (peer.fetch !== fetch) continue;
    // An empty result means that storage is compacting these entries. Leave the fetch pending, because
    // retrying would fail in a loop. `cancelCompactedFetches` clears the fetch when the compaction is
    // reported.
    const [first] = entries;
    if (first === undefined) return;
    const lastIndex = first.index + entries.length - 1;
    invariant(entries.at(-1)?.index === lastIndex, 'storage must return contiguous entries');
    peer.fetch = null;
    peer.fetched = entries;
  }
}

/**
 * Cancels pending storage reads for peers whose next entry is compacted by now. Those peers need a snapshot.
 */
export function cancelCompactedFetches(core: RaftState): void {
  if (core.role.kind !== 'leader') return;
  for (const peer of core.role.peers.values()) if (core.log.isCompacted(peer.nextIndex)) peer.fetch = null;
}

/**
 * Whether the leader should ask this peer now for a ReadIndex confirmation of leadership (thesis §6.4). At
 * first the leader asks only enough peers for a quorum, and prefers those that responded most recently. In a
 * cluster of three nodes this halves the work of a read. If the read is still unconfirmed after
 * `readHedgeMs`, the leader asks the other peers too (hedged requests: Dean and Barroso, "The Tail at Scale",
 * 2013).
 *
 *   5 nodes, A leads     B and C responded last: asked immediately        D and E: asked after `readHedgeMs`
 */
function shouldConfirmRead(core: RaftState, leader: Leader, peer: Progress, now: Millis): boolean {
  if (now >= readIndexBroadcastDeadline(core, leader, now)) return true;
  return leader.reads.hasUnsent && isInMostResponsiveQuorum(core, leader, peer);
}

/**
 * Whether the peer belongs to the smallest quorum of the most responsive voters. It does if it is a voter,
 * and this leader and the peers that are more responsive than it do not form a quorum yet.
 */
function isInMostResponsiveQuorum(core: RaftState, leader: Leader, peer: Progress): boolean {
  const { membership } = core.log;
  const isPreferred = (id: MemberId): boolean => {
    const other = leader.peers.get(id);
    return other === undefined ? id === core.id : isMoreResponsive(core, other, peer);
  };
  return isVoter(membership, peer.id) && !isQuorum(membership, isPreferred);
}

/**
 * Whether `one` is more responsive than `other`: it has acknowledged a more recent append. Disconnected peers
 * come last. In a tie, the peer that confirmed the newer ReadIndex round comes first, and then the one with
 * the lower id.
 */
function isMoreResponsive({ linksDown }: RaftState, one: Progress, other: Progress): boolean {
  const oneAt = linksDown.has(one.id) ? -Infinity : one.ackedSentAt;
  const otherAt = linksDown.has(other.id) ? -Infinity : other.ackedSentAt;
  if (oneAt !== otherAt) return oneAt > otherAt;
  return one.readSeq === other.readSeq ? one.id < other.id : one.readSeq > other.readSeq;
}

import { invariant, unreachable } from '../base/assert.ts';
import type { Millis } from '../base/clock.ts';
import {
  type DurableState,
  EMPTY_LIST,
  type RaftInput,
  type RaftOptions,
  type RaftOutput,
} from './contract/io.ts';
import type { Membership, MembershipAt } from './contract/membership.ts';
import type { LogIndex, LogOutline, Term, TermRun, WriteSeq } from './contract/types.ts';
import { dispatchMessage } from './dispatch.ts';
import { startElectionTimer } from './elections/campaign-timer.ts';
import { hasVoteRoundFailed, onElectionTimer, onVoteDurable } from './elections/election.ts';
import { hasCaughtUp, refreshQuorumLatency } from './elections/health.ts';
import {
  endTransferIfDecided,
  stepDownIfRemovedOrStalled,
  transferLeadership,
} from './elections/leadership-transfer.ts';
import { onLinkChange, onPartialMessage } from './elections/link-events.ts';
import { onProcessPaused } from './elections/process-pause.ts';
import { newFollower } from './elections/role-transitions.ts';
import { sendFetchedPullEntries } from './elections/serve-pull.ts';
import { nextWakeAt } from './elections/wake-deadlines.ts';
import { StepChecker } from './invariants/step-checker.ts';
import { RaftLog } from './log/log.ts';
import { WriteQueue } from './log/write-queue.ts';
import { reconfigure } from './members/reconfigure.ts';
import { hasOutput, takeOutput } from './output.ts';
import { evictAppliedEntries, onEntriesFetchedForApply } from './replication/apply.ts';
import {
  advanceCommit,
  checkQuorum,
  lastQuorumContactAt,
  propose,
  startReadIndex,
} from './replication/leader.ts';
import { cancelCompactedFetches, onEntriesFetchedForPeer } from './replication/replication.ts';
import { ApplyProgress } from './state/apply-progress.ts';
import { knownClusterTimeMs, recordClusterTime } from './state/cluster-time.ts';
import { DiskLatencyEstimator } from './state/disk-latency.ts';
import { fingerprintOf } from './state/fingerprint.ts';
import { HeartbeatGaps } from './state/heartbeat-gaps.ts';
import type { RaftState } from './state/raft-state.ts';
import { type RaftStatus, raftStatusOf, uncommittedBytes } from './status.ts';

/**
 * Raft without I/O: `step` updates the state, `drain` returns what may be sent, persisted and applied
 * (io.ts).
 *
 * This class reads no clock and sends nothing itself. It tracks which writes are durable, and `drain` returns
 * a vote or an acknowledgement only after the matching write is durable. So the caller cannot send either too
 * early.
 */
export class Raft {
  readonly #core: RaftState;
  /** Checks the invariants of the whole state after each step. Null in production. */
  readonly #checker: StepChecker | null;
  /** The `wakeAt` for which the caller has set its timer; Infinity once it has passed the `wake` input. */
  #timerAt: Millis = Infinity;

  private constructor(core: RaftState) {
    this.#core = core;
    this.#checker = core.options.checkInvariants === 'none' ? null : new StepChecker(core);
  }

  /**
   * Creates a Raft instance from the state that storage found on disk. `restoredThrough` is the last index in
   * the snapshot from which the state machine was loaded.
   *
   * The caller must not store a snapshot until this node's durable term has reached the term in which the
   * snapshot was made. Otherwise the node could restart in an older term, and accept entries from that term's
   * deposed leader that conflict with the snapshot.
   */
  static restore(
    options: RaftOptions,
    durable: DurableState,
    now: Millis,
    restoredThrough: LogIndex = 0,
  ): Raft {
    checkOptions(options);
    checkDurableState(durable, restoredThrough);
    const core = createRaftState(options, durable, restoredThrough, now);
    startElectionTimer(core, now);
    return new Raft(core);
  }

  /**
   * Processes one input and updates the state. Call `step` any number of times, then call `drain` for the
   * output.
   */
  step(input: RaftInput, now: Millis): void {
    const core = this.#core;
    this.#checker?.beforeStep();
    if (input.type === 'paused') onProcessPaused(core, input.forMs, now);
    // Check the deadlines before handling the input. A leader whose process was paused for too long then
    // steps down before it can confirm a read.
    if (now >= core.wakeAt) checkDeadlines(core, now);
    if (input.type === 'wake') this.#timerAt = Infinity;
    const wasCaughtUp = hasCaughtUp(core);
    handleInput(core, input, now);
    // A follower that has become ready to lead (health.ts) reports that to its leader in an extra response.
    if (!wasCaughtUp && hasCaughtUp(core) && core.role.kind === 'follower' && core.role.acked > 0) {
      core.role.ackOwed = true;
    }
    this.#checker?.afterStep();
  }

  /**
   * Whether `drain` has something to return: output, or a `wakeAt` that the caller's timer would miss. It
   * follows from the state, whatever the inputs were.
   */
  needsDrain(now: Millis): boolean {
    if (hasOutput(this.#core, now) || nextWakeAt(this.#core, now) < this.#timerAt) return true;
    this.#checker?.checkSkippedDrain(() => takeOutput(this.#core, now));
    return false;
  }

  /**
   * Returns everything that is safe to send, persist or apply now. Later calls do not return the same items
   * again.
   */
  drain(now: Millis): RaftOutput {
    const core = this.#core;
    if (core.role.kind === 'leader') {
      core.applyProgress.observeCommit(core.commitIndex, now);
      refreshQuorumLatency(core, core.role, now);
    }
    const output = takeOutput(core, now);
    core.wakeAt = output.wakeAt;
    this.#timerAt = output.wakeAt;
    this.#checker?.afterDrain(hasOutput(core, now));
    return output;
  }

  /**
   * The newest cluster time that this node has measured as the leader, or received from a leader or a voter;
   * 0 if it knows none. A new leader must continue from at least this value (state/cluster-time.ts).
   */
  get clusterTimeMs(): Millis {
    return knownClusterTimeMs(this.#core);
  }

  /** Sets the cluster time that the next appends carry. Does nothing unless this node leads. */
  advanceClusterTime(ms: Millis): void {
    const core = this.#core;
    if (core.role.kind === 'leader') recordClusterTime(core, core.currentTerm, ms);
  }

  /**
   * The newest membership in the log. This getter and the next six return single fields of `status()`, and
   * avoid the cost of building the whole object.
   */
  get membership(): Membership {
    return this.#core.log.membership;
  }

  get commitIndex(): LogIndex {
    return this.#core.commitIndex;
  }

  get lastIndex(): LogIndex {
    return this.#core.log.lastIndex;
  }

  get term(): Term {
    return this.#core.currentTerm;
  }

  get durableTerm(): Term {
    return this.#core.writes.durable.term;
  }

  get leaderHeardAt(): Millis {
    return this.#core.leaderContactAt;
  }

  get uncommittedBytes(): number {
    return uncommittedBytes(this.#core);
  }

  /** Whether this node's log writes are much slower than those of a quorum (state/disk-latency.ts). */
  get isDiskDegraded(): boolean {
    return this.#core.diskLatency.isDegraded;
  }

  /**
   * Returns the membership that is in effect at `index`, which must not precede the last compacted entry. The
   * result is final only if `index` is committed.
   */
  membershipAt(index: LogIndex): MembershipAt {
    return this.#core.log.membershipAt(index);
  }

  /**
   * Returns the newest term runs of the entries up to `index`, which a snapshot of these entries must store.
   */
  termsThrough(index: LogIndex): readonly TermRun[] {
    return this.#core.log.termsThrough(index);
  }

  /**
   * The term run that contains the log's last entry. It is the same object until a run is added or removed,
   * so the caller can compare it by identity to learn whether the terms in `outline()` have changed.
   */
  get lastRun(): TermRun {
    return this.#core.log.lastRun;
  }

  /** Returns a summary of the log, which peers compare with their own to detect a forked history. */
  outline(now: Millis): LogOutline {
    const { currentTerm, log, commitIndex, role, leader, leaderContactAt, options } = this.#core;
    const contactAt = role.kind === 'leader' ? this.quorumContactAt(now) : leaderContactAt;
    return {
      term: currentTerm,
      terms: log.termsThrough(log.lastIndex),
      lastIndex: log.lastIndex,
      commitIndex,
      voters: log.membershipAt(commitIndex).membership.voters,
      votersIndex: log.votersIndexAt(commitIndex),
      hasLeader: leader !== null && now - contactAt < options.maxElectionTimeoutMs,
    };
  }

  status(): RaftStatus {
    return raftStatusOf(this.#core);
  }

  /**
   * Returns the factor, from 1 to 3, by which election timeouts are currently multiplied. The factor rises
   * when heartbeats are often delayed although the leader is alive (heartbeat-gaps.ts).
   */
  timeoutMultiplier(now: Millis): number {
    return this.#core.heartbeatGaps.timeoutMultiplier(now);
  }

  /**
   * Returns the latest time at which a quorum is known to have been alive; `now` if this node does not lead.
   */
  quorumContactAt(now: Millis): Millis {
    const { role } = this.#core;
    return role.kind === 'leader' ? lastQuorumContactAt(this.#core, role, now) : now;
  }

  /**
   * Returns how long this leader has waited for a quorum to store an entry or to respond; null if it does not
   * lead.
   */
  commitWaitMs(now: Millis): Millis | null {
    const { role, options } = this.#core;
    if (role.kind !== 'leader') return null;
    // An idle leader expects no response until it sends the next heartbeat, so the wait begins then.
    const askedAt = this.quorumContactAt(now) + options.heartbeatMs;
    return now - Math.min(role.uncommitted.oldestSince ?? now, askedAt);
  }

  /**
   * Returns this node's Raft state as text, so that the simulator can recognize states that it has already
   * explored.
   */
  fingerprint(now: Millis): string {
    return fingerprintOf(this.#core, now);
  }
}

/**
 * Aborts a leadership transfer that has timed out. Makes a leader give up leadership if it has lost its
 * quorum, was removed from the cluster, or is stalled.
 */
function checkDeadlines(core: RaftState, now: Millis): void {
  endTransferIfDecided(core, now);
  if (core.role.kind === 'leader') checkQuorum(core, core.role, now);
  if (core.role.kind === 'leader') stepDownIfRemovedOrStalled(core, core.role, now);
}

function handleInput(core: RaftState, input: RaftInput, now: Millis): void {
  switch (input.type) {
    case 'wake':
      // A leader has no election timer, and `step` has already checked its deadlines.
      if (core.role.kind !== 'leader') onElectionTimer(core, now);
      return;
    case 'paused':
      return; // `step` has already handled the pause, before it checked the deadlines.
    case 'message':
      dispatchMessage(core, input.message, now);
      return endTransferIfDecided(core, now);
    case 'persisted':
      return onPersisted(core, input.through, now);
    case 'applied':
      return onApplied(core, input.through);
    case 'compacted':
      return onCompacted(core, input.base);
    case 'propose':
      return propose(core, input, now);
    case 'read':
      return startReadIndex(core, input, now);
    case 'transfer':
      return transferLeadership(core, input.ref, input.to, now);
    case 'reconfigure':
      return reconfigure(core, input, now);
    case 'fetched':
      if (core.fetches.applyFetch === input.fetch) return onEntriesFetchedForApply(core, input.entries);
      if (core.pendingPull?.fetch === input.fetch) {
        return sendFetchedPullEntries(core, core.pendingPull, input.entries);
      }
      return onEntriesFetchedForPeer(core, input.fetch, input.entries);
    case 'link':
      return onLinkChange(core, input.peer, input.up, now);
    case 'arriving':
      return onPartialMessage(core, input.peer, now);
    default:
      return unreachable(input);
  }
}

function onPersisted(core: RaftState, through: WriteSeq, now: Millis): void {
  const { inFlight, oldestIssuedAt } = core.writes;
  core.writes.acknowledge(through);
  invariant(
    core.writes.durable.index <= core.log.lastIndex,
    'the durable index must not exceed the last index',
  );
  const hasAdvanced = core.writes.inFlight < inFlight;
  if (hasAdvanced && oldestIssuedAt !== null) recordWriteLatency(core, oldestIssuedAt, now);
  onVoteDurable(core, now);
  if (core.role.kind === 'leader') advanceCommit(core, core.role, now);
}

function recordWriteLatency(core: RaftState, issuedAt: Millis, now: Millis): void {
  const { diskLatency, options } = core;
  const wasDegraded = diskLatency.isDegraded;
  diskLatency.recordPeak(now - issuedAt, hasVoteRoundFailed(core) ? 'retry' : 'first', now);
  diskLatency.recordWrite(issuedAt, now);
  if (diskLatency.isDegraded === wasDegraded) return;
  const state = wasDegraded
    ? 'disk is no longer degraded'
    : 'disk is degraded, so this node avoids leadership';
  options.warn?.(
    { about: 'election' },
    `${state}: the last log write took ${now - issuedAt} ms, compared with ${diskLatency.quorumLatencyMs} ms on a quorum`,
  );
}

function onApplied(core: RaftState, through: LogIndex): void {
  invariant(through <= core.applying, 'an applied entry must have been passed to the state machine');
  core.lastApplied = Math.max(core.lastApplied, through);
  evictAppliedEntries(core);
}

function onCompacted(core: RaftState, base: LogIndex): void {
  invariant(base <= core.lastApplied, 'entries must be applied before they are compacted');
  if (base <= core.log.baseIndex) return;
  core.log.compact(base);
  cancelCompactedFetches(core);
}

export function createRaftState(
  options: RaftOptions,
  durable: DurableState,
  restoredThrough: LogIndex,
  now: Millis,
): RaftState {
  const { hardState } = durable;
  return {
    options,
    id: options.id,
    log: new RaftLog(durable),
    writes: new WriteQueue(hardState, durable.last.index),
    diskLatency: new DiskLatencyEstimator(options),
    applyProgress: new ApplyProgress(options.maxElectionTimeoutMs, durable.commitHint),
    heartbeatGaps: new HeartbeatGaps(options),
    currentTerm: hardState.term,
    votedFor: hardState.votedFor,
    leader: null,
    role: newFollower(now),
    commitIndex: Math.max(durable.commitHint, restoredThrough),
    applying: restoredThrough,
    lastApplied: restoredThrough,
    leaderContactAt: -Infinity,
    leaderContactTerm: 0,
    leaderSentAt: -Infinity,
    clusterTime: null,
    campaign: { reason: 'timeout', at: Infinity },
    graceUntil: -Infinity,
    overdueCandidacy: null,
    leaderlessRounds: 0,
    yieldedInTerm: null,
    linksDown: new Set(),
    transfer: null,
    nextDegradedTransferAt: now,
    transferTerm: null,
    fetches: { lastId: 0, requests: [], applyFetch: null, applyEntries: EMPTY_LIST },
    pendingPull: null,
    outbox: [],
    results: [],
    regressedPeers: [],
    wakeAt: now,
    announced: { term: hardState.term, leader: null, role: 'follower', isTransfer: false },
    announcedMembers: null,
    malformed: 0,
  };
}

function checkDurableState(
  { hardState, base, last, commitHint }: DurableState,
  restoredThrough: LogIndex,
): void {
  invariant(commitHint <= last.index, 'the stored commit index must not exceed the last index');
  invariant(base.index <= restoredThrough, 'the snapshot must cover all compacted entries');
  invariant(restoredThrough <= last.index, 'the log must reach the last index of the snapshot');
  invariant(last.term <= hardState.term, 'the term of the last stored entry must not exceed the stored term');
}

function checkOptions(options: RaftOptions): void {
  const { heartbeatMs, minElectionTimeoutMs, maxElectionTimeoutMs } = options;
  invariant(heartbeatMs > 0, 'heartbeatMs must be positive');
  invariant(minElectionTimeoutMs > heartbeatMs, 'minElectionTimeoutMs must exceed heartbeatMs');
  invariant(
    maxElectionTimeoutMs >= minElectionTimeoutMs,
    'maxElectionTimeoutMs must be at least minElectionTimeoutMs',
  );
  invariant(options.maxWritesInFlight >= 1, 'maxWritesInFlight must be at least 1');
  invariant(options.windowMessages >= 1, 'windowMessages must be at least 1');
}

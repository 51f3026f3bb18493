import type { MembershipAt } from './contract/membership.ts';
import { takeApply, onApplyFetched } from './replication/apply.ts';
import { invariant, unreachable } from './contract/assert.ts';
import { startElectionTimer } from './elections/campaign-timer.ts';
import type { Core } from './state/core.ts';
import { deliver } from './dispatch.ts';
import { onElectionTimer, onVoteDurable, sendElectionMessages } from './elections/election.ts';
import type { Entry } from './contract/entry.ts';
import { fingerprintOf } from './state/fingerprint.ts';
import { acknowledgeAppends, takeSnapshotOffer } from './replication/follower.ts';
import type { DurableState, Fetch, Input, Leadership, Output, RaftOptions, Write } from './contract/io.ts';
import { advanceCommit, checkQuorum, propose, quorumContact, read } from './replication/leader.ts';
import { onArriving, onLink } from './elections/link.ts';
import { RaftLog } from './log/log.ts';
import { onPaused } from './elections/pause.ts';
import { Pace } from './state/pace.ts';
import { reconfigure, takeMembers } from './members/reconfigure.ts';
import { onPeerFetched, Replication, voidCompactedOrders } from './replication/replication.ts';
import { onPullFetched, orderPulled } from './elections/serve-pull.ts';
import { Silences } from './state/silences.ts';
import { checkState } from './laws/state-laws.ts';
import { type RaftStatus, statusOf, uncommittedBytes } from './status.ts';
import { nextWake } from './elections/timing.ts';
import {
  abdicateWhenStuck,
  offerLeadership,
  retireWhenLeft,
  transfer,
  watchHandover,
} from './elections/transfer.ts';
import {
  type Before,
  checkThoroughly,
  checkTransition,
  newBefore,
  remember,
} from './laws/transition-laws.ts';
import { newFollower } from './elections/transitions.ts';
import type { LogIndex, LogOutline, Millis, TermRun, WriteSeq } from './contract/types.ts';
import { WriteQueue } from './log/write-queue.ts';

/**
 * Raft without I/O: `step` updates the state, `drain` returns what may be sent, persisted and applied (io.ts).
 *
 * This class reads no clock and sends nothing itself. It tracks which writes are durable, and `drain` returns a vote or
 * an acknowledgement only after the matching write is durable. So the caller cannot send either too early.
 */
export class Raft {
  readonly #core: Core;
  readonly #before: Before;
  readonly #thorough: boolean;

  private constructor(core: Core) {
    this.#core = core;
    this.#before = newBefore(core);
    this.#thorough = core.options.checkInvariants === 'all';
  }

  /**
   * Creates a Raft instance from the state that storage found on disk. `restoredThrough` is the last index in the
   * snapshot from which the state machine was loaded.
   *
   * The caller must not store a snapshot until this node's durable term has reached the term in which the snapshot was
   * made. Otherwise the node could restart in an older term, and accept entries from that term's deposed leader that
   * conflict with the snapshot.
   */
  static restore(
    options: RaftOptions,
    durable: DurableState,
    now: Millis,
    restoredThrough: LogIndex = 0,
  ): Raft {
    checkOptions(options);
    checkDurable(durable, restoredThrough);
    const core = coreFrom(options, durable, restoredThrough, now);
    startElectionTimer(core, now);
    return new Raft(core);
  }

  /** Processes one input and updates the state. Call `step` any number of times, then call `drain` for the output. */
  step(input: Input, now: Millis): void {
    const core = this.#core;
    remember(this.#before, core);
    if (input.type === 'paused') onPaused(core, input.forMs, now);
    watchHandover(core, now);
    if (core.role.kind === 'leader') checkQuorum(core, core.role, now);
    if (core.role.kind === 'leader') abdicateWhenStuck(core, core.role, now);
    take(core, input, now);
    watchHandover(core, now);
    retireWhenLeft(core, now);
    checkTransition(this.#before, core);
    checkState(core);
    if (this.#thorough) checkThoroughly(this.#before, core);
  }

  /** Returns everything that is safe to send, persist or apply now. Later calls do not return the same items again. */
  drain(now: Millis): Output {
    const core = this.#core;
    const fetches: Fetch[] = [];
    const persist = takeWrite(core, now);
    sendElectionMessages(core);
    acknowledgeAppends(core, now);
    if (core.role.kind === 'leader') new Replication(core, core.role, now, fetches).toAll();
    offerLeadership(core, now);
    orderPulled(core, fetches);
    const apply: readonly Entry[] = takeApply(core, fetches);
    evictTail(core);
    const { outbox: messages, settled, forgetful } = core;
    const wakeAt = nextWake(core, now);
    core.outbox = [];
    core.settled = [];
    core.forgetful = [];
    return {
      persist,
      messages,
      apply,
      fetches,
      settled,
      forgetful,
      snapshotFrom: takeSnapshotOffer(core),
      members: takeMembers(core),
      leadership: takeLeadership(core),
      wakeAt,
    };
  }

  /** Size of the leader's uncommitted payloads, in bytes. Cheaper than reading the same field from `status()`. */
  get uncommittedBytes(): number {
    return uncommittedBytes(this.#core);
  }

  /** Returns the membership that was in effect at `index`. The entry at `index` must already be applied. */
  membershipAt(index: LogIndex): MembershipAt {
    return this.#core.log.membershipAt(index);
  }

  /** Returns the newest term runs of the entries up to `index`, which a snapshot of these entries must store. */
  termsThrough(index: LogIndex): readonly TermRun[] {
    return this.#core.log.termsThrough(index);
  }

  /** The run of the log's last entry. It is the same object for as long as the terms of the outline stay the same. */
  get lastRun(): TermRun {
    return this.#core.log.lastRun;
  }

  outline(now: Millis): LogOutline {
    const { term, log, committed, role, leader, leaderHeardAt, options } = this.#core;
    const heardAt = role.kind === 'leader' ? this.quorumHeardAt(now) : leaderHeardAt;
    return {
      term,
      terms: log.termsThrough(log.lastIndex),
      lastIndex: log.lastIndex,
      committed,
      voters: log.membershipAt(committed).membership.voters,
      votersIndex: log.votersIndexAt(committed),
      hasLeader: leader !== null && now - heardAt < options.electionTimeoutMaxMs,
    };
  }

  status(): RaftStatus {
    return statusOf(this.#core);
  }

  /**
   * Returns the factor, from 1 to 3, by which election timeouts are currently multiplied. The factor rises when
   * heartbeats are often delayed although the leader is alive (silences.ts).
   */
  patience(now: Millis): number {
    return this.#core.silences.patience(now);
  }

  /** Returns the latest time at which a quorum is known to have been alive; `now` if this node does not lead. */
  quorumHeardAt(now: Millis): Millis {
    const { role } = this.#core;
    return role.kind === 'leader' ? quorumContact(this.#core, role, now) : now;
  }

  /**
   * Returns this node's Raft state as text, so that the simulator can recognize states that it has already explored.
   */
  fingerprint(now: Millis): string {
    return fingerprintOf(this.#core, now);
  }
}

function take(core: Core, input: Input, now: Millis): void {
  switch (input.type) {
    case 'wake':
      return core.role.kind === 'leader' ? undefined : onElectionTimer(core, now);
    case 'paused':
      return; // `step` has handled it before it checked the leader's timeouts.
    case 'message':
      return deliver(core, input.message, now);
    case 'persisted':
      return onPersisted(core, input.through, now);
    case 'applied':
      return onApplied(core, input.through);
    case 'compacted':
      return onCompacted(core, input.base);
    case 'propose':
      return propose(core, input, now);
    case 'read':
      return read(core, input.ref);
    case 'transfer':
      return transfer(core, input.ref, input.to, now);
    case 'reconfigure':
      return reconfigure(core, input, now);
    case 'fetched':
      if (core.fetches.applyFetch === input.fetch) return onApplyFetched(core, input.entries);
      if (core.serving?.fetch === input.fetch) return onPullFetched(core, core.serving, input.entries);
      return onPeerFetched(core, input.fetch, input.entries);
    case 'link':
      return onLink(core, input.peer, input.up, now);
    case 'arriving':
      return onArriving(core, input.peer, now);
    default:
      return unreachable(input);
  }
}

function onPersisted(core: Core, through: WriteSeq, now: Millis): void {
  const { inFlight, oldestIssuedAt } = core.writes;
  core.writes.acknowledge(through);
  const isNews = core.writes.inFlight < inFlight;
  if (isNews && oldestIssuedAt !== null) core.pace.observe(now - oldestIssuedAt, now);
  onVoteDurable(core, now);
  if (core.role.kind === 'leader') advanceCommit(core, core.role, now);
}

function onApplied(core: Core, through: LogIndex): void {
  core.applied = Math.max(core.applied, through);
}

function onCompacted(core: Core, base: LogIndex): void {
  invariant(base <= core.applied, 'only what is applied is compacted');
  if (base <= core.log.baseIndex) return;
  core.log.compact(base);
  voidCompactedOrders(core);
}

/**
 * Returns the unwritten changes to the term, vote and log as one atomic write. Returns null if nothing has changed, or
 * if too many writes are in flight.
 */
function takeWrite(core: Core, now: Millis): Write | null {
  if (core.writes.inFlight >= core.options.writesInFlightMax) return null;
  const { lastHardState } = core.writes;
  const renewed = lastHardState.term !== core.term || lastHardState.votedFor !== core.votedFor;
  if (!renewed && !core.log.hasUnwritten()) return null;
  const hardState = renewed ? { term: core.term, votedFor: core.votedFor } : lastHardState;
  const { truncateFrom, append } = core.log.takeUnwritten();
  return {
    seq: core.writes.issue(hardState, core.log.lastIndex, now),
    hardState: renewed ? hardState : null,
    truncateFrom,
    append,
    commitHint: core.committed,
  };
}

/**
 * Evicts applied and durable entries from memory, down to `tailBytesMax`. A node that does not lead keeps only a
 * quarter of that, because it replicates no entries. If it is elected, it reads older entries from disk.
 */
function evictTail({ log, applied, writes, options, role }: Core): void {
  const { tailBytesMax } = options;
  log.evict(
    Math.min(applied, writes.durable.index),
    role.kind === 'leader' ? tailBytesMax : tailBytesMax / 4,
  );
}

function takeLeadership(core: Core): Leadership | null {
  const { announced } = core;
  const role = core.role.kind;
  if (announced.term === core.term && announced.leader === core.leader && announced.role === role)
    return null;
  const isHandover = core.leader === null && core.handoverTerm === core.term;
  core.announced = { term: core.term, leader: core.leader, role, isHandover };
  return core.announced;
}

function coreFrom(options: RaftOptions, durable: DurableState, restoredThrough: LogIndex, now: Millis): Core {
  const { hardState } = durable;
  return {
    options,
    id: options.id,
    log: new RaftLog(durable),
    writes: new WriteQueue(hardState, durable.last.index),
    pace: new Pace(options),
    silences: new Silences(options),
    term: hardState.term,
    votedFor: hardState.votedFor,
    leader: null,
    role: newFollower(now),
    committed: Math.max(durable.commitHint, restoredThrough),
    handedOut: restoredThrough,
    applied: restoredThrough,
    leaderHeardAt: -Infinity,
    leaderHeardIn: 0,
    leaderSentAt: -Infinity,
    campaign: { reason: 'timeout', at: Infinity },
    graceUntil: -Infinity,
    roundsAlone: 0,
    gaveWayIn: null,
    linksDown: new Set(),
    handover: null,
    handoverTerm: null,
    fetches: { lastId: 0, applyFetch: null, applyEntries: [] },
    serving: null,
    outbox: [],
    settled: [],
    forgetful: [],
    announced: { term: hardState.term, leader: null, role: 'follower', isHandover: false },
    announcedMembers: null,
    malformed: 0,
  };
}

function checkDurable({ hardState, base, last, commitHint }: DurableState, restoredThrough: LogIndex): void {
  invariant(commitHint <= last.index, 'the commit index in storage is inside the log');
  invariant(base.index <= restoredThrough, 'the snapshot reaches as far as the base');
  invariant(restoredThrough <= last.index, 'the log reaches as far as the state machine');
  invariant(last.term <= hardState.term, 'storage holds no entry of a later term');
}

function checkOptions(options: RaftOptions): void {
  const { heartbeatMs, electionTimeoutMinMs, electionTimeoutMaxMs } = options;
  invariant(heartbeatMs > 0, 'the heartbeat interval is positive');
  invariant(electionTimeoutMinMs > heartbeatMs, 'the election timeout is longer than the heartbeat interval');
  invariant(electionTimeoutMaxMs >= electionTimeoutMinMs, 'the election timeout range is not empty');
  invariant(options.writesInFlightMax >= 1, 'a write may be in flight');
  invariant(options.windowMessages >= 1, 'a window admits a message');
}

/** Logs when the cluster loses its leader and when it has a new one. Most investigations begin with these lines. */
import type { Millis, Term } from '../../raft/contract/types.ts';
import { nodeNameOf } from '../../wire/names/member-id.ts';
import type { Failover, LeaderView } from '../loop/leader-view.ts';
import type { Logger } from '../host/logger.ts';

/** A node that knows no leader this long after its start logs a warning. */
const FIRST_LEADER_MS = 10_000;
const NO_LEADER_MESSAGE =
  'no leader yet: check that a majority of the nodes runs, and that they can connect to each other at their peer addresses';

/** The number of leader changes that are kept for the node's status. */
const MAX_CHANGES = 5;

export interface LeaderChange {
  readonly leader: string;
  readonly term: Term;
  readonly msAgo: Millis;
  /** How long this node had no leader before this change; 0 if it went directly from the old leader to the new one. */
  readonly leaderlessMs: Millis;
}

export class LeaderChangeLog {
  #beganAt: Millis | null = null;
  #hasWarned = false;
  /** The last leader that this node knew, and its term; null before the first leader. */
  #lastLeader: { readonly leader: string; readonly term: Term } | null = null;
  #lostAt: Millis | null = null;
  /**
   * True during a leadership transfer. If the transfer fails and an ordinary election follows, this becomes false and
   * the leader is reported as lost.
   */
  #isTransfer = false;
  #changes: readonly { readonly change: Omit<LeaderChange, 'msAgo'>; readonly at: Millis }[] = [];

  /** Returns the recent leader changes, the newest first. The first leader that this node knew counts as a change. */
  changes(now: Millis): readonly LeaderChange[] {
    return this.#changes.map(({ change, at }) => ({ ...change, msAgo: now - at }));
  }

  /**
   * Logs changes of leadership; called after every event-loop turn. The first leader is not logged here, because the
   * node's `ready` log line names it. Returns the failover that was completed in this turn, if any.
   */
  logLeaderChange({ leader: id, term, isTransfer }: LeaderView, log: Logger, now: Millis): Failover | null {
    const leader = id === null ? null : nodeNameOf(id);
    this.#beganAt ??= now;
    if (leader === null) {
      if (this.#lastLeader === null) this.#warnIfNoFirstLeader(log, now - this.#beganAt);
      if (this.#lastLeader === null || (this.#lostAt !== null && this.#isTransfer === isTransfer))
        return null;
      this.#lostAt ??= now;
      this.#isTransfer = isTransfer;
      if (isTransfer)
        log.info({ event: 'leader-transfer', ...this.#lastLeader }, 'the leader is transferring leadership');
      else log.warn({ event: 'leader-lost', ...this.#lastLeader }, 'the leader is lost');
      return null;
    }
    if (this.#lostAt === null && this.#lastLeader?.leader === leader && this.#lastLeader.term === term)
      return null;
    const loss =
      this.#lastLeader === null || this.#lostAt === null || this.#isTransfer
        ? null
        : {
            from: this.#lastLeader.leader,
            fromTerm: this.#lastLeader.term,
            to: leader,
            term,
            lostAt: this.#lostAt,
          };
    const leaderlessMs = this.#lostAt === null ? 0 : Math.round(now - this.#lostAt);
    if (this.#lastLeader !== null)
      log.info({ event: 'leader', leader, term, leaderlessMs }, `${leader} leads`);
    this.#changes = [{ change: { leader, term, leaderlessMs }, at: now }, ...this.#changes].slice(
      0,
      MAX_CHANGES,
    );
    this.#lastLeader = { leader, term };
    this.#lostAt = null;
    this.#isTransfer = false;
    return loss;
  }

  #warnIfNoFirstLeader(log: Logger, sinceMs: Millis): void {
    if (this.#hasWarned || sinceMs < FIRST_LEADER_MS) return;
    this.#hasWarned = true;
    log.warn({ sinceMs: Math.round(sinceMs) }, NO_LEADER_MESSAGE);
  }
}

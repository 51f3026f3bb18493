/**
 * Logs when this node misses its leader and when it has one again. Most investigations begin with these
 * lines. They state the node's own view, because it cannot tell a lost leader from its own lost connection.
 */
import type { Millis } from '../../base/clock.ts';
import type { Term } from '../../raft/contract/types.ts';
import { nodeNameOf } from '../../wire/names/member-id.ts';
import type { LeaderView } from '../contract/leader-view.ts';
import type { Logger } from '../host/logger.ts';

/** A node that knows no leader this long after its start logs a warning. */
const FIRST_LEADER_MS = 10_000;
const NO_LEADER_MESSAGE =
  "no leader yet: check that a majority of the nodes are running and can reach each other's peer addresses";

/** The number of leader changes that are kept for the node's status. */
const MAX_CHANGES = 5;

export interface LeaderChange {
  readonly leader: string;
  readonly term: Term;
  readonly msAgo: Millis;
  /**
   * How long this node had no leader before this change; 0 if it went directly from the old leader to the new
   * one.
   */
  readonly leaderlessMs: Millis;
}

export class LeaderChangeLog {
  #beganAt: Millis | null = null;
  #hasWarned = false;
  /** The last leader that this node knew, and its term; null before the first leader. */
  #lastLeader: { readonly leader: string; readonly term: Term } | null = null;
  #lostAt: Millis | null = null;
  /**
   * True during a leadership transfer. If the transfer fails and an ordinary election follows, this becomes
   * false and the leader is reported as missing.
   */
  #isTransfer = false;
  #changes: readonly { readonly change: Omit<LeaderChange, 'msAgo'>; readonly at: Millis }[] = [];

  /**
   * Returns the recent leader changes, the newest first. The first leader that this node knew counts as a
   * change.
   */
  changes(now: Millis): readonly LeaderChange[] {
    return this.#changes.map(({ change, at }) => ({ ...change, msAgo: now - at }));
  }

  /** Logs a change of leadership. The first leader is not logged, because the `ready` line names it. */
  logLeaderChange(view: LeaderView, log: Logger, now: Millis): void {
    const { term } = view;
    this.#beganAt ??= now;
    if (view.leader === null) return this.#logMissingLeader(view, log, now);
    if (this.#lastLeader?.term === term) {
      if (this.#lostAt !== null) {
        log.info({ event: 'leader-regained', ...this.#lastLeader }, 'regained contact with the leader');
      }
      this.#lostAt = null;
      return;
    }
    const leader = nodeNameOf(view.leader);
    const leaderlessMs = this.#lostAt === null ? 0 : Math.round(now - this.#lostAt);
    if (this.#lastLeader !== null) {
      log.info({ event: 'leader', leader, term, leaderlessMs }, `${leader} is the leader`);
    }
    this.#changes = [{ change: { leader, term, leaderlessMs }, at: now }, ...this.#changes].slice(
      0,
      MAX_CHANGES,
    );
    this.#lastLeader = { leader, term };
    this.#lostAt = null;
  }

  #logMissingLeader({ self, term, isTransfer }: LeaderView, log: Logger, now: Millis): void {
    const last = this.#lastLeader;
    if (last === null) return;
    // A transfer into a later term than the next is that of a leader that this node has not known.
    const isHandingOver = isTransfer && term === last.term + 1;
    if (this.#lostAt !== null && (!this.#isTransfer || isHandingOver)) return;
    this.#lostAt ??= now;
    this.#isTransfer = isHandingOver;
    if (isHandingOver) {
      return log.info({ event: 'leader-transfer', ...last }, 'the leader is transferring leadership');
    }
    const isOwn = last.leader === nodeNameOf(self);
    log.warn(
      { event: 'leader-lost', ...last },
      isOwn ? 'this node is no longer the leader' : 'this node has no contact with a leader',
    );
  }

  warnIfNoFirstLeader(log: Logger, now: Millis): void {
    const sinceMs = now - (this.#beganAt ?? now);
    if (this.#lastLeader !== null || this.#hasWarned || sinceMs < FIRST_LEADER_MS) return;
    this.#hasWarned = true;
    log.warn({ sinceMs: Math.round(sinceMs) }, NO_LEADER_MESSAGE);
  }
}

/**
 * Tells the node what a turn has changed. The loop marks what may have changed, and this class reports at the
 * end of the turn, when the state is consistent and no response of the turn has been sent yet.
 */
import type { Millis } from '../../base/clock.ts';
import type { AccessState } from '../../kv/access/access-state.ts';
import type { LogPosition, Term } from '../../raft/contract/types.ts';
import type { Raft } from '../../raft/raft.ts';
import type { LeaderView } from '../contract/leader-view.ts';
import type { LeaderKnowledge, LoopDeps, ReadyState } from '../contract/loop-types.ts';
import { readyStateOf } from '../status/readiness.ts';
import type { NoLeaderTimeout } from './clients/no-leader-timeout.ts';

interface ReportingLoop {
  readonly access: AccessState | null;
  readonly applier: { readonly applied: LogPosition };
  readonly view: LeaderView;
  readonly leaderless: NoLeaderTimeout;
}

export class ChangeReporter {
  readonly #loop: ReportingLoop;
  readonly #raft: Raft;
  readonly #deps: Pick<LoopDeps, 'report' | 'isFetchingSnapshot'>;
  readonly #marked = { access: true, leadership: true, readiness: true };
  #access: { readonly state: AccessState; readonly term: Term } | null = null;
  #leader: LeaderKnowledge = 'awaited';
  #readiness: ReadyState = 'unready';

  constructor(loop: ReportingLoop, raft: Raft, deps: Pick<LoopDeps, 'report' | 'isFetchingSnapshot'>) {
    this.#loop = loop;
    this.#raft = raft;
    this.#deps = deps;
  }

  mark(subject: 'access' | 'leadership' | 'readiness'): void {
    this.#marked[subject] = true;
  }

  report(now: Millis): void {
    const marked = this.#marked;
    if (marked.access) this.#reportAccess();
    if (marked.leadership || (this.#leader === 'awaited' && this.#loop.leaderless.hasExpired(now))) {
      this.#reportLeadership(now);
    }
    if (marked.readiness) this.#reportReadiness();
  }

  /** Also reports a new term, whose rules replace stored ones even if their revision is lower. */
  #reportAccess(): void {
    const state = this.#loop.access;
    const { term } = this.#loop.applier.applied;
    this.#marked.access = false;
    if (state === null || (state === this.#access?.state && term === this.#access.term)) return;
    this.#access = { state, term };
    this.#deps.report({ type: 'access' });
  }

  #reportLeadership(now: Millis): void {
    const { view, leaderless } = this.#loop;
    this.#marked.leadership = false;
    this.#marked.readiness = true;
    if (view.leader !== null) this.#leader = 'known';
    else this.#leader = leaderless.hasExpired(now) ? 'lost' : 'awaited';
    this.#deps.report({ type: 'leadership', leader: this.#leader });
  }

  /**
   * A node that is not ready is checked in every turn. A ready one ignores its apply backlog, or each write
   * would report two changes.
   */
  #reportReadiness(): void {
    const measured = readyStateOf({ raft: this.#raft, isCatchingUp: this.#deps.isFetchingSnapshot() });
    const state = measured === 'applying' && this.#readiness === 'ready' ? 'ready' : measured;
    this.#marked.readiness = state !== 'ready';
    if (state === this.#readiness) return;
    this.#readiness = state;
    this.#deps.report({ type: 'readiness', state });
  }
}

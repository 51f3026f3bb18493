/**
 * Serves the watches of this node's clients from the node's own state machine, in commit order.
 *
 *   behind       reads history in chunks, as a task in the scheduler's lane `catchUp`;
 *                becomes up to date when it reaches the end of history
 *   up to date   gets each change once it is applied; falls behind if flow control or a byte limit blocks it
 *
 * Every watch gets revisions in order, each exactly once and complete before the next. Progress messages
 * never go beyond what was sent. Only a watch's position is stored, so a stalled watch buffers nothing and
 * delays no other watch. A watch fails when its position is compacted out of history.
 */
import type { Millis } from '../../../base/clock.ts';
import type { Revision } from '../../../kv/contract/operation-and-query-types.ts';
import type { ChangePosition, KeyChange } from '../../../kv/records/change-log.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import { type TextRange, toLatin1Range } from '../../../kv/tables/key-text.ts';
import type { ErrorCode } from '../../../wire/errors.ts';
import type { RequestId } from '../../../wire/messages/client-protocol.ts';
import type { RequestRejection } from '../../access/authorization/rejections.ts';
import type { NodeLimits } from '../../config/settings.ts';
import type { LeaderView } from '../../contract/leader-view.ts';
import type { ConnectionId, LoopDeps } from '../../contract/loop-types.ts';
import type { LaneTask, Micros } from '../../scheduling/lane.ts';
import { RESPONSE_BYTES_PER_US } from '../../scheduling/scheduler.ts';
import type { TimerQueue } from '../../scheduling/timer-queue.ts';
import { toFailedMessage } from '../requests/client-failure.ts';
import type { RequestOrigin } from '../requests/request-table.ts';
import * as costs from './costs.ts';
import {
  type EventBatch,
  EventBatchCache,
  limitDiskWait,
  type RevisionChanges,
  toWatchMessage,
} from './event-batches.ts';
import { ProgressTimers } from './progress-timers.ts';
import { isSingleKey } from './range-index.ts';
import { checkImport, checkNewWatch, compactedRejection, type OpenWatchRequest } from './rejections.ts';
import { UnsentChanges } from './unsent-changes.ts';
import { readHistoryChunk, WatchGroups } from './watch-groups.ts';
import { rangeBytesOf, WatchMemory } from './watch-memory.ts';
import { groupByConnection, WatchTable } from './watch-table.ts';
import type { ServerWatch } from './watch-types.ts';

/** Up-to-date watches that get the same changes. One message to each connection serves all of them. */
interface WatchRecipients {
  readonly changes: readonly KeyChange[];
  readonly previous: boolean;
  /**
   * True if `changes` has every change that its revision made to the watched keys. False if only part of a
   * large revision was read. The watches then read that revision from history instead of receiving `changes`.
   */
  readonly isWhole: boolean;
  readonly watches: ServerWatch[];
}

function canShareRecipients(
  { changes, previous, isWhole, watches }: WatchRecipients,
  ...others: readonly [readonly KeyChange[], boolean, boolean]
): boolean {
  const isSame = changes === others[0] && previous === others[1] && isWhole === others[2];
  return isSame && watches.length < costs.MAX_WATCHES_PER_STEP;
}

interface WatchesParts {
  readonly view: LeaderView;
  readonly machine: StateMachine;
  readonly deps: Pick<LoopDeps, 'clients' | 'scheduler'>;
  readonly timers: TimerQueue;
  readonly limits: NodeLimits;
  /** Returns the cluster time that this node has last heard. @default that of the last entry */
  readonly clusterTimeMs?: () => Millis;
  /**
   * Returns why the principal of a connection may not watch these keys, or null if it may.
   * @default () => null
   */
  readonly authorizeWatch?: (connection: ConnectionId, keys: TextRange) => RequestRejection | null;
}

export class Watches {
  readonly #parts: WatchesParts;
  readonly #limits: NodeLimits;
  readonly #machine: StateMachine;
  readonly #deps: Pick<LoopDeps, 'clients' | 'scheduler'>;
  readonly #groups = new WatchGroups();
  readonly #table = new WatchTable();
  readonly #memory: WatchMemory;
  /** The tasks of the watches that are catching up from history and that flow control does not block. */
  readonly #catchUpTasks = new Map<ServerWatch, LaneTask>();
  /** The events that this turn has encoded for watches that are catching up. */
  #history: EventBatchCache | null = null;
  readonly #slow = new Set<ConnectionId>();
  /**
   * Closed connections whose watches are not all removed yet. They are also marked as having backpressure
   * (`#slow`), so that no events are sent to them.
   */
  readonly #closed = new Set<ConnectionId>();
  readonly #unsent: UnsentChanges;
  /** The paused job that sends new changes to up-to-date watches; null if there is none. */
  #notifyJob: Generator<Micros, void> | null = null;
  readonly #progressTimers: ProgressTimers;
  /** Up-to-date watches whose clients have requested a progress message. */
  readonly #progressRequests = new Set<ServerWatch>();
  /** The bytes that this turn has sent, in total and to each connection. See `MAX_BYTES_PER_TURN`. */
  #sentBytes = 0;
  #sentBytesTo = new Map<ConnectionId, number>();
  /**
   * The watches whose access permissions are still to be rechecked after a change of the rules; null if there
   * are none.
   */
  #unchecked: Iterator<ServerWatch> | null = null;
  #checkedImport: StateMachine['lastImport'] = null;
  readonly #notifier: LaneTask = { principal: 'node', run: (sliceUs) => this.#notifySynced(sliceUs) };
  readonly #maintenance: LaneTask = {
    principal: 'node',
    run: () => (this.#recheckPermissions() && this.#removeClosedWatches() ? 'done' : 'more'),
  };

  constructor(parts: WatchesParts) {
    const { machine, deps, timers, limits } = parts;
    this.#progressTimers = new ProgressTimers(timers.add(() => deps.scheduler.notify.add(this.#notifier)));
    this.#parts = parts;
    this.#limits = limits;
    this.#machine = machine;
    this.#deps = deps;
    this.#memory = new WatchMemory(limits);
    this.#unsent = new UnsentChanges(machine.changes);
  }

  get count(): number {
    return this.#table.count;
  }

  countOf(connection: ConnectionId): number {
    return this.#table.countOf(connection);
  }

  get #clusterTimeMs(): Millis {
    return Math.max(this.#machine.clusterTimeMs, this.#parts.clusterTimeMs?.() ?? 0);
  }

  has(connection: ConnectionId, id: RequestId): boolean {
    return this.#table.find(connection, id) !== undefined;
  }

  /** The first change that up-to-date watches have not been sent. History must be kept from there on. */
  get firstUnsent(): ChangePosition {
    return this.#unsent.firstUnsent;
  }

  /**
   * Opens a watch, or sends the client a rejection. `leaderless` is the error message if the cluster is known
   * to have no leader; see `failSomeWatches`. Called between event-loop turns.
   */
  open(sender: RequestOrigin, message: OpenWatchRequest, leaderless: string | null, now: Millis): void {
    const { connection, principal, isLocal = false } = sender;
    const { id, from, progressMs, creditBytes: credit } = message;
    const { changes, revision } = this.#machine;
    const others = this.#table.countOf(connection);
    const rejection =
      this.#parts.authorizeWatch?.(connection, toLatin1Range(message.range)) ??
      checkImport(from, this.#machine) ??
      checkNewWatch(message, others, isLocal ? null : leaderless, changes, this.#limits) ??
      this.#memory.rejectionOf(sender, message.range);
    if (rejection !== null) return this.#sendFailure(connection, id, rejection);
    const group = this.#groups.join(message.range, message.filter, message.previous);
    const at = from > revision ? null : changes.positionOf(from);
    const rangeBytes = rangeBytesOf(message.range);
    const state = { isLocal, at, heldBack: null, isProgressRequested: false, lastSentAt: now };
    const watch: ServerWatch = {
      connection,
      principal,
      id,
      group,
      rangeBytes,
      from,
      progressMs,
      credit,
      ...state,
    };
    this.#table.add(watch);
    this.#memory.add(sender, message.range);
    this.#deps.clients.send(connection, { type: 'progress', id, revision: from - 1 });
    this.#scheduleDelivery(watch);
  }

  credit(connection: ConnectionId, id: RequestId, bytes: number): void {
    const watch = this.#table.find(connection, id);
    // The watch may have been removed while the client's message was in transit.
    if (watch === undefined) return;
    watch.credit += bytes;
    this.#scheduleDelivery(watch);
  }

  requestProgress(connection: ConnectionId, id: RequestId): void {
    const watch = this.#table.find(connection, id);
    if (watch === undefined) return;
    watch.isProgressRequested = true;
    this.#scheduleDelivery(watch);
  }

  /**
   * Subscribes an up-to-date watch to new changes. Queues a watch that is behind, unless flow control blocks
   * it.
   */
  #scheduleDelivery(watch: ServerWatch): void {
    if (watch.at === null) {
      this.#groups.markSynced(watch);
      this.#progressTimers.schedule(watch);
      if (!watch.isProgressRequested || !this.#canReceive(watch)) return;
      this.#progressRequests.add(watch);
      this.#deps.scheduler.notify.add(this.#notifier);
    } else if (this.#canReceive(watch) && !this.#catchUpTasks.has(watch)) {
      const task: LaneTask = { principal: watch.principal, run: () => this.#catchUp(watch) };
      this.#catchUpTasks.set(watch, task);
      this.#deps.scheduler.catchUp.add(task);
    }
  }

  #canReceive({ credit, connection }: ServerWatch): boolean {
    return credit > 0 && !this.#slow.has(connection);
  }

  /** Records whether a connection has backpressure. While it does, nothing is sent to its watches. */
  setSlow(connection: ConnectionId, isSlow: boolean): void {
    if (isSlow) this.#slow.add(connection);
    else this.#slow.delete(connection);
    for (const watch of this.#table.ofConnection(connection)) this.#scheduleDelivery(watch);
  }

  /** Removes a watch. Returns false if there is no such watch. */
  cancel(connection: ConnectionId, id: RequestId): boolean {
    const watch = this.#table.find(connection, id);
    if (watch !== undefined) this.#remove(watch);
    return watch !== undefined;
  }

  closeConnection(connection: ConnectionId): void {
    this.#slow.add(connection);
    this.#closed.add(connection);
    if (!this.#removeClosedWatches()) this.#deps.scheduler.background.add(this.#maintenance);
  }

  /**
   * Charges the lane `background` for removing or checking one watch. Returns false if its budget is used up.
   */
  #tryChargeMaintenance(): boolean {
    const { background } = this.#deps.scheduler;
    if (background.remainingUs('node') === 0) return false;
    background.charge('node', costs.MAINTENANCE_COST_US);
    return true;
  }

  /** Removes watches of closed connections. Returns false if some remain for a later turn. */
  #removeClosedWatches(): boolean {
    for (const connection of this.#closed) {
      for (const watch of this.#table.ofConnection(connection)) {
        if (!this.#tryChargeMaintenance()) return false;
        this.#remove(watch);
      }
      this.#closed.delete(connection);
      this.#slow.delete(connection);
    }
    return true;
  }

  #remove(watch: ServerWatch): void {
    this.#table.remove(watch);
    this.#memory.remove(watch.connection, watch.rangeBytes);
    this.#groups.leave(watch);
    const task = this.#catchUpTasks.get(watch);
    if (task !== undefined) this.#deps.scheduler.catchUp.delete(task);
    this.#catchUpTasks.delete(watch);
    this.#progressTimers.cancel(watch);
    this.#progressRequests.delete(watch);
  }

  /**
   * Fails watches of the SDK, which then looks for a node with a leader. Those of etcd's clients stay,
   * because many of these clients never create a watch again. Returns false if some remain for a later turn.
   */
  failSomeWatches(code: ErrorCode, message: string): boolean {
    for (const watch of this.#table.ofWebSockets()) {
      if (!this.#tryChargeMaintenance()) return false;
      this.#removeAndFail(watch, { code, message });
    }
    return true;
  }

  /**
   * Schedules a new check of every watch against the access rules and the last import. No event is sent until
   * all are checked.
   */
  recheckPermissions(): void {
    this.#unchecked = this.#table.all();
    this.#deps.scheduler.background.add(this.#maintenance);
  }

  /** Rechecks the access permissions of watches. Returns false if some remain for a later turn. */
  #recheckPermissions(): boolean {
    while (this.#unchecked !== null) {
      if (!this.#tryChargeMaintenance()) return false;
      const { done, value: watch } = this.#unchecked.next();
      if (done === true) break;
      const denial =
        this.#parts.authorizeWatch?.(watch.connection, watch.group.range) ??
        checkImport(watch.from, this.#machine);
      if (denial !== null) this.#removeAndFail(watch, denial);
    }
    this.#unchecked = null;
    return true;
  }

  #removeAndFail(watch: ServerWatch, rejection: RequestRejection): void {
    this.#remove(watch);
    this.#sendFailure(watch.connection, watch.id, rejection);
  }

  #sendFailure(connection: ConnectionId, id: RequestId, { code, message, details }: RequestRejection): void {
    this.#deps.clients.send(
      connection,
      toFailedMessage(this.#parts.view, id, code, message, 'not-applied', details),
    );
  }

  /** Queues the sending of new changes. Called after entries were applied, while none is partly applied. */
  onApplied(): void {
    if (this.#machine.lastImport !== this.#checkedImport) this.recheckPermissions();
    this.#checkedImport = this.#machine.lastImport;
    if (this.count === 0) {
      this.#notifyJob = null;
      this.#unsent.skipAll();
    } else if (this.#unsent.hasAny) {
      this.#deps.scheduler.notify.add(this.#notifier);
    }
  }

  /** Resets the limits on bytes. Called after `Scheduler.runStateTasks` has run tasks. */
  resetSendBudget(): void {
    this.#history = null;
    if (this.#sentBytes === 0) return;
    this.#sentBytes = 0;
    this.#sentBytesTo = new Map();
  }

  /**
   * Sends new changes to up-to-date watches for about `sliceUs`, and resumes where the last call stopped.
   * Once all are sent, it sends the progress messages that are due.
   */
  #notifySynced(sliceUs: Micros): 'done' | 'more' | 'nextTurn' {
    if (!this.#recheckPermissions()) return 'nextTurn';
    this.#notifyJob ??= this.#sendNewChanges();
    let spentUs = 0;
    while (this.#notifyJob !== null && spentUs < sliceUs) {
      const { workUs } = this.#machine;
      const { done, value } = this.#notifyJob.next();
      if (done === true) this.#notifyJob = null;
      else spentUs += Math.max(value, this.#machine.workUs - workUs);
    }
    this.#deps.scheduler.notify.charge('node', spentUs);
    if (this.#notifyJob !== null) return 'more';
    this.#sendDueProgress(this.#deps.scheduler.now);
    return 'done';
  }

  /**
   * Sends new changes to up-to-date watches. Yields the cost after each batch of events, so that the caller
   * can pause, even within a revision. Watches may be added or removed during a pause.
   */
  *#sendNewChanges(): Generator<Micros, void> {
    const isWatched = (text: string): boolean => this.#groups.isWatched(text);
    for (const found of this.#unsent.take(isWatched)) {
      if (typeof found === 'number') yield found;
      else yield* this.#sendRevision(found);
    }
  }

  *#sendRevision({ changes, hasMore }: RevisionChanges): Generator<Micros, void> {
    const cache = new EventBatchCache(this.#clusterTimeMs, this.#machine);
    let recipients: WatchRecipients | null = null;
    for (const [group, matching] of this.#groups.matchChanges(changes)) {
      // A revision changes each key at most once, so even a partly read revision is complete for a single-key
      // watch.
      const isWhole = !hasMore || isSingleKey(group.range);
      for (const watch of group.synced) {
        if (recipients === null || !canShareRecipients(recipients, matching, group.previous, isWhole)) {
          if (recipients !== null) yield* this.#sendToRecipients(recipients, cache);
          recipients = { changes: matching, previous: group.previous, isWhole, watches: [] };
        }
        recipients.watches.push(watch);
      }
    }
    if (recipients !== null) yield* this.#sendToRecipients(recipients, cache);
  }

  /**
   * Sends the changes to a group of up-to-date watches; those that cannot receive them now catch up from
   * history later. Yields the cost after each message, because its values may have come from a slow disk.
   */
  *#sendToRecipients(
    { changes, previous, isWhole, watches }: WatchRecipients,
    cache: EventBatchCache,
  ): Generator<Micros, void> {
    const missed = this.#machine.revision - (changes[0]?.revision ?? 0);
    const isLate = !isWhole || missed > costs.MAX_UNSENT_REVISIONS;
    let costUs = costs.NOTIFY_COST_US * (changes.length + watches.length);
    if (isLate) {
      const position = changes[0]?.position ?? 0;
      for (const watch of watches) {
        if (isWaitingFor(watch, changes[0]?.revision ?? 0)) this.#markUnsynced(watch, position);
      }
      yield costUs;
      return;
    }
    const groups = groupByConnection(watches);
    for (const batch of cache.batchesOf(
      { changes, hasMore: !isWhole },
      previous,
      this.#limits.maxPageBytes,
    )) {
      let count = 0;
      for (const [connection, all] of groups) {
        const isReached = this.#sentBytes < costs.MAX_BYTES_PER_TURN.all && this.#hasSendBudget(connection);
        const receivers: ServerWatch[] = [];
        for (const watch of all) {
          if (!isWaitingFor(watch, batch.revision)) continue;
          if (isReached && this.#canReceive(watch) && this.#hasMemoryFor(watch)) receivers.push(watch);
          else this.#markUnsynced(watch, batch.position);
        }
        count += receivers.length;
        if (receivers.length > 0) {
          costUs +=
            costs.MESSAGE_COST_US + this.#send(connection, receivers, batch) / costs.SENT_BYTES_PER_US;
        }
      }
      yield costUs;
      if (count === 0) return;
      costUs = 0;
    }
  }

  #hasSendBudget(connection: ConnectionId): boolean {
    return (this.#sentBytesTo.get(connection) ?? 0) < costs.MAX_BYTES_PER_TURN.each;
  }

  #hasMemoryFor({ principal }: ServerWatch): boolean {
    return this.#deps.clients.memory.hasBudgetFor(principal);
  }

  #markUnsynced(watch: ServerWatch, at: ChangePosition): void {
    watch.at = at;
    this.#groups.markUnsynced(watch);
    this.#scheduleDelivery(watch);
  }

  /** Sends one message for several watches of a connection. Returns the size of its events in bytes. */
  #send(connection: ConnectionId, watches: readonly ServerWatch[], batch: EventBatch): number {
    const message = toWatchMessage(batch, watches);
    const bytes = message.type === 'events' ? message.events.length : message.bytes;
    for (const watch of watches) {
      watch.credit -= bytes;
      watch.lastSentAt = this.#deps.scheduler.now;
    }
    this.#deps.clients.memory.reserve(bytes);
    const countedBytes = costs.MESSAGE_OVERHEAD_BYTES + bytes;
    this.#sentBytes += countedBytes;
    this.#sentBytesTo.set(connection, (this.#sentBytesTo.get(connection) ?? 0) + countedBytes);
    this.#deps.clients.send(connection, message);
    return bytes;
  }

  /** Runs the task of a watch that is behind. */
  #catchUp(watch: ServerWatch): 'done' | 'more' | 'nextTurn' {
    if (
      this.#unchecked !== null ||
      !this.#hasSendBudget(watch.connection) ||
      this.#mustWaitForUnsent(watch)
    ) {
      return 'nextTurn';
    }
    this.#history ??= new EventBatchCache(this.#clusterTimeMs, this.#machine);
    this.#deps.scheduler.catchUp.charge(
      watch.principal,
      costs.CHUNK_COST_US + this.#sendHistory(watch, this.#history),
    );
    if (watch.at !== null && this.#canReceive(watch)) return 'more';
    this.#catchUpTasks.delete(watch);
    return 'done';
  }

  /**
   * Whether a watch that has caught up from history must wait before it receives live changes. It must wait
   * while the node is still sending earlier live changes to other watches. It has read those changes already,
   * and would get them twice.
   */
  #mustWaitForUnsent({ at, heldBack }: ServerWatch): boolean {
    return this.#unsent.hasAny && heldBack === null && at === this.#machine.changes.end;
  }

  /** Sends the next chunk of history to a watch that is behind. Returns the cost. */
  #sendHistory(watch: ServerWatch, cache: EventBatchCache): Micros {
    const { changes, workUs } = this.#machine;
    const { group, at, heldBack } = watch;
    if (at === null) return 0;
    if ((heldBack ?? at) < changes.front) {
      this.#removeAndFail(watch, compactedRejection(changes));
      return 0;
    }
    const read = readHistoryChunk(at, heldBack, group, changes);
    const { bytes, next } = this.#sendChunk(watch, read.revisions, cache);
    watch.at = next ?? read.next;
    watch.heldBack = next === null ? read.heldBack : null;
    if (watch.at === changes.end && !this.#unsent.hasAny) watch.at = null;
    this.#scheduleDelivery(watch);
    return Math.max(read.costUs, this.#machine.workUs - workUs) + bytes / RESPONSE_BYTES_PER_US;
  }

  /**
   * Sends changes to the watch until a limit is reached. Returns the bytes sent, and as `next` the position
   * of the first unsent change, or null if all were sent.
   */
  #sendChunk(
    watch: ServerWatch,
    revisions: Iterable<RevisionChanges>,
    cache: EventBatchCache,
  ): { readonly bytes: number; readonly next: number | null } {
    const canReceive = (): boolean => this.#canReceive(watch) && this.#hasSendBudget(watch.connection);
    const hasWaitedTooLong = limitDiskWait(this.#machine);
    let bytes = 0;
    for (const revisionChanges of revisions) {
      for (const batch of cache.batchesOf(revisionChanges, watch.group.previous, this.#limits.maxPageBytes)) {
        const isFull = bytes >= costs.MAX_CHUNK_BYTES || (bytes > 0 && hasWaitedTooLong());
        if (!canReceive() || isFull) return { bytes, next: batch.position };
        bytes += this.#send(watch.connection, [watch], batch);
      }
    }
    return { bytes, next: null };
  }

  /**
   * Sends progress messages to watches whose clients have requested one, and to watches that have been idle
   * for their `progressMs`. A watch that is behind gets none until it has caught up.
   */
  #sendDueProgress(now: Millis): void {
    for (const watch of this.#progressRequests) {
      // Dequeue the request for a progress message even if the watch is behind or blocked by flow control,
      // and so gets no message now. `#scheduleDelivery` queues the request again once the message can be
      // sent.
      this.#progressRequests.delete(watch);
      if (watch.at === null && this.#canReceive(watch)) this.#sendProgress(watch, now);
    }
    for (const watch of this.#progressTimers.takeDue(now)) {
      if (watch.at !== null || !this.#canReceive(watch)) continue;
      this.#sendProgress(watch, now);
      this.#progressTimers.schedule(watch);
    }
  }

  #sendProgress(watch: ServerWatch, now: Millis): void {
    const { connection, id, from } = watch;
    watch.lastSentAt = now;
    watch.isProgressRequested = false;
    const revision = Math.max(this.#machine.revision, from - 1);
    this.#deps.clients.send(connection, { type: 'progress', id, revision });
  }
}

/**
 * Whether the watch gets the new changes of this revision. It does not if it starts at a later revision, or
 * if it has fallen behind or was removed since it was selected as a recipient.
 */
function isWaitingFor(watch: ServerWatch, revision: Revision): boolean {
  return watch.group.synced.has(watch) && watch.from <= revision;
}

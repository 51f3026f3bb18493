/**
 * Serves the watches of this node's clients from the node's own state machine, in commit order.
 *
 *   behind       reads history in pieces, as a task in the scheduler's lane `catchUp`;
 *                becomes up to date when it reaches the end of history
 *   up to date   gets each change once it is applied; falls behind if flow control or a byte limit blocks it
 *
 * Every watch gets revisions in order, each exactly once and complete before the next. Progress messages never go
 * beyond what was sent. Only a watch's position is stored, so a stalled watch buffers nothing and delays no other
 * watch. A watch fails when its position is compacted out of history.
 */
import type { Change, ChangePlace } from '../../kv/records/changes.ts';
import { type TextRange, textRange } from '../../kv/tables/key-text.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { Millis } from '../../raft/contract/types.ts';
import type { RequestId } from '../../wire/messages/client-protocol.ts';
import type { ErrorCode } from '../../wire/errors.ts';
import { clientFailure } from '../contract/client-failure.ts';
import type { LeaderView } from '../contract/leader-view.ts';
import type { ConnectionId, LoopPorts } from '../contract/loop-io.ts';
import type { Sender } from '../contract/requests.ts';
import type { NodeLimits } from '../config/settings.ts';
import type { Refusal } from '../authorization/request-checks.ts';
import type { Micros, Task } from '../scheduling/lane.ts';
import { RESPONSE_BYTES_PER_US } from '../scheduling/scheduler.ts';
import { type BatchPart, type Reading, messageOf, SharedParts } from './batches.ts';
import * as costs from './costs.ts';
import { isOneKey } from './range-index.ts';
import { compacted, refusalOf, type WatchMessage } from './refusals.ts';
import { readFrom, Topics } from './topics.ts';
import { ProgressTimers } from './progress-timers.ts';
import { UnsentChanges } from './unsent-changes.ts';
import type { Watch } from './watch.ts';
import { rangeBytesOf, WatchMemory } from './watch-memory.ts';
import { byConnection, WatchTable } from './watch-table.ts';

/** Returns why the caller of a connection may not watch these keys, or null if it may. */
type DenialOf = (connection: ConnectionId, keys: TextRange) => Refusal | null;

/** Up-to-date watches that get the same changes. One message to each connection serves all of them. */
interface Audience {
  readonly changes: readonly Change[];
  readonly previous: boolean;
  /**
   * True if `changes` has every change that its revision made to the watched keys. False if only part of a large
   * revision was read. The watches then read that revision from history instead of receiving `changes`.
   */
  readonly isWhole: boolean;
  readonly watches: Watch[];
}

function isFor(
  { changes, previous, isWhole, watches }: Audience,
  ...others: readonly [readonly Change[], boolean, boolean]
): boolean {
  const isSame = changes === others[0] && previous === others[1] && isWhole === others[2];
  return isSame && watches.length < costs.FOLLOWERS_PER_PIECE;
}

interface WatchesParts {
  readonly view: LeaderView;
  readonly machine: StateMachine;
  readonly ports: Pick<LoopPorts, 'toClient' | 'answerMemory' | 'scheduler'>;
  readonly limits: NodeLimits;
  /** @default () => null */
  readonly denialOf?: DenialOf;
}

export class Watches {
  readonly #view: LeaderView;
  readonly #machine: StateMachine;
  readonly #ports: Pick<LoopPorts, 'toClient' | 'answerMemory' | 'scheduler'>;
  readonly #limits: NodeLimits;
  readonly #denialOf: DenialOf;
  readonly #topics = new Topics();
  readonly #table = new WatchTable();
  readonly #memory: WatchMemory;
  /** The tasks of the watches that are catching up from history and that flow control does not block. */
  readonly #behind = new Map<Watch, Task>();
  /** The events that this turn has encoded for watches that are catching up. */
  #history: SharedParts | null = null;
  readonly #slow = new Set<ConnectionId>();
  /**
   * Closed connections whose watches are not all removed yet. They are also marked as having backpressure (`#slow`), so
   * that no events are sent to them.
   */
  readonly #closed = new Set<ConnectionId>();
  readonly #untold: UnsentChanges;
  /** The paused job that sends new changes to up-to-date watches; null if there is none. */
  #telling: Generator<Micros, void> | null = null;
  readonly #silences = new ProgressTimers();
  /** Up-to-date watches whose clients have requested a progress message. */
  readonly #asked = new Set<Watch>();
  /** The bytes that this turn has sent, in total and to each connection. See `BYTES_PER_TURN`. */
  #sentBytes = 0;
  #sentBytesTo = new Map<ConnectionId, number>();
  /** The watches whose access rights are still to be rechecked after a change of the rules; null if there are none. */
  #unchecked: Iterator<Watch> | null = null;
  readonly #notifier: Task = { principal: 'node', run: (sliceUs) => this.#tellFollowers(sliceUs) };
  readonly #upkeep: Task = {
    principal: 'node',
    run: () => (this.#checkSome() && this.#removeClosed() ? 'done' : 'more'),
  };

  constructor({ view, machine, ports, limits, denialOf = () => null }: WatchesParts) {
    this.#denialOf = denialOf;
    this.#view = view;
    this.#machine = machine;
    this.#ports = ports;
    this.#limits = limits;
    this.#memory = new WatchMemory(limits);
    this.#untold = new UnsentChanges(machine.changes);
  }

  get count(): number {
    return this.#table.count;
  }

  has(connection: ConnectionId, id: RequestId): boolean {
    return this.#table.find(connection, id) !== undefined;
  }

  /**
   * The position of the first change that up-to-date watches have not been sent. History must be kept from there on.
   */
  get told(): ChangePlace {
    return this.#untold.begin;
  }

  /** When the next progress message is due. */
  get wakeAt(): Millis {
    return this.#silences.wakeAt;
  }

  /**
   * Opens a watch, or sends the client a refusal. `leaderless` is the error message if the cluster is known to have no
   * leader. Called between event-loop turns.
   */
  open(
    sender: Sender & { readonly isLocal?: boolean },
    message: WatchMessage,
    leaderless: string | null,
    now: Millis,
  ): void {
    const { connection, caller, isLocal = false } = sender;
    const { id, from, progressMs, creditBytes: credit } = message;
    const { changes, revision } = this.#machine;
    const others = this.#table.countOf(connection);
    const refusal =
      this.#denialOf(connection, textRange(message.range)) ??
      refusalOf(message, others, leaderless, changes, this.#limits) ??
      this.#memory.refusalOf(sender, message.range);
    if (refusal !== null) return this.#fail(connection, id, refusal);
    const topic = this.#topics.enter(message.range, message.filter, message.previous);
    const at = from > revision ? null : changes.placeOf(from);
    const rangeBytes = rangeBytesOf(message.range);
    const state = { isLocal, at, held: null, isAsked: false, toldAt: now };
    const watch: Watch = { connection, caller, id, topic, rangeBytes, from, progressMs, credit, ...state };
    this.#table.add(watch);
    this.#memory.add(sender, message.range);
    this.#ports.toClient(connection, { type: 'progress', id, revision: from - 1 });
    this.#place(watch);
  }

  credit(connection: ConnectionId, id: RequestId, bytes: number): void {
    const watch = this.#table.find(connection, id);
    // The watch may have been removed while the client's message was in transit.
    if (watch === undefined) return;
    watch.credit += bytes;
    this.#place(watch);
  }

  askProgress(connection: ConnectionId, id: RequestId): void {
    const watch = this.#table.find(connection, id);
    if (watch === undefined) return;
    watch.isAsked = true;
    this.#place(watch);
  }

  /** Subscribes an up-to-date watch to new changes. Queues a watch that is behind, unless flow control blocks it. */
  #place(watch: Watch): void {
    if (watch.at === null) {
      this.#topics.follow(watch);
      this.#silences.begin(watch);
      if (watch.isAsked && this.#mayHear(watch)) this.#asked.add(watch);
    } else if (this.#mayHear(watch) && !this.#behind.has(watch)) {
      const task: Task = { principal: watch.caller, run: () => this.#catchUp(watch) };
      this.#behind.set(watch, task);
      this.#ports.scheduler.catchUp.add(task);
    }
  }

  #mayHear({ credit, connection }: Watch): boolean {
    return credit > 0 && !this.#slow.has(connection);
  }

  /** Records whether a connection has backpressure. While it does, nothing is sent to its watches. */
  isSlow(connection: ConnectionId, isSlow: boolean): void {
    if (isSlow) this.#slow.add(connection);
    else this.#slow.delete(connection);
    for (const watch of this.#table.of(connection)) this.#place(watch);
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
    if (!this.#removeClosed()) this.#ports.scheduler.background.add(this.#upkeep);
  }

  /** Charges the lane `background` for removing or checking one watch. Returns false if its budget is used up. */
  #takeUpkeep(): boolean {
    const { background } = this.#ports.scheduler;
    if (background.leftUs('node') === 0) return false;
    background.charge('node', costs.UPKEEP_US);
    return true;
  }

  /** Removes watches of closed connections. Returns false if some remain for a later turn. */
  #removeClosed(): boolean {
    for (const connection of this.#closed) {
      for (const watch of this.#table.of(connection)) {
        if (!this.#takeUpkeep()) return false;
        this.#remove(watch);
      }
      this.#closed.delete(connection);
      this.#slow.delete(connection);
    }
    return true;
  }

  #remove(watch: Watch): void {
    this.#table.remove(watch);
    this.#memory.remove(watch.connection, watch.rangeBytes);
    this.#topics.leave(watch);
    const task = this.#behind.get(watch);
    if (task !== undefined) this.#ports.scheduler.catchUp.delete(task);
    this.#behind.delete(watch);
    this.#silences.end(watch);
    this.#asked.delete(watch);
  }

  /** Fails watches, because the node cannot serve them. Returns false if some remain for a later turn. */
  failSome(code: ErrorCode, message: string): boolean {
    for (const watch of this.#table.all()) {
      if (!this.#takeUpkeep()) return false;
      this.#end(watch, { code, message });
    }
    return true;
  }

  /** Schedules a new check of every watch's access rights. Called when the access rules have changed. */
  recheck(): void {
    this.#unchecked = this.#table.all();
    this.#ports.scheduler.background.add(this.#upkeep);
  }

  /** Rechecks the access rights of watches. Returns false if some remain for a later turn. */
  #checkSome(): boolean {
    while (this.#unchecked !== null) {
      if (!this.#takeUpkeep()) return false;
      const { done, value: watch } = this.#unchecked.next();
      if (done === true) break;
      const denial = this.#denialOf(watch.connection, watch.topic.range);
      if (denial !== null) this.#end(watch, denial);
    }
    this.#unchecked = null;
    return true;
  }

  #end(watch: Watch, refusal: Refusal): void {
    this.#remove(watch);
    this.#fail(watch.connection, watch.id, refusal);
  }

  #fail(connection: ConnectionId, id: RequestId, { code, message, details }: Refusal): void {
    this.#ports.toClient(connection, clientFailure(this.#view, id, code, message, 'not-applied', details));
  }

  /** Queues the sending of new changes. Called before `Scheduler.serveState`. */
  beforeServing(): void {
    if (this.count === 0) {
      this.#telling = null;
      this.#untold.skip();
    } else if (this.#untold.isThere) {
      this.#ports.scheduler.notify.add(this.#notifier);
    }
  }

  /** Sends progress messages, and resets the limits on bytes. Called after `Scheduler.serveState`. */
  afterServing(now: Millis): void {
    this.#tellProgress(now);
    this.#history = null;
    if (this.#sentBytes === 0) return;
    this.#sentBytes = 0;
    this.#sentBytesTo = new Map();
  }

  /** Sends new changes to up-to-date watches for about `sliceUs`. Resumes where the last call stopped. */
  #tellFollowers(sliceUs: Micros): 'done' | 'more' {
    this.#telling ??= this.#tellNew();
    let spentUs = 0;
    while (this.#telling !== null && spentUs < sliceUs) {
      const { done, value } = this.#telling.next();
      if (done === true) this.#telling = null;
      else spentUs += value;
    }
    this.#ports.scheduler.notify.charge('node', spentUs);
    return this.#telling === null ? 'done' : 'more';
  }

  /**
   * Sends new changes to up-to-date watches. Yields the cost after each group of watches, so that the caller can
   * pause. Watches may be added or removed during a pause.
   */
  *#tellNew(): Generator<Micros, void> {
    const isFollowed = (text: string): boolean => this.#topics.isFollowed(text);
    for (const found of this.#untold.take(isFollowed)) {
      if (typeof found === 'number') yield found;
      else yield* this.#tellRevision(found);
    }
  }

  *#tellRevision({ changes, goesOn }: Reading): Generator<Micros, void> {
    const shared = new SharedParts();
    let audience: Audience | null = null;
    for (const [topic, told] of this.#topics.followed(changes)) {
      // A revision changes each key at most once, so even a partly read revision is complete for a single-key watch.
      const isWhole = !goesOn || isOneKey(topic.range);
      for (const watch of topic.followers) {
        if (audience === null || !isFor(audience, told, topic.previous, isWhole)) {
          if (audience !== null) yield this.#tellAudience(audience, shared);
          audience = { changes: told, previous: topic.previous, isWhole, watches: [] };
        }
        audience.watches.push(watch);
      }
    }
    if (audience !== null) yield this.#tellAudience(audience, shared);
  }

  /**
   * Sends the changes to a group of up-to-date watches; those that cannot receive them now catch up from history later.
   * Returns the cost.
   */
  #tellAudience({ changes, previous, isWhole, watches }: Audience, shared: SharedParts): Micros {
    const missed = this.#machine.revision - (changes[0]?.revision ?? 0);
    const isLate = !isWhole || missed > costs.REVISIONS_UNTOLD_MAX;
    let costUs = costs.FOLLOWER_US * (changes.length + watches.length);
    if (isLate) {
      const place = changes[0]?.place ?? 0;
      for (const watch of watches) {
        if (watch.at === null && watch.from <= (changes[0]?.revision ?? 0)) this.#leaveBehind(watch, place);
      }
      return costUs;
    }
    const groups = byConnection(watches);
    for (const part of shared.of({ changes, goesOn: !isWhole }, previous, this.#limits.pageBytesMax)) {
      let count = 0;
      for (const [connection, all] of groups) {
        const isReached = this.#sentBytes < costs.BYTES_PER_TURN.all && this.#takesBytes(connection);
        const told: Watch[] = [];
        for (const watch of all) {
          // Skip a watch that starts at a later revision, or that has fallen behind, perhaps earlier in this loop.
          if (watch.at !== null || watch.from > part.revision) continue;
          if (isReached && this.#mayHear(watch) && this.#hasRoomFor(watch)) told.push(watch);
          else this.#leaveBehind(watch, part.place);
        }
        count += told.length;
        if (told.length > 0)
          costUs += costs.MESSAGE_US + this.#send(connection, told, part) / costs.BYTES_PER_US;
      }
      if (count === 0) break;
    }
    return costUs;
  }

  #takesBytes(connection: ConnectionId): boolean {
    return (this.#sentBytesTo.get(connection) ?? 0) < costs.BYTES_PER_TURN.each;
  }

  #hasRoomFor({ caller }: Watch): boolean {
    return this.#ports.answerMemory.hasRoomFor(caller);
  }

  #leaveBehind(watch: Watch, at: ChangePlace): void {
    watch.at = at;
    this.#topics.unfollow(watch);
    this.#place(watch);
  }

  /** Sends one message for several watches of a connection. Returns the size of its events in bytes. */
  #send(connection: ConnectionId, watches: readonly Watch[], part: BatchPart): number {
    const message = messageOf(part, watches);
    const bytes = message.type === 'events' ? message.events.length : message.bytes;
    for (const watch of watches) {
      watch.credit -= bytes;
      watch.toldAt = this.#ports.scheduler.now;
    }
    this.#ports.answerMemory.willSend(bytes);
    const countedBytes = costs.BYTES_PER_MESSAGE + bytes;
    this.#sentBytes += countedBytes;
    this.#sentBytesTo.set(connection, (this.#sentBytesTo.get(connection) ?? 0) + countedBytes);
    this.#ports.toClient(connection, message);
    return bytes;
  }

  /** Runs the task of a watch that is behind. */
  #catchUp(watch: Watch): 'done' | 'more' | 'nextTurn' {
    if (!this.#takesBytes(watch.connection) || this.#waitsForOthers(watch)) return 'nextTurn';
    this.#history ??= new SharedParts();
    this.#ports.scheduler.catchUp.charge(watch.caller, costs.PIECE_US + this.#serve(watch, this.#history));
    if (watch.at !== null && this.#mayHear(watch)) return 'more';
    this.#behind.delete(watch);
    return 'done';
  }

  /**
   * Whether a watch that has caught up from history must wait before it receives live changes. It must wait while the
   * node is still sending earlier live changes to other watches. It has read those changes already, and would get them
   * twice.
   */
  #waitsForOthers({ at, held }: Watch): boolean {
    return this.#untold.isThere && held === null && at === this.#machine.changes.end;
  }

  /** Sends the next piece of history to a watch that is behind. Returns the cost. */
  #serve(watch: Watch, shared: SharedParts): Micros {
    const { changes } = this.#machine;
    const { topic, at, held } = watch;
    if (at === null) return 0;
    if ((held ?? at) < changes.front) {
      this.#end(watch, compacted(changes));
      return 0;
    }
    const read = readFrom(at, held, topic, changes);
    const { bytes, next } = this.#sendPiece(watch, read.readings, shared);
    watch.at = next ?? read.next;
    watch.held = next === null ? read.held : null;
    if (watch.at === changes.end && !this.#untold.isThere) watch.at = null;
    this.#place(watch);
    return read.costUs + bytes / RESPONSE_BYTES_PER_US;
  }

  /**
   * Sends changes to the watch until a limit is reached. Returns the bytes sent, and as `next` the position of the
   * first unsent change, or null if all were sent.
   */
  #sendPiece(
    watch: Watch,
    readings: Iterable<Reading>,
    shared: SharedParts,
  ): { readonly bytes: number; readonly next: number | null } {
    const mayHear = (): boolean => this.#mayHear(watch) && this.#takesBytes(watch.connection);
    let bytes = 0;
    for (const reading of readings) {
      for (const part of shared.of(reading, watch.topic.previous, this.#limits.pageBytesMax)) {
        if (!mayHear() || bytes >= costs.BYTES_PER_PIECE) return { bytes, next: part.place };
        bytes += this.#send(watch.connection, [watch], part);
      }
    }
    return { bytes, next: null };
  }

  /**
   * Sends progress messages to watches whose clients have requested one, and to watches that have been idle for their
   * `progressMs`. A watch that is behind gets none until it has caught up.
   */
  #tellProgress(now: Millis): void {
    if (this.#untold.isThere) return;
    for (const watch of this.#asked) {
      // Dequeue the request for a progress message even if the watch is behind or blocked by flow control, and so gets
      // no message now. `#place` queues the request again once the message can be sent.
      this.#asked.delete(watch);
      if (watch.at === null && this.#mayHear(watch)) this.#tellProgressOf(watch, now);
    }
    for (const watch of this.#silences.over(now)) {
      if (watch.at !== null || !this.#mayHear(watch)) continue;
      this.#tellProgressOf(watch, now);
      this.#silences.begin(watch);
    }
  }

  #tellProgressOf(watch: Watch, now: Millis): void {
    const { connection, id, from } = watch;
    watch.toldAt = now;
    watch.isAsked = false;
    const revision = Math.max(this.#machine.revision, from - 1);
    this.#ports.toClient(connection, { type: 'progress', id, revision });
  }
}

import type { Operation } from '../../../../../src/kv/index.ts';
import { createStateMachine } from '../../../../../src/kv/index.ts';
import type { NodeLimits } from '../../../../../src/server/config/settings.ts';
import { LeaderView } from '../../../../../src/server/contract/leader-view.ts';
import { Watches } from '../../../../../src/server/loop/watches/watches.ts';
import type { Scheduler, SchedulerOptions } from '../../../../../src/server/scheduling/scheduler.ts';
import { TimerQueue } from '../../../../../src/server/scheduling/timer-queue.ts';
import type { ClientMessage, ServerMessage } from '../../../../../src/wire/messages/client-protocol.ts';
import { decodeWatchEvents } from '../../../../../src/wire/messages/watch-events.ts';
import { asMemberId } from '../../../../../src/wire/names/member-id.ts';
import { DEFAULT_LIMITS } from '../../../../../src/wire/node-defaults.ts';
import { NEVER_FULL } from '../../../../support/client-memory.ts';
import { newScheduler } from '../../../../support/scheduler.ts';
import { ALL, Store, text } from '../../../kv/store.ts';

type WatchMessage = Extract<ClientMessage, { type: 'watch' }>;
type WatchResponse = Extract<ServerMessage, { type: 'events' | 'progress' | 'failed' }>;

const AMPLE_CREDIT_BYTES = 1 << 30;

/** Real watches on a real state machine. The test provides the log, the clients and the clock. */
export class WatchFixture {
  readonly store: Store;
  readonly watches: Watches;
  readonly #scheduler: Scheduler;
  readonly #timers = new TimerQueue();
  /** One element for each watch that a message was sent to. */
  readonly sent: { readonly connection: number; readonly id: number; readonly message: WatchResponse }[] = [];
  now = 0;

  constructor(
    limits: Partial<NodeLimits> = {},
    budgets: SchedulerOptions['budgets'] = {},
    store = new Store(createStateMachine()),
  ) {
    this.store = store;
    this.#scheduler = newScheduler({ budgets });
    const deps = {
      scheduler: this.#scheduler,
      clients: {
        memory: NEVER_FULL,
        send: (connection: number, message: ServerMessage) => this.#record(connection, message),
        close: () => {},
      },
    };
    const view = new LeaderView(asMemberId('n1'), 0);
    this.watches = new Watches({
      view,
      machine: this.store.machine,
      deps,
      timers: this.#timers,
      limits: { ...DEFAULT_LIMITS, ...limits },
    });
  }

  #record(connection: number, message: ServerMessage): void {
    if (message.type !== 'events' && message.type !== 'progress' && message.type !== 'failed') {
      throw new Error(`unexpected message for a watch: ${message.type}`);
    }
    const ids = message.type === 'events' ? message.ids : [message.id];
    for (const id of ids) this.sent.push({ connection, id, message });
  }

  watch(
    id: number,
    wanted: Partial<WatchMessage> = {},
    connection = 1,
    leaderless: string | null = null,
  ): void {
    const all = {
      range: ALL,
      from: 1,
      filter: 'all',
      previous: false,
      progressMs: 0,
      creditBytes: AMPLE_CREDIT_BYTES,
    } as const;
    this.watches.open(
      { connection, principal: `address:${connection}` },
      { type: 'watch', id, ...all, ...wanted },
      leaderless,
      this.now,
    );
  }

  /** Applies one entry, and runs a turn. */
  run(...operations: readonly Operation[]): void {
    this.store.run(...operations);
    this.turn();
  }

  turn(): void {
    serveWatches(this.#scheduler, this.#timers, this.watches, this.now);
  }

  get wakeAt(): number {
    return this.#scheduler.hasWork ? 0 : this.#timers.nextAt;
  }

  /** Runs turns until no more are requested. Returns their number. */
  settle(): number {
    let turns = 0;
    do {
      this.turn();
      turns += 1;
    } while (this.wakeAt <= this.now && turns < 10_000);
    return turns;
  }

  /**
   * Returns and removes the events of a watch since the last call: `5: put a=1, delete b`, with `…` if more
   * of the revision follows.
   */
  takeMessages(id: number, connection = 1): string[] {
    const own = this.sent.filter((each) => each.connection === connection && each.id === id);
    for (const each of own) this.sent.splice(this.sent.indexOf(each), 1);
    return own.map(({ message }) => describeResponse(message));
  }
}

/** Does for watches what one turn of the node's loop does. */
export function serveWatches(scheduler: Scheduler, timers: TimerQueue, watches: Watches, now: number): void {
  scheduler.beginTurn(now);
  timers.runDue(now);
  watches.onApplied();
  if (scheduler.runStateTasks()) watches.resetSendBudget();
}

export function describeResponse(message: WatchResponse): string {
  if (message.type === 'progress') return `through ${message.revision}`;
  if (message.type === 'failed') return `${message.code} ${JSON.stringify(message.details)}`;
  const decoded = decodeWatchEvents(message.events, { maxFrameBytes: 1 << 26 });
  if (!decoded.ok) throw new Error(decoded.reason);
  const events = decoded.value.map((event) => {
    const before = event.previous === null ? '' : ` was ${text(event.previous.value)}`;
    if (event.type === 'delete') return `delete ${text(event.key)}${before}`;
    return `put ${text(event.record.key)}=${text(event.record.value).slice(0, 10)}${before}`;
  });
  return `${message.revision}: ${events.join(', ')}${message.more ? ' …' : ''}`;
}

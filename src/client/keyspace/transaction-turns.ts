/**
 * Lets the `transact` calls of one client take turns once they have conflicted. Without turns, n calls on one
 * key need up to n attempts each. Turns only save attempts: the comparisons of each commit keep the
 * transactions correct.
 *
 * A call waits only for a call whose keys overlap: one of them writes a key that the other reads. The
 * function of the call that has the turn may itself await a nested call, in a browser or through
 * `outsideTransaction`, and the client cannot see that. So whom it blocks changes:
 *
 *   the function has run for     blocks                             reason
 *   a few milliseconds           all calls                          new calls must not starve this one
 *   longer                       calls that began before this run   a later call may be nested in it
 *   MAX_RUN_MS                   no call                            it may hang, or await an earlier call
 */
import type { KeyRange } from '../../wire/messages/client-protocol.ts';
import { isInAnyRange } from '../arguments/internal-keys.ts';
import { keyBytes } from '../arguments/keys.ts';
import type { Call } from '../requests/call.ts';
import type { EngineDriver } from '../requests/driver.ts';
import { checkNotAborted } from '../requests/responses.ts';

/** The keys that an attempt has read and written, with the prefix of their namespace. */
export interface ReadWriteSet {
  readonly reads: ReadonlySet<string>;
  readonly ranges: readonly KeyRange[];
  readonly writes: ReadonlySet<string>;
}

/**
 * How long a function blocks all calls, times the number of its attempt. A nested call is delayed by this
 * much.
 */
const EXCLUSIVE_MS = 10;
const MAX_RUN_MS = 1_000;
const SPACE_CHECK_MS = 100;
/** About as many requests as the client sends at a time. */
const GROUP_CALLS = 1_000;

/** The turns of one client. */
interface TurnTable {
  /** The calls that have a turn, by the keys that they read and by the keys that they write. */
  readonly readers: Map<string, Set<TransactionTurn>>;
  readonly writers: Map<string, Set<TransactionTurn>>;
  /** The calls that have a turn and have read ranges. */
  readonly rangeReaders: Map<TransactionTurn, readonly KeyRange[]>;
  /** A counter that orders the starts of calls, waits and runs. */
  clock: number;
  /** The calls that have not finished. */
  openCalls: number;
  /** The last group of calls that wait to start. */
  group: { readonly start: Promise<void>; calls: number } | null;
}

type TurnState =
  | { readonly is: 'none' }
  | {
      readonly is: 'waiting';
      readonly keys: ReadWriteSet;
      readonly since: number;
      readonly grant: () => void;
      /** Restarts the client's timeout, because a call that has waited longer has committed. */
      readonly restart: () => void;
    }
  | { readonly is: 'held'; readonly keys: ReadWriteSet; readonly since: number };

const TABLES = new WeakMap<Call, TurnTable>();

/** The turn of one `transact` call. */
export class TransactionTurn {
  readonly #driver: EngineDriver;
  readonly #table: TurnTable;
  readonly #startedAt: number;
  #state: TurnState = { is: 'none' };
  /** While this call has the turn, it blocks the calls that started before this time of the table's clock. */
  #blocksBefore = Infinity;
  #blocked: TransactionTurn[] = [];

  /** `client` is the root of the client. */
  constructor(client: Call) {
    this.#driver = client.driver;
    this.#table = TABLES.get(client) ?? {
      readers: new Map(),
      writers: new Map(),
      rangeReaders: new Map(),
      clock: 0,
      openCalls: 0,
      group: null,
    };
    TABLES.set(client, this.#table);
    this.#startedAt = this.#table.clock++;
    this.#table.openCalls += 1;
  }

  /**
   * Returns what the call must await before its first run, or null. A burst starts in groups, with a timer
   * between them. Starting 100,000 functions concurrently would block the process for seconds, while its
   * leases run out. A call with a deadline or a signal starts immediately, because this wait would
   * notice neither.
   */
  delayOfStart(call: Call): Promise<void> | null {
    if (!call.restartsOnProgress || call.signal !== undefined) return null;
    const table = this.#table;
    if (table.openCalls <= GROUP_CALLS) return null;
    if (table.group === null || table.group.calls === GROUP_CALLS) {
      const start: Promise<void> = Promise.resolve(table.group?.start)
        .then(() => new Promise<void>((resolve) => void this.#driver.schedule(0, resolve)))
        .finally(() => {
          if (table.group?.start === start) table.group = null;
        });
      table.group = { start, calls: 0 };
    }
    table.group.calls += 1;
    return table.group.start;
  }

  get isStoreFull(): boolean {
    return this.#driver.waitsForSpace;
  }

  /** Whether another call has the turn for these keys. */
  mustWait(keys: ReadWriteSet): boolean {
    return this.#state.is === 'none' && this.#blockerOf(keys) !== null;
  }

  /** Waits for the turn, or keeps it for other keys. Throws at the deadline of `call`. */
  async take(keys: ReadWriteSet, call: Call): Promise<void> {
    if (this.#state.is === 'held') return this.#hold(keys, this.#state.since);
    let wait = call;
    const restart = (): void => {
      if (call.restartsOnProgress) wait = call.start();
    };
    restart();
    const granted = new Promise<void>((grant) => {
      this.#state = { is: 'waiting', keys, since: this.#table.clock++, grant, restart };
    });
    this.#advance();
    while (this.#state.is === 'waiting') {
      checkNotAborted(call.signal);
      await wait.waitFor(granted);
    }
  }

  /** Runs the function of the transaction. `attempt` counts from 1. */
  async run<T>(attempt: number, body: () => T | Promise<T>): Promise<T> {
    if (this.#state.is !== 'held') return await body();
    const driver = this.#driver;
    const beganAt = this.#table.clock++;
    const timers = [
      driver.schedule(Math.min(attempt * EXCLUSIVE_MS, MAX_RUN_MS / 2), () => this.#blockOnlyBefore(beganAt)),
      driver.schedule(MAX_RUN_MS, () => this.#blockOnlyBefore(0)),
    ];
    try {
      return await body();
    } finally {
      for (const cancel of timers) cancel();
      this.#blocksBefore = Infinity;
    }
  }

  /**
   * Sends a commit that stores data. If the store is full, the call gives up its turn, so that calls that only
   * delete can proceed.
   */
  async store<T>(commit: () => Promise<T>): Promise<T> {
    let cancel: (() => void) | undefined;
    const checkSpace = (): void => {
      if (this.#state.is !== 'held') return;
      if (this.isStoreFull) this.#giveUp();
      else cancel = this.#driver.schedule(SPACE_CHECK_MS, checkSpace);
    };
    checkSpace();
    try {
      return await commit();
    } finally {
      cancel?.();
    }
  }

  /** Tells the waiting calls that this one has committed. */
  reportCommit(): void {
    const own = this.#state;
    if (own.is !== 'held') return;
    for (const turn of this.#blocked) {
      if (turn.#state.is === 'waiting' && turn.#state.since > own.since) turn.#state.restart();
    }
  }

  end(): void {
    this.#table.openCalls -= 1;
    this.#giveUp();
  }

  /** Gives up the turn, or the wait for it. */
  #giveUp(): void {
    this.#unlist();
    this.#state = { is: 'none' };
    this.#blockOnlyBefore(Infinity);
  }

  #blockOnlyBefore(time: number): void {
    this.#blocksBefore = time;
    const blocked = this.#blocked;
    this.#blocked = [];
    for (const turn of blocked) turn.#advance();
  }

  /** Gives a waiting call the turn, or adds it to the list of a call that blocks it. */
  #advance(): void {
    const state = this.#state;
    if (state.is !== 'waiting') return;
    const blocker = this.#blockerOf(state.keys);
    if (blocker !== null) return void blocker.#blocked.push(this);
    this.#hold(state.keys, state.since);
    state.grant();
  }

  #blockerOf({ reads, ranges, writes }: ReadWriteSet): TransactionTurn | null {
    const { readers, writers, rangeReaders } = this.#table;
    for (const [turn, read] of rangeReaders) {
      if (this.#startedAt < turn.#blocksBefore && keysIn(read, writes).length > 0) return turn;
    }
    const written = ranges.length === 0 ? [] : keysIn(ranges, writers.keys());
    return (
      this.#blockerIn(readers, writes) ?? this.#blockerIn(writers, reads) ?? this.#blockerIn(writers, written)
    );
  }

  #blockerIn(holders: TurnTable['readers'], keys: Iterable<string>): TransactionTurn | null {
    for (const key of keys) {
      for (const turn of holders.get(key) ?? []) if (this.#startedAt < turn.#blocksBefore) return turn;
    }
    return null;
  }

  #hold(keys: ReadWriteSet, since: number): void {
    this.#unlist();
    this.#state = { is: 'held', keys, since };
    if (keys.ranges.length > 0) this.#table.rangeReaders.set(this, keys.ranges);
    for (const [holders, key] of this.#rowsOf(keys)) {
      holders.getOrInsertComputed(key, () => new Set()).add(this);
    }
  }

  #unlist(): void {
    if (this.#state.is !== 'held') return;
    this.#table.rangeReaders.delete(this);
    for (const [holders, key] of this.#rowsOf(this.#state.keys)) {
      holders.get(key)?.delete(this);
      if (holders.get(key)?.size === 0) holders.delete(key);
    }
  }

  *#rowsOf({ reads, writes }: ReadWriteSet): Generator<readonly [TurnTable['readers'], string]> {
    for (const key of reads) yield [this.#table.readers, key];
    for (const key of writes) yield [this.#table.writers, key];
  }
}

function keysIn(ranges: readonly KeyRange[], keys: Iterable<string>): string[] {
  return [...keys].filter((key) => isInAnyRange(keyBytes(key), ranges));
}

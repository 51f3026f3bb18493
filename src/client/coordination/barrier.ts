import { TXN_OPERATIONS_MAX } from '../../wire/operations/txn-check.ts';
import { type CallLimits, checkNames, wholeNumber } from '../arguments/checked-options.ts';
import { type Attempt, attempted, Hold, type HoldOptions, type Tools } from './hold.ts';
import { lineText, ticketText } from './line.ts';
import { WaitDeadline, type WaitOptions } from './wait-deadline.ts';

/**
 * A gate that is closed while any program holds it: `await using closed = await gate.hold()` in one program, `await
 * gate.wait()` in others.
 */
export class Gate {
  readonly #tools: Tools;
  readonly #line: string;

  /** Use `db.barrier(name)`. */
  constructor(tools: Tools, name: string) {
    this.#tools = tools;
    this.#line = lineText('barrier', name);
  }

  /** Closes the gate. Several programs can hold it at the same time. */
  async hold(options: HoldOptions = {}): Promise<Hold> {
    return await attempted(this.#tools, this.#line, options, async ({ lease, patience, who }) => {
      const ticket = { ticket: true, lease, ...patience.limits() } as const;
      const { revision } = await this.#tools.store.put(this.#line, who, ticket);
      const line = ticketText(this.#line, revision);
      return new Hold(this.#tools, { line, token: revision, ticket: line, lease });
    });
  }

  /** Resolves when no program holds the gate. */
  async wait(options: WaitOptions = {}): Promise<void> {
    checkNames('call', options);
    const { store, calls } = this.#tools;
    const patience = new WaitDeadline(calls, this.#line, options);
    for (;;) {
      const look = { do: [{ scan: { prefix: this.#line }, limit: 1, keysOnly: true }] } as const;
      const { revision, results } = await patience.insist((limits) => store.txn(look, limits));
      const holder = results[0]?.entries[0];
      if (holder === undefined) return;
      await patience.change({ in: holder.key, from: revision + 1, filter: 'deletes' });
    }
  }
}

/**
 * A place where `parties` programs wait for each other: `await db.barrier('start', 3).wait()` resolves for all three
 * when the third one has arrived. The next three can use it again.
 */
export class Barrier {
  readonly #tools: Tools;
  readonly #line: string;
  readonly #parties: number;

  /** Use `db.barrier(name, parties)`. */
  constructor(tools: Tools, name: string, parties: number) {
    this.#tools = tools;
    this.#line = lineText('barrier', name);
    this.#parties = wholeNumber('parties', parties, 1);
  }

  /** Waits until `parties` programs are waiting. Programs that die or give up while waiting do not count. */
  async wait(options: HoldOptions = {}): Promise<void> {
    await attempted(this.#tools, this.#line, options, async (attempt) => {
      const { lease, patience, who } = attempt;
      const ticket = { ticket: true, lease } as const;
      const { revision } = await patience.insist((limits) =>
        this.#tools.store.put(this.#line, who, { ...ticket, ...limits }),
      );
      const mine = ticketText(this.#line, revision);
      try {
        await this.#ticketGone(mine, attempt);
        // `revoke` fails if the lease has ended. The ticket then vanished with the lease, not because the barrier
        // opened.
        await lease.revoke();
      } catch (error) {
        // Ignore the error if the barrier did open for this program: the other parties have left, so a retry would
        // hang.
        if (!(await this.#wasLetThrough(mine, revision, attempt))) throw error;
      }
    });
  }

  async #ticketGone(mine: string, { lease, patience }: Attempt): Promise<void> {
    const { store } = this.#tools;
    for (;;) {
      const own = await patience.insist((limits) => store.read(mine, limits));
      if (own.entry === undefined) return;
      const tickets = await patience.insist((limits) => this.#tickets(limits));
      const last = tickets[this.#parties - 1];
      if (last === undefined) {
        await patience.change({ in: mine, from: own.revision + 1, filter: 'deletes' }, lease.lost);
        continue;
      }
      // All parties have arrived: open the barrier by deleting their tickets in one revision, unless a ticket has
      // vanished meanwhile. A transaction has a limited number of comparisons, so only the oldest tickets are checked.
      const here = tickets.slice(0, TXN_OPERATIONS_MAX);
      const when = here.map((key) => ({ key, operator: '>', version: 0 }) as const);
      const pass = { when, do: [{ delete: { start: this.#line, end: `${last}\0` } }] } as const;
      await patience.insist((limits) => store.txn(pass, limits));
    }
  }

  /** Whether the barrier opened for the ticket `mine`. Also returns false if that cannot be determined in time. */
  async #wasLetThrough(mine: string, taken: number, { lease, patience }: Attempt): Promise<boolean> {
    const limits = patience.lastLook();
    let through = false;
    const look = async (): Promise<void> => {
      // Ending the lease deletes the ticket, so the barrier can no longer open for this program afterwards.
      await lease.end();
      through = await this.#wentWithOthers(mine, taken, limits);
    };
    await this.#tools.calls.awaited(
      look().catch(() => {}),
      limits,
    );
    return through;
  }

  /**
   * Whether the ticket was deleted in the same revision as other tickets. That means that the barrier opened, because
   * the end of a lease deletes only one ticket.
   */
  async #wentWithOthers(ticket: string, taken: number, limits: CallLimits): Promise<boolean> {
    const { store, calls } = this.#tools;
    if ((await store.read(ticket, limits)).entry !== undefined) return false;
    const terms = { from: taken + 1, filter: 'deletes', ...limits } as const;
    const deletions = store.watch({ prefix: this.#line }, terms);
    let together = 0;
    const find = async (): Promise<void> => {
      for await (const { events } of deletions) {
        if (!events.some(({ key }) => key === ticket)) continue;
        together = events.length;
        return;
      }
    };
    try {
      await calls.awaited(find(), limits);
    } finally {
      // Closed by hand, because the helper code that compilers emit for `await using` is as large as this file.
      deletions.close();
    }
    return together >= Math.min(2, this.#parties);
  }

  /** Returns the oldest tickets, up to the number of parties. */
  async #tickets(limits: CallLimits): Promise<readonly string[]> {
    const range = { prefix: this.#line };
    const terms = { limit: this.#parties, keysOnly: true, ...limits };
    const keys: string[] = [];
    for await (const { key } of this.#tools.store.scan(range, terms)) keys.push(key);
    return keys;
  }
}

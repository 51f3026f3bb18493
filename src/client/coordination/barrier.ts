import { TXN_OPERATIONS_MAX } from '../../wire/operations/txn-check.ts';
import { type CallLimits, checkNames, wholeNumber } from '../arguments/checked-options.ts';
import { type Attempt, attempted, Hold, type HoldOptions, type Tools } from './hold.ts';
import { lineText, ticketText } from './line.ts';
import { WaitDeadline, type WaitOptions } from './wait-deadline.ts';

/**
 * A gate at which programs wait while any program holds it closed. One program closes it with
 * `await using closed = await gate.hold()`, and other programs call `await gate.wait()`.
 */
export class Gate {
  readonly #tools: Tools;
  readonly #line: string;

  /** Internal: programs call `db.barrier(name)` instead. */
  constructor(tools: Tools, name: string) {
    this.#tools = tools;
    this.#line = lineText('barrier', name);
  }

  /** Closes the gate until the returned handle is released. Several programs can hold the gate at the same time. */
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
 * A barrier at which `parties` programs wait for each other. For example, `await db.barrier('start', 3).wait()`
 * resolves in three programs as soon as the third has called it. The next three programs can then reuse the barrier.
 */
export class Barrier {
  readonly #tools: Tools;
  readonly #line: string;
  readonly #parties: number;

  /** Internal: programs call `db.barrier(name, parties)` instead. */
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
        // This program's key at the barrier was deleted, either because the barrier opened or because the lease
        // expired. If the lease expired, `revoke` throws. Otherwise the barrier opened.
        await lease.revoke();
      } catch (error) {
        // The barrier may have opened for this program despite the error. In that case, report success: the other
        // parties have moved on, so a retry would wait for them in vain.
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
      // All parties have arrived, and each has a key (ticket) at the barrier. Open the barrier by deleting these keys
      // in one transaction, provided that they still exist. A transaction has at most `TXN_OPERATIONS_MAX` comparisons,
      // so only that many keys are checked.
      const here = tickets.slice(0, TXN_OPERATIONS_MAX);
      const when = here.map((key) => ({ key, operator: '>', version: 0 }) as const);
      const pass = { when, do: [{ delete: { start: this.#line, end: `${last}\0` } }] } as const;
      await patience.insist((limits) => store.txn(pass, limits));
    }
  }

  /**
   * Checks, after a failed wait, whether the barrier nevertheless opened for this program. `mine` is the key that this
   * program created when it arrived, and `taken` is the revision of that key. Returns false if the check times out.
   */
  async #wasLetThrough(mine: string, taken: number, { lease, patience }: Attempt): Promise<boolean> {
    const limits = patience.lastLook();
    let through = false;
    const look = async (): Promise<void> => {
      // Revoke the lease before checking whether the barrier opened. Revoking deletes this program's key, so the
      // barrier cannot open for this program after the check.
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
   * Whether the barrier opened for this program, whose key at the barrier is `ticket`. Opening the barrier deletes the
   * keys of all parties in one revision, whereas an expired or revoked lease deletes only one key. So this method
   * checks whether `ticket` was deleted together with other keys.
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
      // `await using` would also close the watch, but compilers translate it into a large amount of helper code.
      deletions.close();
    }
    return together >= Math.min(2, this.#parties);
  }

  /** Returns the keys of the programs that wait at the barrier, oldest first. Returns at most `parties` keys. */
  async #tickets(limits: CallLimits): Promise<readonly string[]> {
    const range = { prefix: this.#line };
    const terms = { limit: this.#parties, keysOnly: true, ...limits };
    const keys: string[] = [];
    for await (const { key } of this.#tools.store.scan(range, terms)) keys.push(key);
    return keys;
  }
}

import { wholeNumber } from '../arguments/checked-options.ts';
import { Hold, attempted, type Attempt, type HoldOptions, type Tools } from './hold.ts';
import { lineText, ticketText, turn } from './line.ts';

/**
 * A lock that several programs can hold at once: `await using permit = await db.semaphore('exports', 3).acquire()`.
 * Waiting programs form a queue. The first waits for a free permit, and each of the others waits for its predecessor:
 *
 *   ~semaphore/exports#held/0000000000000042   has a permit
 *   ~semaphore/exports#next/0000000000000057   waits for a permit
 *   ~semaphore/exports#next/0000000000000061   waits for 57
 */
export class Semaphore {
  readonly #tools: Tools;
  readonly #line: string;
  readonly #permits: number;
  readonly #held: string;
  readonly #next: string;

  /** Internal: programs call `db.semaphore` instead. */
  constructor(tools: Tools, name: string, permits: number) {
    this.#tools = tools;
    this.#line = lineText('semaphore', name);
    this.#permits = wholeNumber('permits', permits, 1);
    this.#held = `${this.#line}held/`;
    this.#next = `${this.#line}next/`;
  }

  /** Waits for a permit. Programs get permits in the order in which they called `acquire`. */
  async acquire(options: HoldOptions = {}): Promise<Hold> {
    return await attempted(this.#tools, this.#line, options, async (attempt) => {
      const token = await turn(this.#tools, this.#next, attempt.who, attempt);
      await this.#untilFree(attempt);
      const first = { line: this.#next, token };
      const permit = { put: this.#held, value: attempt.who, ticket: true, lease: attempt.lease } as const;
      const leave = { delete: ticketText(this.#next, token), fence: first };
      const take = { do: [permit, leave] } as const;
      const { revision } = await attempt.patience.insist((limits) => this.#tools.store.txn(take, limits));
      const line = ticketText(this.#held, revision);
      return new Hold(this.#tools, { line, token: revision, ticket: line, lease: attempt.lease });
    });
  }

  async #untilFree({ lease, patience }: Attempt): Promise<void> {
    const held = { prefix: this.#held };
    for (;;) {
      const { results, revision } = await patience.insist((limits) =>
        this.#tools.store.txn({ do: [{ count: held }] }, limits),
      );
      if (results[0] < this.#permits) return;
      await patience.change({ in: held, from: revision + 1, filter: 'deletes' }, lease.lost);
    }
  }
}

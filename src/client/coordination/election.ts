import { QuorateError } from '../../wire/errors.ts';
import { checkNames } from '../arguments/checked-options.ts';
import type { Entry } from '../arguments/entry.ts';
import type { CallOptions, ReadOptions } from '../arguments/options.ts';
import type { Value } from '../arguments/values.ts';
import type { WatchOptions } from '../watch/watch-options.ts';
import { Hold, attempted, type Held, type HoldOptions, type Tools } from './hold.ts';
import { lineText, ticketText, turn } from './line.ts';

/**
 * A leader election among client programs:
 * `await using leadership = await db.election('primary').campaign('10.0.0.1')`. `leader` and `observe` return the
 * leader as an Entry. The Entry's value is what the leader has published, and its `createRevision` is the leader's
 * fencing token.
 */
export class Election {
  readonly #tools: Tools;
  readonly #line: string;

  /** Internal: programs call `db.election` instead. */
  constructor(tools: Tools, name: string) {
    this.#tools = tools;
    this.#line = lineText('election', name);
  }

  /**
   * Waits until this program is the leader, and publishes `value` to observers. Candidates become leader in the order
   * in which they called `campaign`.
   */
  async campaign(value: Value, options: Omit<HoldOptions, 'who'> = {}): Promise<Leadership> {
    checkNames('campaign', options);
    return await attempted(this.#tools, this.#line, options, async (attempt) => {
      const token = await turn(this.#tools, this.#line, value, attempt);
      const ticket = ticketText(this.#line, token);
      return new Leadership(this.#tools, { line: this.#line, token, ticket, lease: attempt.lease });
    });
  }

  /** Returns the current leader; undefined if there is none. */
  async leader(options: ReadOptions = {}): Promise<Entry | undefined> {
    checkNames('read', options);
    const first = this.#tools.store.scan({ prefix: this.#line }, { ...options, limit: 1 });
    for await (const leader of first) return leader;
    return undefined;
  }

  /**
   * Yields the current leader, and then each new leader. Also yields when the leader changes its value with `proclaim`.
   * The loop ends when the client is closed.
   */
  async *observe(
    options: Pick<WatchOptions, 'timeoutMs' | 'signal'> = {},
  ): AsyncGenerator<Entry, void, undefined> {
    for (let told = 0; ; ) {
      // The candidates, oldest first, so the first is the leader. Updating a Map entry does not change its position.
      const candidates = new Map<string, Entry>();
      const watch = this.#tools.store.watch({ prefix: this.#line }, { ...options, from: 'snapshot' });
      try {
        for await (const batch of watch) {
          for (const { key, entry } of batch.events) {
            if (entry === undefined) candidates.delete(key);
            else candidates.set(key, entry);
          }
          const [leader] = candidates.values();
          if (leader === undefined || leader.modRevision === told) continue;
          told = leader.modRevision;
          yield leader;
        }
        return;
      } catch (error) {
        if (!QuorateError.is(error) || error.code !== 'COMPACTED') throw error;
      }
    }
  }
}

/** The handle of the program that has won an election. It is valid until the program resigns or loses its lease. */
export class Leadership extends Hold {
  readonly #store: Tools['store'];

  /** Internal: programs call `campaign` instead. */
  constructor(tools: Tools, held: Held) {
    super(tools, held);
    this.#store = tools.store;
  }

  /** Changes the leader's value that observers see. Rejects with FENCED if this program no longer leads. */
  async proclaim(value: Value, options: CallOptions = {}): Promise<void> {
    const ticket = ticketText(this.line, this.token);
    await this.#store.put(ticket, value, { ...options, keepLease: true, fence: this });
  }

  /** Gives up the leadership. An alias of `release`. */
  async resign(): Promise<void> {
    await this.release();
  }
}

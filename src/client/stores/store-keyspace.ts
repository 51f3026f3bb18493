/**
 * The keys of one store. All requests of the stores pass through here, so that they take effect in call order.
 *
 * They run outside an enclosing `transact`, as they would with Redis. A library cannot use `tx`, and Keyv
 * would swallow the error that reports a bypassed transaction.
 */
import { errorCodeOf } from '../../base/thrown.ts';
import type { Entry } from '../arguments/entry.ts';
import type { ReadOptions } from '../arguments/options.ts';
import { START_DEADLINE } from '../arguments/start-deadline.ts';
import type { TxnStep } from '../keyspace/txn-types.ts';
import type { Namespace } from '../namespace.ts';
import { type Access, CallOrder, type Turn } from './call-order.ts';
import { checkClearable, claimPrefix, type PrefixOwner } from './prefixes.ts';

/** Returns the view for the next request of a call, with the time that the call has left. */
type Remaining = () => Namespace;

const ALL_KEYS = { all: true } as const;
const MAX_TOUCH_ATTEMPTS = 8;

export class StoreKeyspace {
  readonly #db: Namespace;
  readonly #hasDeadlines: boolean;
  readonly #order = new CallOrder();

  /**
   * With `hasDeadlines`, the client's `timeoutMs` is the deadline of each call on a single key. Web requests
   * keep arriving while the cluster is slow, so a timeout that restarts on progress would never limit their
   * wait.
   */
  constructor(db: Namespace, options: PrefixOwner & { readonly hasDeadlines: boolean }) {
    claimPrefix(db, options);
    this.#db = db;
    this.#hasDeadlines = options.hasDeadlines;
  }

  get(key: string): Promise<Entry | undefined> {
    return this.#run(key, 'read', (turn, remaining) =>
      readInTurn(key, turn, remaining, (at) => remaining().get(key, at)),
    );
  }

  /** Calls `send`, which must pass exactly one write of `key` to the SDK before it returns. */
  write<Result>(key: string, send: (db: Namespace) => Promise<Result>): Promise<Result> {
    return this.#run(key, 'write', (turn, remaining) => endTurn(turn, send(remaining())));
  }

  /** Deletes a key, and returns whether it existed. */
  async delete(key: string): Promise<boolean> {
    return (await this.write(key, (db) => db.delete(key))).deleted > 0;
  }

  /**
   * Rewrites an existing key to change its expiry. `toStep` returns the write, or `undefined` if none is
   * needed. Every later write of the key sets an expiry too, so it replaces a touch that has not begun.
   * Otherwise, the touches of a busy key would take one commit each.
   */
  touch(key: string, toStep: (entry: Entry, attempt: number) => TxnStep | undefined): Promise<void> {
    return this.#run(key, 'write', async (turn, remaining) => {
      const replacement = turn.laterWrite();
      if (replacement !== undefined) {
        turn.end();
        // In an outage, this read fails at the deadline of this call, which is before that of the later write.
        await remaining().get(key);
        return await replacement;
      }
      // The turn must last from the read to the write.
      let entry = await readInTurn(key, { ...turn, end: () => {} }, remaining, (at) =>
        remaining().get(key, at),
      );
      // A conflicting write sets an expiry too. Giving up is therefore safe: the result is the same as if
      // this touch had come just before that write.
      for (let attempt = 0; attempt < MAX_TOUCH_ATTEMPTS; attempt += 1) {
        const step = entry && toStep(entry, attempt);
        if (entry === undefined || step === undefined) return;
        const when = [{ key, modRevision: entry.modRevision }];
        if ((await endTurn(turn, remaining().txn({ when, do: [step] }))).succeeded) return;
        entry = await remaining().get(key);
        if (turn.laterWrite() !== undefined) return;
      }
    });
  }

  /** Deletes all keys of the store. */
  async clear(): Promise<void> {
    checkClearable(this.#db);
    await this.#run(null, 'write', (turn) => endTurn(turn, this.#db.delete(ALL_KEYS)));
  }

  /** Yields all entries of the store, from one revision. The call's place in the order is its first step. */
  async *scan(): AsyncGenerator<Entry, void> {
    const { entries, first } = await this.#run(null, 'read', (turn, remaining) =>
      readInTurn(ALL_KEYS, turn, remaining, async (at) => {
        const started = this.#db.scan({ prefix: '' }, at)[Symbol.asyncIterator]();
        return { entries: started, first: await started.next() };
      }),
    );
    let next = first;
    while (next.done !== true) {
      yield next.value;
      // A generator runs in the context of whoever resumes it, so each step must leave the transaction.
      next = await this.#db.outsideTransaction(() => entries.next());
    }
  }

  #run<Result>(
    key: string | null,
    access: Access,
    work: (turn: Turn, remaining: Remaining) => Promise<Result>,
  ): Promise<Result> {
    const remaining = this.#hasDeadlines && key !== null ? this.#db[START_DEADLINE]() : () => this.#db;
    return this.#db.outsideTransaction(() => this.#order.run(key, access, (turn) => work(turn, remaining)));
  }
}

/** Ends a turn once its write has been passed to the SDK, which keeps later writes behind it. */
function endTurn<Result>(turn: Turn, written: Promise<Result>): Promise<Result> {
  turn.end();
  return written;
}

/**
 * Reads the state after the earlier writes of `target`, and before the later ones. If writes are pending, a
 * transaction that changes nothing takes the read's place among them, and returns the revision to read.
 *
 * Waiting for the writes instead would cost a commit for each alternation of read and write. In a full store,
 * the read that begins a logout would also wait until a save has timed out. The transaction counts as a
 * delete, for which the SDK fails such a save immediately.
 */
async function readInTurn<Result>(
  target: string | typeof ALL_KEYS,
  turn: Turn,
  remaining: Remaining,
  read: (at: ReadOptions) => Promise<Result>,
): Promise<Result> {
  if (!turn.followsWrite) return await read({});
  try {
    // Without a condition, `otherwise` never runs.
    const { revision } = await endTurn(turn, remaining().txn({ do: [], otherwise: [{ delete: target }] }));
    return await read({ atRevision: revision });
  } catch (error) {
    // In both cases the earlier writes have finished, so the current state includes them.
    const code = errorCodeOf(error);
    if (code === 'COMPACTED' || code === 'PERMISSION_DENIED') return await read({});
    throw error;
  }
}

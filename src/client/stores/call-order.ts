/**
 * Gives the calls of a store their turns, as a readers-writer lock for each key would. The libraries assume
 * one Redis connection, on which all commands run in call order. In the SDK, reads and writes can overtake
 * each other.
 *
 * A turn is usually shorter than its call. The SDK keeps writes in order, so a write ends its turn as soon as
 * it has passed its request on, and a busy key costs no round trip per call.
 */

export type Access = 'read' | 'write';

export interface Turn {
  /** Whether an earlier write of the key had not finished when the turn began. */
  readonly followsWrite: boolean;
  /** Returns the outcome of the newest write of the key, if that was called after this write. */
  laterWrite(): Promise<void> | undefined;
  /** Lets the next calls begin. Otherwise, the turn ends with the call. */
  end(): void;
}

/** The unfinished calls on one key, or on a set of keys. */
class Calls {
  count = 0;
  /** The writes whose turn has begun. */
  activeWriteCount = 0;
  newestWrite: Promise<void> | undefined;
  #writeTurnsEnded = Promise.resolve();
  #allTurnsEnded = Promise.resolve();

  /** Resolves when the turns that a new call must wait for have ended. Reads do not wait for each other. */
  turnsBefore(access: Access): Promise<void> {
    return access === 'read' ? this.#writeTurnsEnded : this.#allTurnsEnded;
  }

  add(access: Access, turnEnded: Promise<void>): void {
    this.count += 1;
    this.#allTurnsEnded = this.#allTurnsEnded.then(() => turnEnded);
    if (access === 'write') this.#writeTurnsEnded = this.#writeTurnsEnded.then(() => turnEnded);
  }
}

export class CallOrder {
  readonly #byKey = new Map<string, Calls>();
  readonly #onSingleKeys = new Calls();
  readonly #onAllKeys = new Calls();

  /** Runs `work` in its turn. `key` is null for a call on all keys. */
  async run<Result>(
    key: string | null,
    access: Access,
    work: (turn: Turn) => Promise<Result>,
  ): Promise<Result> {
    const own = key === null ? this.#onAllKeys : this.#byKey.getOrInsertComputed(key, () => new Calls());
    const conflicting = [own, key === null ? this.#onSingleKeys : this.#onAllKeys];
    const joined = key === null ? [own] : [own, this.#onSingleKeys];
    const earlierTurns = conflicting.map((calls) => calls.turnsBefore(access));
    const turn = Promise.withResolvers<void>();
    const outcome = Promise.withResolvers<void>();
    outcome.promise.catch(() => {});
    for (const calls of joined) calls.add(access, turn.promise);
    if (access === 'write') own.newestWrite = outcome.promise;

    await Promise.all(earlierTurns);
    const followsWrite = conflicting.some((calls) => calls.activeWriteCount > 0);
    const writeCount = access === 'write' ? 1 : 0;
    for (const calls of joined) calls.activeWriteCount += writeCount;
    try {
      const laterWrite = (): Promise<void> | undefined =>
        own.newestWrite === outcome.promise ? undefined : own.newestWrite;
      const result = await work({ followsWrite, laterWrite, end: turn.resolve });
      outcome.resolve();
      return result;
    } catch (error) {
      outcome.reject(error);
      throw error;
    } finally {
      turn.resolve();
      for (const calls of joined) {
        calls.count -= 1;
        calls.activeWriteCount -= writeCount;
      }
      if (key !== null && own.count === 0) this.#byKey.delete(key);
    }
  }
}

/**
 * Manages fenced key prefixes. Every write under a fenced prefix must carry the current fencing token of a
 * lock.
 */
import type { FencedPrefixWithCreator } from '../../wire/messages/client-protocol.ts';
import { CALL_OPTIONS } from '../arguments/checked-options.ts';
import { toFence, toWaitQueuePrefix } from '../arguments/fence.ts';
import { type Key, keyText } from '../arguments/keys.ts';
import type { KeyspaceView } from '../arguments/keyspace-view.ts';
import { defineMethods } from '../arguments/methods.ts';
import type { CallOptions, LockIdentifier, LockToken } from '../arguments/options.ts';
import type { Call } from '../requests/call.ts';
import { checkNotAborted } from '../requests/responses.ts';

/** A fenced prefix, as returned by `fences.list`. */
export interface FencedPrefixInfo {
  /** The protected key prefix, relative to the namespace. */
  readonly prefix: string;
  /**
   * The lock that protects `prefix`. A lock is identified by the prefix of its own keys:
   * `~lock/jobs/nightly#`.
   */
  readonly waitQueue: string;
  /** The identity of the client that protected this prefix with `db.fences.set`, such as `user:ci`. */
  readonly principal: string;
}

/** The result of `verify`. */
export interface VerifyResult {
  /** Whether the fencing token belonged to the lock's current holder when the cluster responded. */
  readonly holds: boolean;
  /** The fencing token of the lock's holder when the cluster responded; `undefined` if the lock was free. */
  readonly current: number | undefined;
}

/**
 * Manages fenced prefixes, as `db.fences`. Every write under a fenced prefix must carry the current fencing
 * token of a lock.
 */
export class Fences {
  readonly #root: Call;
  readonly #view: KeyspaceView<never, unknown>;

  static {
    defineMethods(this, {
      set: ['async', 3, CALL_OPTIONS],
      remove: ['async', 2, CALL_OPTIONS],
      list: ['generator', 1, CALL_OPTIONS],
      verify: ['asyncRead', 2, CALL_OPTIONS],
    });
  }

  /** Applications use `db.fences` instead. @internal */
  constructor(root: Call, view: KeyspaceView<never, unknown>) {
    this.#root = root;
    this.#view = view;
  }

  /**
   * Protects all keys under a prefix with a lock. From then on, any client's write to these keys rejects with
   * `FENCED` unless it carries the lock's current fencing token. If a key matches several fenced prefixes,
   * the longest one applies.
   *
   * @param prefix - The key prefix; 2 bytes to 4 KiB, including the prefix of the namespace.
   * @param waitQueue - The lock or election, such as `{ lock: 'nightly' }`.
   * @param options - The timeout and abort signal.
   * @throws `TOO_MANY_FENCES` if the client's principal has reached its quota of fenced prefixes.
   */
  async set(prefix: Key, waitQueue: LockIdentifier, options: CallOptions = {}): Promise<void> {
    const operation = {
      type: 'fenceSet',
      prefix: this.#view.key(prefix),
      waitQueue: toWaitQueuePrefix(waitQueue, this.#view),
    } as const;
    await this.#root.with(options).execute(operation);
  }

  /**
   * Removes the fence from a prefix, so that writes no longer need a fencing token.
   *
   * @param prefix - The prefix that was passed to `set`.
   * @param options - The timeout and abort signal.
   * @returns `false` if the prefix had no fence.
   */
  async remove(prefix: Key, options: CallOptions = {}): Promise<boolean> {
    const operation = { type: 'fenceRemove', prefix: this.#view.key(prefix) } as const;
    return (await this.#root.with(options).execute(operation)).removed;
  }

  /**
   * Iterates over the namespace's fenced prefixes (those whose writes need a fencing token), in key order.
   *
   * @param options - The timeout and abort signal.
   */
  async *list(options: CallOptions = {}): AsyncGenerator<FencedPrefixInfo, void, undefined> {
    let after: Uint8Array | null = null;
    for (;;) {
      const { fences, more }: { fences: readonly FencedPrefixWithCreator[]; more: boolean } = await this.#root
        .with(options)
        .query({ type: 'fenceList', after });
      for (const { prefix, waitQueue, principal } of fences) {
        if (!this.#view.contains(prefix)) continue;
        checkNotAborted(options.signal);
        yield { prefix: this.#view.nameOf(prefix), waitQueue: keyText(waitQueue), principal };
      }
      after = fences.at(-1)?.prefix ?? null;
      if (!more || after === null) return;
    }
  }

  /**
   * Checks whether the fencing token in `grant` belongs to the lock's current holder. Implements `db.verify`.
   *
   * @internal
   */
  async verify(grant: LockToken, options: CallOptions = {}): Promise<VerifyResult> {
    const { holds, current } = await this.#root.with(options).query({
      type: 'fenceVerify',
      ...toFence(grant, this.#view),
    });
    return { holds, current: current ?? undefined };
  }
}

/** Manages fenced key prefixes. Every write under a fenced prefix must carry the current fencing token of a lock. */
import type { Operation, OwnedFence } from '../../wire/messages/client-protocol.ts';
import type { Calls } from '../requests/calls.ts';
import { checkNames } from '../arguments/checked-options.ts';
import type { Answer } from '../engine/state/request.ts';
import { type Key, keyBytes, keyText } from '../arguments/keys.ts';
import type { CallOptions, Grant, Line } from '../arguments/options.ts';
import { answerOf, replyOf } from '../requests/replies.ts';
import { fenceFrom, lineFrom } from '../arguments/fence.ts';

export interface FencedPrefixInfo {
  readonly prefix: string;
  /** The lock that protects `prefix`. A lock is identified by the prefix of its own keys: `~lock/jobs/nightly#`. */
  readonly line: string;
  /** The identity of the client that protected this prefix with `db.fences.set`, such as `token:ci`. */
  readonly caller: string;
}

export interface Verification {
  /** Whether the fencing token belonged to the lock's current holder when the cluster answered. */
  readonly holds: boolean;
  /** The fencing token of the lock's holder when the cluster answered; undefined if the lock was free. */
  readonly current: number | undefined;
}

const NO_OPTIONS = {};

export class Fences {
  readonly #calls: Calls;

  /** Internal: programs use `db.fences` instead. */
  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /**
   * Protects all keys under `prefix` with a lock, which `line` identifies. From then on, a write to such a key by any
   * client must carry the lock's current fencing token, or it rejects with FENCED. If a key matches several protected
   * prefixes, the longest prefix applies.
   */
  async set(prefix: Key, line: Line, options: CallOptions = NO_OPTIONS): Promise<void> {
    const operation = {
      type: 'fenceSet',
      prefix: keyBytes(prefix, undefined),
      line: lineFrom(line),
    } as const;
    replyOf('fenceSet', await this.#write(operation, options));
  }

  /** Removes the fence from a prefix, so that writes no longer need a fencing token. Returns false if it had none. */
  async remove(prefix: Key, options: CallOptions = NO_OPTIONS): Promise<boolean> {
    const operation = { type: 'fenceRemove', prefix: keyBytes(prefix, undefined) } as const;
    return replyOf('fenceRemove', await this.#write(operation, options)).removed;
  }

  /** Iterates over all fenced prefixes (those whose writes need a fencing token), in key order. */
  async *list(options: CallOptions = NO_OPTIONS): AsyncGenerator<FencedPrefixInfo, void, undefined> {
    checkNames('call', options);
    let after: Uint8Array | null = null;
    for (;;) {
      const answer = await this.#calls.read(options, () => ({ type: 'fenceList', after }));
      const { fences, more }: { fences: readonly OwnedFence[]; more: boolean } = answerOf(
        'fenceList',
        answer,
      ).result;
      for (const { prefix, line, caller } of fences) {
        yield { prefix: keyText(prefix), line: keyText(line), caller };
      }
      after = fences.at(-1)?.prefix ?? null;
      if (!more || after === null) return;
    }
  }

  /** Checks whether the fencing token in `grant` belongs to the lock's current holder. Implements `db.verify`. */
  async verify(grant: Grant, options: CallOptions = NO_OPTIONS): Promise<Verification> {
    checkNames('call', options);
    const answer = await this.#calls.read(options, () => ({ type: 'fenceVerify', ...fenceFrom(grant) }));
    const { holds, current } = answerOf('fenceVerify', answer).result;
    return { holds, current: current ?? undefined };
  }

  #write(operation: Operation, options: CallOptions): Promise<Answer> {
    checkNames('call', options);
    return this.#calls.write(options, operation);
  }
}

/** Fenced prefixes: every write under them needs the token of a lock. */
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
  /** The prefix of the tickets, such as `~lock/jobs/nightly#`. */
  readonly line: string;
  /** The identity of the client that fenced the prefix, such as `token:ci`. */
  readonly caller: string;
}

export interface Verification {
  /** Whether the token belonged to the lock's current holder when the cluster answered. */
  readonly holds: boolean;
  /** The token of the lock's holder when the cluster answered; undefined if the lock was free. */
  readonly current: number | undefined;
}

const NO_OPTIONS = {};

export class Fences {
  readonly #calls: Calls;

  /** Use `db.fences`. */
  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /**
   * Requires the current token of the lock `line` for every write under the prefix, from any client. A write without
   * that token rejects with FENCED. If a key has several fenced prefixes, the longest prefix applies.
   */
  async set(prefix: Key, line: Line, options: CallOptions = NO_OPTIONS): Promise<void> {
    const operation = {
      type: 'fenceSet',
      prefix: keyBytes(prefix, undefined),
      line: lineFrom(line),
    } as const;
    replyOf('fenceSet', await this.#write(operation, options));
  }

  /** Returns false if the prefix was not fenced. */
  async remove(prefix: Key, options: CallOptions = NO_OPTIONS): Promise<boolean> {
    const operation = { type: 'fenceRemove', prefix: keyBytes(prefix, undefined) } as const;
    return replyOf('fenceRemove', await this.#write(operation, options)).removed;
  }

  /** Iterates over all fenced prefixes in order. */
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

  /** Checks whether the grant's token still belongs to the lock's holder. `db.verify` calls this. */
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

/**
 * Lets operators list and close the sessions of all clients. The SDK manages its own session automatically.
 */
import type { SessionInfo } from '../../wire/messages/client-protocol.ts';
import { encodeOperation } from '../../wire/operations/operation-codec.ts';
import { withBigintJson } from '../arguments/bigint-json.ts';
import { CALL_OPTIONS, checkInt64 } from '../arguments/checked-options.ts';
import { defineMethods } from '../arguments/methods.ts';
import type { CallOptions } from '../arguments/options.ts';
import type { Call } from '../requests/call.ts';
import { checkNotAborted, unwrapWriteResponse } from '../requests/responses.ts';

/** The state of a session when the cluster responded. */
export interface SessionState {
  /** The session ID. */
  readonly id: bigint;
  /** The identity of the client that opened the session, such as `user:ci`. */
  readonly principal: string;
  /** The TTL in milliseconds. */
  readonly ttlMs: number;
  /**
   * The time until the session expires, in milliseconds. At 0 it is due to expire, unless a renewal arrives
   * first.
   */
  readonly remainingMs: number;
  /** Number of write responses that the cluster stores for this session, to deduplicate retries. */
  readonly responseCount: number;
  /** The total size of the stored responses, in bytes. */
  readonly responseBytes: number;
}

/**
 * Lists and closes client sessions, as `db.sessions`. The cluster uses sessions to deduplicate retried
 * writes. These methods are meant for operators, because each client manages its own session automatically.
 */
export class Sessions {
  readonly #root: Call;

  static {
    defineMethods(this, {
      list: ['generator', 1, CALL_OPTIONS],
      close: ['async', 2, CALL_OPTIONS],
    });
  }

  /** Applications use `db.sessions` instead. @internal */
  constructor(root: Call) {
    this.#root = root;
  }

  /**
   * Iterates over all sessions in the order of their IDs.
   *
   * @param options - The timeout and abort signal.
   */
  async *list(options: CallOptions = {}): AsyncGenerator<SessionState, void, undefined> {
    let after: bigint | null = null;
    for (;;) {
      const { sessions, more }: { sessions: readonly SessionInfo[]; more: boolean } = await this.#root
        .with(options)
        .query({ type: 'sessionList', after, limit: 0 });
      for (const session of sessions) {
        checkNotAborted(options.signal);
        yield withBigintJson(session);
      }
      after = sessions.at(-1)?.id ?? null;
      if (!more || after === null) return;
    }
  }

  /**
   * Closes a session. Its client opens a new session with its next write, and can no longer look up the
   * outcome of writes that were in flight.
   *
   * @param session - The session ID.
   * @param options - The timeout and abort signal.
   * @returns `false` if the session does not exist. The request is retried after a lost response, so this can
   *   also mean that the first attempt closed the session.
   * @throws `SESSION_NOT_OWNED` if another principal opened the session.
   */
  async close(session: bigint, options: CallOptions = {}): Promise<boolean> {
    const operation = encodeOperation({ type: 'sessionClose', id: checkInt64('a session', session) });
    const response = await this.#root.with(options).send({ kind: 'repeat', operation });
    return unwrapWriteResponse('sessionClose', response).closed;
  }
}

/** Lets operators list and close the sessions of all clients. The SDK manages its own session automatically. */
import type { SessionInfo } from '../../wire/messages/client-protocol.ts';
import { encodeOperation } from '../../wire/operations/operation-codec.ts';
import type { RequestSender } from '../requests/request-sender.ts';
import { checkArguments, checkInt64 } from '../arguments/checked-options.ts';
import { withBigintJson } from '../arguments/bigint-json.ts';
import type { CallOptions } from '../arguments/options.ts';
import { unwrapReadResponse, unwrapWriteResponse } from '../requests/responses.ts';

/** The state of a session when the cluster responded. */
export interface SessionState {
  readonly id: bigint;
  /** The identity of the client that opened the session, such as `user:ci`. */
  readonly principal: string;
  readonly ttlMs: number;
  /** Time until the session expires. 0 means that it is due to expire, unless a renewal arrives first. */
  readonly remainingMs: number;
  /** Number of write responses that the cluster stores for this session, to deduplicate retries. */
  readonly responseCount: number;
  readonly responseBytes: number;
}

const NO_OPTIONS = {};

export class Sessions {
  readonly #calls: RequestSender;

  /** Internal: applications use `db.sessions` instead. */
  constructor(calls: RequestSender) {
    this.#calls = calls;
  }

  /** Iterates over all sessions in the order of their ids. */
  async *list(options: CallOptions = NO_OPTIONS): AsyncGenerator<SessionState, void, undefined> {
    checkArguments('call', arguments, 1);
    let after: bigint | null = null;
    for (;;) {
      const response = await this.#calls.read(options, () => ({ type: 'sessionList', after, limit: 0 }));
      const { sessions, more }: { sessions: readonly SessionInfo[]; more: boolean } = unwrapReadResponse(
        'sessionList',
        response,
      ).result;
      yield* sessions.map(withBigintJson);
      after = sessions.at(-1)?.id ?? null;
      if (!more || after === null) return;
    }
  }

  /**
   * Closes a session. Returns false if the session does not exist. Rejects with SESSION_NOT_OWNED unless this client
   * has the same identity (certificate, token or address) as the client that opened the session.
   *
   * The request is retried after a lost response, so false can also mean that the first attempt has closed the session.
   *
   * The client that used the session opens a new one with its next write. It can no longer look up the outcome of
   * writes that were in flight.
   */
  async close(session: bigint, options: CallOptions = NO_OPTIONS): Promise<boolean> {
    checkArguments('call', arguments, 2);
    const operation = encodeOperation({ type: 'sessionClose', id: checkInt64('a session', session) });
    const response = await this.#calls.driver.call(
      { kind: 'repeat', operation },
      this.#calls.limits(options),
    );
    return unwrapWriteResponse('sessionClose', response).closed;
  }
}

/**
 * Opens the client's session when the first write needs it, renews the session, and replaces it when it is
 * lost.
 *
 *   none    ──► opening   a write needs a session
 *   opening ──► open      the cluster has opened the session
 *   opening ──► rejected   this client identity has too many sessions or may have none; writes are sent without one
 *   opening ──► none      the request failed; the next write tries again
 *   rejected ──► opening   a write arrives after `SESSION_RETRY_DELAY_MS`
 *   open    ──► none      a node reports that the session no longer exists, or a pause has outlasted its TTL
 *
 * The requests that open and renew a session are safe to repeat on any node.
 */
import type { Millis } from '../../../base/clock.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { OperationResponse } from '../../../wire/messages/client-protocol.ts';
import { errorFromFailure } from '../../../wire/messages/failure-to-error.ts';
import { encodeOperation } from '../../../wire/operations/operation-codec.ts';
import { random62Bits } from '../rules/random-bits.ts';
import type { RequestPayload } from '../rules/request-payload.ts';
import type { RandomFunction } from '../rules/retry-policy.ts';
import {
  ACK_TIMEOUT_MS,
  RENEW_RETRY_DELAY_MS,
  RENEWALS_PER_TTL,
  SESSION_REQUEST_TIMEOUT_MS,
  SESSION_RETRY_DELAY_MS,
  SESSION_TTL_MS,
} from '../rules/timeouts-and-limits.ts';
import type { RequestResult } from '../state/request.ts';
import { SequenceWindow } from '../state/sequence-window.ts';

export interface SessionRequestSender {
  /** Sends a request. `onSettled` is called once, with its result. */
  submit(
    payload: RequestPayload,
    timeoutMs: Millis,
    now: Millis,
    onSettled: (settlement: RequestResult) => void,
  ): number;
  /**
   * Returns the most informative error that the pending request `id` has met so far; null if there was none.
   */
  bestError(id: number): QuorateError | null;
  /** Fails the writes that are waiting for a session. Called when no session could be opened. */
  rejected(error: QuorateError): void;
}

export interface SessionOptions {
  readonly retry: boolean;
  /** @default SESSION_TTL_MS */
  readonly sessionTtlMs?: Millis;
}

type SessionPhase =
  | { readonly kind: 'none' }
  /**
   * The client has asked for a session and awaits the response. Normally writes wait for it. If the cluster
   * rejected the previous request for a session, `sessionOpenError` holds that error, and writes are sent
   * without a session meanwhile.
   */
  | { readonly kind: 'opening'; readonly request: number; readonly sessionOpenError: QuorateError | null }
  | { readonly kind: 'open'; readonly sequences: SequenceWindow }
  | { readonly kind: 'rejected'; readonly sessionOpenError: QuorateError; readonly retryAt: Millis };

/** The state of the client's session, as reported by `db.status()`. */
export interface SessionStatus {
  /**
   * `none` means that there was no write yet or the last session has expired; the next write opens a session.
   * `rejected` means that the cluster rejected a session, so writes are sent without one. Such a write is not
   * retried if its connection breaks, and `db.resolve` cannot look up its outcome.
   */
  readonly state: 'none' | 'opening' | 'open' | 'rejected';
  /** Why the cluster rejected the session, if `state` is `rejected`; otherwise null. */
  readonly failure: QuorateError | null;
}

export class SessionManager {
  readonly #requests: SessionRequestSender;
  readonly #retry: boolean;
  readonly #ttlMs: Millis;
  readonly #random: RandomFunction;
  #state: SessionPhase = { kind: 'none' };
  #renewAt: Millis = Infinity;
  /** When the last request to open or renew a session was made. The next renewal counts from this time. */
  #requestedAt: Millis = 0;
  /**
   * Doubles after each failed attempt, so that a session can be opened even if every commit takes seconds.
   */
  #openTimeoutMs: Millis = SESSION_REQUEST_TIMEOUT_MS;

  constructor(
    requests: SessionRequestSender,
    { retry, sessionTtlMs = SESSION_TTL_MS }: SessionOptions,
    random: RandomFunction,
  ) {
    this.#requests = requests;
    this.#random = random;
    this.#retry = retry;
    this.#ttlMs = sessionTtlMs;
  }

  get #renewalIntervalMs(): Millis {
    return this.#ttlMs / RENEWALS_PER_TTL;
  }

  get wakeAt(): Millis {
    // `#renewAt` is infinite while a renewal is in flight. The next one waits for its result.
    if (this.#renewAt === Infinity) return Infinity;
    return Math.min(this.#renewAt, this.current?.ackDueAt ?? Infinity);
  }

  /**
   * The most informative failure so far of the request that is opening the session; null if there is none.
   */
  get bestError(): QuorateError | null {
    return this.#state.kind === 'opening' ? this.#requests.bestError(this.#state.request) : null;
  }

  /**
   * The error with which the cluster rejected a new session. While it is set, writes are sent without a
   * session. Null at all other times.
   */
  get sessionOpenError(): QuorateError | null {
    return 'sessionOpenError' in this.#state ? this.#state.sessionOpenError : null;
  }

  get status(): SessionStatus {
    const { sessionOpenError } = this;
    return { state: sessionOpenError === null ? this.#state.kind : 'rejected', failure: sessionOpenError };
  }

  /** Returns the session for new writes; null if there is none. */
  get current(): SequenceWindow | null {
    return this.#state.kind === 'open' ? this.#state.sequences : null;
  }

  /**
   * Returns the operation that closes the session, to be sent when the client closes. Returns null if there
   * is no session. Also returns null if the outcome of a write is still unknown: the session is then left to
   * expire, so that another client can look up the outcome with `db.resolve`.
   */
  closeOperation(): Uint8Array | null {
    const { current } = this;
    if (current === null || current.hasUnknown) return null;
    return encodeOperation({ type: 'sessionClose', id: current.session });
  }

  /** Brings the next renewal forward, because the session has aged while the host slept. */
  onHostSlept(sleptMs: Millis): void {
    this.#renewAt -= sleptMs;
    this.#requestedAt -= sleptMs;
  }

  /** Forgets a session that has expired. The next write opens a new session. */
  lost(session: bigint): void {
    if (this.current?.session !== session) return;
    this.#state = { kind: 'none' };
    this.#renewAt = Infinity;
  }

  /**
   * Opens a session if there is none and `wanted` returns true. Renews the open session when the renewal is
   * due.
   */
  advance(now: Millis, wanted: () => boolean): void {
    // Only a pause makes a renewal this late, because in an outage each failed renewal schedules the next.
    // Writes that were already sent keep the old session.
    const hasOutlivedTtl = now - this.#renewAt >= this.#ttlMs - this.#renewalIntervalMs;
    if (hasOutlivedTtl && this.current !== null) this.lost(this.current.session);
    const mayOpen =
      this.#state.kind === 'none' || (this.#state.kind === 'rejected' && now >= this.#state.retryAt);
    if (mayOpen && wanted()) this.#open(now);
    const { current } = this;
    current?.scheduleAck(now);
    if (current === null || now < this.wakeAt) return;
    const { session } = current;
    const timeoutMs =
      now < this.#renewAt
        ? ACK_TIMEOUT_MS
        : Math.max(SESSION_REQUEST_TIMEOUT_MS, this.#renewalIntervalMs / 2);
    this.#renewAt = Infinity;
    this.#requestedAt = now;
    const renew = encodeOperation({ type: 'sessionRenew', ids: [session] });
    const acknowledges = { session, sequence: current.takeAck() };
    const payload = { kind: 'repeat', operation: renew, acknowledges } as const;
    this.#requests.submit(payload, timeoutMs, now, (settlement) => {
      const response = operationResponseOf(settlement);
      if (response?.type === 'sessionRenew' && response.ttlsMs[0] === 0) return this.lost(session);
      if (this.current?.session !== session) return;
      const isRenewed = response?.type === 'sessionRenew';
      this.#renewAt =
        this.#requestedAt +
        (isRenewed ? this.#renewalIntervalMs : Math.min(RENEW_RETRY_DELAY_MS, this.#renewalIntervalMs));
    });
  }

  #open(now: Millis): void {
    const { sessionOpenError } = this;
    this.#requestedAt = now;
    const operation = encodeOperation({
      type: 'sessionOpen',
      ttlMs: this.#ttlMs,
      // The cluster derives the session id from the secret, so that other clients cannot guess the id.
      secret: random62Bits(this.#random),
    });
    const request = this.#requests.submit(
      { kind: 'repeat', operation },
      this.#openTimeoutMs,
      now,
      (settlement) => {
        const response = operationResponseOf(settlement);
        const rejected = sessionRejectionOf(settlement);
        this.#state = { kind: 'none' };
        this.#openTimeoutMs = settlement.ok
          ? SESSION_REQUEST_TIMEOUT_MS
          : Math.min(2 * this.#openTimeoutMs, SESSION_TTL_MS / RENEWALS_PER_TTL);
        if (response?.type === 'sessionOpen') {
          this.#state = { kind: 'open', sequences: new SequenceWindow(response.session) };
          this.#renewAt = this.#requestedAt + this.#renewalIntervalMs;
        } else if (rejected !== null) {
          this.#state = {
            kind: 'rejected',
            sessionOpenError: rejected,
            retryAt: now + SESSION_RETRY_DELAY_MS,
          };
        } else if (settlement.ok) {
          this.#requests.rejected(new QuorateError('FRAME_INVALID', 'unexpected response to sessionOpen'));
        } else if (!this.#retry || !settlement.error.retryable) {
          this.#requests.rejected(settlement.error);
        }
      },
    );
    this.#state = { kind: 'opening', request, sessionOpenError };
  }
}

/**
 * Returns why the cluster rejected a session, or null. A client that may write no key gets no session. Its
 * writes are sent all the same, so that each error and the audit log name the key.
 */
function sessionRejectionOf(settlement: RequestResult): QuorateError | null {
  if (!settlement.ok) return settlement.error.code === 'PERMISSION_DENIED' ? settlement.error : null;
  const response = operationResponseOf(settlement);
  return response?.type === 'failure' ? errorFromFailure(response.failure) : null;
}

function operationResponseOf(settlement: RequestResult): OperationResponse | null {
  return settlement.ok && settlement.response.type === 'writeResponse' ? settlement.response.response : null;
}

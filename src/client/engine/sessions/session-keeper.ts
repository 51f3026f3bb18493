/**
 * Opens the client's session when the first write needs it, renews the session, and replaces it when it is lost.
 *
 *   none    ──► opening   a write needs a session
 *   opening ──► open      the cluster has opened the session
 *   opening ──► refused   this client identity has too many sessions or may have none; writes are sent without one
 *   opening ──► none      the request failed; the next write tries again
 *   refused ──► opening   a write arrives after `SESSION_AGAIN_MS`
 *   open    ──► none      a node reports that the session no longer exists
 *
 * The requests that open and renew a session are safe to repeat on any node.
 */
import type { Reply } from '../../../wire/messages/client-protocol.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { fromFailure } from '../../../wire/failures.ts';
import { encodeOperation } from '../../../wire/operations/operation-codec.ts';
import type { Settlement } from '../state/request.ts';
import type { Random } from '../rules/retry-policy.ts';
import { Sequences } from '../state/sequences.ts';
import {
  type Millis,
  RENEW_AGAIN_MS,
  RENEWALS_PER_TTL,
  SESSION_AGAIN_MS,
  SESSION_REQUEST_MS,
  SESSION_TTL_MS,
} from '../rules/timing.ts';
import type { Work } from '../rules/work.ts';

export interface SessionRequests {
  /** Sends a request. `heard` is called once, with its result. */
  ask(work: Work, timeoutMs: Millis, now: Millis, heard: (settlement: Settlement) => void): number;
  /** Returns the most informative error that the pending request `id` has met so far; null if there was none. */
  bestError(id: number): QuorateError | null;
  /** Fails the writes that are waiting for a session. Called when no session could be opened. */
  refused(error: QuorateError): void;
}

export interface SessionOptions {
  readonly retry: boolean;
  /** @default SESSION_TTL_MS */
  readonly sessionTtlMs?: Millis;
}

type State =
  | { readonly kind: 'none' }
  /**
   * The client has asked for a session and awaits the answer. Normally writes wait for it. If the cluster refused the
   * previous request for a session, `refusal` holds that error, and writes are sent without a session meanwhile.
   */
  | { readonly kind: 'opening'; readonly request: number; readonly refusal: QuorateError | null }
  | { readonly kind: 'open'; readonly sequences: Sequences }
  | { readonly kind: 'refused'; readonly refusal: QuorateError; readonly againAt: Millis };

/** The state of the client's session, as reported by `db.status()`. */
export interface SessionStatus {
  /**
   * `none` means that there was no write yet or the last session has expired; the next write opens a session. `refused`
   * means that the cluster refused a session, so writes are sent without one. Such a write is not retried if its
   * connection breaks, and `db.resolve` cannot look up its outcome.
   */
  readonly state: 'none' | 'opening' | 'open' | 'refused';
  /** Why the cluster refused the session, if `state` is `refused`; otherwise null. */
  readonly failure: QuorateError | null;
}

export class SessionKeeper {
  readonly #requests: SessionRequests;
  readonly #retry: boolean;
  readonly #ttlMs: Millis;
  readonly #random: Random;
  #state: State = { kind: 'none' };
  #renewAt: Millis = Infinity;

  constructor(
    requests: SessionRequests,
    { retry, sessionTtlMs = SESSION_TTL_MS }: SessionOptions,
    random: Random,
  ) {
    this.#requests = requests;
    this.#random = random;
    this.#retry = retry;
    this.#ttlMs = sessionTtlMs;
  }

  /**
   * Returns 62 random bits from which the cluster derives the session id, so that other clients cannot guess the id.
   */
  #drawSecret(): bigint {
    const draw = (): bigint => BigInt(Math.floor(this.#random() * 2 ** 31));
    return (draw() << 31n) + draw();
  }

  get #renewMs(): Millis {
    return this.#ttlMs / RENEWALS_PER_TTL;
  }

  get wakeAt(): Millis {
    return this.#renewAt;
  }

  /** The most informative failure so far of the request that is opening the session; null if there is none. */
  get bestError(): QuorateError | null {
    return this.#state.kind === 'opening' ? this.#requests.bestError(this.#state.request) : null;
  }

  /**
   * The error with which the cluster refused to open a session. While it is set, writes are sent without a session.
   * Null at all other times.
   */
  get refusal(): QuorateError | null {
    return 'refusal' in this.#state ? this.#state.refusal : null;
  }

  get status(): SessionStatus {
    const { refusal } = this;
    return { state: refusal === null ? this.#state.kind : 'refused', failure: refusal };
  }

  /** Returns the session for new writes; null if there is none. */
  get current(): Sequences | null {
    return this.#state.kind === 'open' ? this.#state.sequences : null;
  }

  /**
   * Returns the operation that closes the session, to be sent when the client closes. Returns null if there is no
   * session. Also returns null if the outcome of a write is still unknown: the session is then left to expire, so that
   * another client can look up the outcome with `db.resolve`.
   */
  farewell(): Uint8Array | null {
    if (this.#state.kind !== 'open' || this.#state.sequences.hasUnknown) return null;
    return encodeOperation({ type: 'sessionClose', id: this.#state.sequences.session });
  }

  /** Forgets a session that, according to a node, no longer exists. The next write opens a new session. */
  lost(session: bigint): void {
    if (this.#state.kind !== 'open' || this.#state.sequences.session !== session) return;
    this.#state = { kind: 'none' };
    this.#renewAt = Infinity;
  }

  /** Records that `db.resolve` has found the outcome of a write, so the cluster may drop the write's stored reply. */
  resolved(session: bigint, sequence: number): void {
    if (this.#state.kind === 'open' && this.#state.sequences.session === session) {
      this.#state.sequences.settled(sequence);
    }
  }

  /** Opens a session if there is none and `wanted` returns true. Renews the open session when the renewal is due. */
  advance(now: Millis, wanted: () => boolean): void {
    const mayOpen =
      this.#state.kind === 'none' || (this.#state.kind === 'refused' && now >= this.#state.againAt);
    if (mayOpen && wanted()) this.#open(now);
    if (this.#state.kind !== 'open' || now < this.#renewAt) return;
    const { session } = this.#state.sequences;
    this.#renewAt = Infinity;
    const renew = encodeOperation({ type: 'sessionRenew', ids: [session] });
    this.#requests.ask({ kind: 'repeat', operation: renew }, SESSION_REQUEST_MS, now, (settlement) => {
      const reply = replyIn(settlement);
      if (reply?.type === 'sessionRenew' && reply.ttlsMs[0] === 0) return this.lost(session);
      if (this.#state.kind !== 'open' || this.#state.sequences.session !== session) return;
      const isRenewed = reply?.type === 'sessionRenew';
      this.#renewAt = now + (isRenewed ? this.#renewMs : Math.min(RENEW_AGAIN_MS, this.#renewMs));
    });
  }

  #open(now: Millis): void {
    const { refusal } = this;
    const operation = encodeOperation({
      type: 'sessionOpen',
      ttlMs: this.#ttlMs,
      secret: this.#drawSecret(),
    });
    const request = this.#requests.ask(
      { kind: 'repeat', operation },
      SESSION_REQUEST_MS,
      now,
      (settlement) => {
        const reply = replyIn(settlement);
        const refused = refusalIn(settlement);
        this.#state = { kind: 'none' };
        if (reply?.type === 'sessionOpen') {
          this.#state = { kind: 'open', sequences: new Sequences(reply.session) };
          this.#renewAt = now + this.#renewMs;
        } else if (refused !== null) {
          this.#state = { kind: 'refused', refusal: refused, againAt: now + SESSION_AGAIN_MS };
        } else if (settlement.ok) {
          this.#requests.refused(new QuorateError('FRAME_INVALID', 'the answer is not that to sessionOpen'));
        } else if (!this.#retry || !settlement.error.retryable) {
          this.#requests.refused(settlement.error);
        }
      },
    );
    this.#state = { kind: 'opening', request, refusal };
  }
}

/**
 * Returns why the cluster refused a session, or null. A client that may write no key gets no session. Its writes are
 * sent all the same, so that each error and the audit trail name the key.
 */
function refusalIn(settlement: Settlement): QuorateError | null {
  if (!settlement.ok) return settlement.error.code === 'PERMISSION_DENIED' ? settlement.error : null;
  const reply = replyIn(settlement);
  return reply?.type === 'failure' ? fromFailure(reply.failure) : null;
}

function replyIn(settlement: Settlement): Reply | null {
  return settlement.ok && settlement.answer.type === 'written' ? settlement.answer.reply : null;
}

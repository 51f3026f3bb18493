/**
 * Opens the client's session when the first write needs it, renews it, and opens another one when it is lost.
 *
 *   none ──► opening ──► open ──► none, when a node reports that there is no such session
 *              │  ▲
 *              │  └─ refused ◄─┐  after a while, with the next write
 *              ├───────────────┘  this caller has too many sessions: writes go without one
 *              └► none, when opening failed: the next write tries again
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
  /** Returns the most informative failure of the open request `id` so far; null if it has had none. */
  bestError(id: number): QuorateError | null;
  /** Fails the writes that wait for a session, because none could be opened. */
  refused(error: QuorateError): void;
}

export interface SessionOptions {
  readonly retry: boolean;
  /** @default SESSION_TTL_MS */
  readonly sessionTtlMs?: Millis;
}

type State =
  | { readonly kind: 'none' }
  /** `refusal` is set if the previous attempt was refused. Writes then go without a session instead of waiting. */
  | { readonly kind: 'opening'; readonly request: number; readonly refusal: QuorateError | null }
  | { readonly kind: 'open'; readonly sequences: Sequences }
  | { readonly kind: 'refused'; readonly refusal: QuorateError; readonly againAt: Millis };

/** The public status of the session. */
export interface SessionStatus {
  /**
   * `none`: there was no write yet, or the last session has ended; the next write opens one. `refused`: writes are sent
   * without a session, so a write whose connection breaks is not retried, and `resolve` cannot tell its outcome.
   */
  readonly state: 'none' | 'opening' | 'open' | 'refused';
  /** Why the session was refused; null otherwise. */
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

  /** The error with which the cluster refused a session, while writes are sent without one; otherwise null. */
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
   * Returns the operation that closes the session when the client closes. Returns null if there is no session, or if a
   * write has an unknown outcome: the session is then left to expire, so that another client can still resolve the
   * write.
   */
  farewell(): Uint8Array | null {
    if (this.#state.kind !== 'open' || this.#state.sequences.hasUnknown) return null;
    return encodeOperation({ type: 'sessionClose', id: this.#state.sequences.session });
  }

  /** Forgets a session that a node has reported as gone. The next write opens a new session. */
  lost(session: bigint): void {
    if (this.#state.kind !== 'open' || this.#state.sequences.session !== session) return;
    this.#state = { kind: 'none' };
    this.#renewAt = Infinity;
  }

  /** Records that `resolve` has found the outcome of this write, so its reply can be acknowledged. */
  resolved(session: bigint, sequence: number): void {
    if (this.#state.kind === 'open' && this.#state.sequences.session === session) {
      this.#state.sequences.settled(sequence);
    }
  }

  /** Opens a session if it is needed, and renews it. */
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
        this.#state = { kind: 'none' };
        if (reply?.type === 'sessionOpen') {
          this.#state = { kind: 'open', sequences: new Sequences(reply.session) };
          this.#renewAt = now + this.#renewMs;
        } else if (reply?.type === 'failure') {
          this.#state = {
            kind: 'refused',
            refusal: fromFailure(reply.failure),
            againAt: now + SESSION_AGAIN_MS,
          };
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

function replyIn(settlement: Settlement): Reply | null {
  return settlement.ok && settlement.answer.type === 'written' ? settlement.answer.reply : null;
}

/**
 * The open requests to bootstrap a cluster (`quorate init`). Each request repeats its attempt (bootstrap.ts)
 * until this node has a cluster, a node objects for good, or the time is over. A request is never stored, so
 * it ends with the process.
 */
import type { Cancel, Clock, Millis } from '../../../base/clock.ts';
import type { IdentityRecord } from '../../../storage/index.ts';
import { INIT_MIN_UPTIME_MS } from '../../../wire/defaults.ts';
import { errorWithHint, invalidArgumentError, QuorateError } from '../../../wire/errors.ts';
import type { BootstrapRunner, InitFailureReason } from './bootstrap-runner.ts';

/** Options of `node.init`. */
export interface InitOptions {
  /**
   * How long to wait for nodes that are not connected yet, in milliseconds; a non-negative integer.
   *
   * @defaultValue `30000`
   */
  readonly timeoutMs?: number | undefined;
  /**
   * How long every node must have been running, in milliseconds. The delay lets an existing cluster contact
   * an empty node, which then rejects the bootstrap. Lower it only for nodes that are certainly new, as in a
   * test.
   *
   * @defaultValue `3000`
   */
  readonly minUptimeMs?: number | undefined;
  /**
   * The initial access rules, as the text of a file for `quorate access apply`. If the cluster already exists
   * and was not bootstrapped with these rules, the call rejects with `INIT_REJECTED`.
   */
  readonly access?: string | undefined;
  /** Cancels the call, which then rejects with `ABORTED`. */
  readonly signal?: AbortSignal | undefined;
}

/** The result of `node.init`. */
export interface InitResult {
  /** The ID of the cluster. */
  readonly clusterId: string;
  /** Whether this call bootstrapped the cluster. If the cluster already existed, nothing was changed. */
  readonly isNew: boolean;
}

/**
 * What the requests need of the node. `identity` and `bootstrapping` are null while it opens its data
 * directory.
 */
export interface InitRequestsDeps {
  identity(): IdentityRecord | null;
  bootstrapping(): Pick<BootstrapRunner, 'attemptInit' | 'abandonInit' | 'hasSentAgreement'> | null;
  /**
   * Returns the text of a rules file as `Genesis.firstRules`. Throws if a cluster cannot begin with these
   * rules.
   */
  encodeInitialRules(text: string): string;
}

const TIMEOUT_MS: Millis = 30_000;
const ATTEMPT_INTERVAL_MS: Millis = 50;
/**
 * How long a request still waits after a node has reported an existing cluster. That cluster may be the one
 * that an interrupted or concurrent `init` has bootstrapped, whose genesis record is on its way to this node.
 */
const GENESIS_GRACE_MS: Millis = 1_000;

const REJECTED_HINT =
  'an empty node rejoins its cluster automatically; run quorate status to see its progress. ' +
  "To abandon that cluster instead, stop all its nodes, start the new cluster's nodes with empty data directories, and rerun init";
const NOT_BOOTSTRAPPED_HINT = 'start every node in --peers with the same list, and rerun init';

interface PendingInit {
  readonly result: PromiseWithResolvers<InitResult>;
  readonly minUptimeMs: Millis;
  readonly firstRules: string | null;
  readonly deadline: Millis;
  /** When a node first reported an existing cluster; null if none has. */
  rejectedAt: Millis | null;
  /** True once the request has found the node without a cluster. */
  wasEmpty: boolean;
}

export class InitRequests {
  readonly #clock: Clock;
  readonly #owner: InitRequestsDeps;
  readonly #open = new Set<PendingInit>();
  #cancelAttempt: Cancel = () => {};
  #isClosed = false;

  constructor(clock: Clock, owner: InitRequestsDeps) {
    this.#clock = clock;
    this.#owner = owner;
  }

  async init({
    timeoutMs = TIMEOUT_MS,
    minUptimeMs = INIT_MIN_UPTIME_MS,
    access,
    signal,
  }: InitOptions): Promise<InitResult> {
    if (![timeoutMs, minUptimeMs].every((ms) => Number.isSafeInteger(ms) && ms >= 0)) {
      throw invalidArgumentError('timeoutMs and minUptimeMs must be non-negative integers');
    }
    if (this.#isClosed) throw shuttingDownError();
    if (signal?.aborted === true) throw abortedError(signal.reason);
    const firstRules = access === undefined ? null : this.#owner.encodeInitialRules(access);
    const result = Promise.withResolvers<InitResult>();
    const deadline = this.#clock.now() + timeoutMs;
    const request: PendingInit = {
      result,
      minUptimeMs,
      firstRules,
      deadline,
      rejectedAt: null,
      wasEmpty: false,
    };
    const abort = (): void => this.#settleRequest(request, abortedError(signal?.reason));
    signal?.addEventListener('abort', abort);
    this.#open.add(request);
    this.#attemptAllRequests();
    try {
      return await result.promise;
    } finally {
      signal?.removeEventListener('abort', abort);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const request of this.#open) this.#settleRequest(request, shuttingDownError());
  }

  #attemptAllRequests(): void {
    this.#cancelAttempt();
    this.#cancelAttempt = this.#clock.schedule(ATTEMPT_INTERVAL_MS, () => this.#attemptAllRequests());
    for (const request of this.#open) {
      const outcome = this.#tryOnce(request);
      if (outcome !== null) this.#settleRequest(request, outcome);
    }
  }

  /** Makes one attempt. Returns the result of the request, or null if it goes on. */
  #tryOnce(request: PendingInit): InitResult | QuorateError | null {
    const identity = this.#owner.identity();
    if (identity !== null && identity.genesis !== null) {
      const { clusterId, voters, firstRules } = identity.genesis;
      if (request.firstRules !== null && request.firstRules !== firstRules) return otherRulesError(clusterId);
      // A node that has joined an older cluster meanwhile is not listed in the genesis record.
      const isInitialMember = voters.some(({ incarnation }) => incarnation === identity.incarnation);
      return { clusterId, isNew: request.wasEmpty && isInitialMember };
    }
    request.wasEmpty ||= identity !== null;
    const obstacle =
      this.#owner.bootstrapping()?.attemptInit(request.minUptimeMs, request.firstRules) ?? null;
    const now = this.#clock.now();
    // After the agreement, an objection proves nothing: the genesis record may already be on another node's
    // disk.
    if (obstacle === null || this.#owner.bootstrapping()?.hasSentAgreement === true) {
      return now >= request.deadline ? timeoutError(obstacle) : null;
    }
    if (obstacle.isFinal) request.rejectedAt ??= now;
    const isRejected = obstacle.isFinal && now - (request.rejectedAt ?? now) >= GENESIS_GRACE_MS;
    return isRejected || now >= request.deadline ? initError(obstacle) : null;
  }

  #settleRequest(request: PendingInit, outcome: InitResult | QuorateError): void {
    this.#open.delete(request);
    if (QuorateError.is(outcome)) request.result.reject(outcome);
    else request.result.resolve(outcome);
    if (this.#open.size > 0) return;
    this.#cancelAttempt();
    this.#owner.bootstrapping()?.abandonInit();
  }
}

function timeoutError(obstacle: InitFailureReason | null): QuorateError {
  const reason = obstacle === null ? '' : `: ${obstacle.message}`;
  const hint = obstacle?.isFinal === true ? REJECTED_HINT : 'rerun init to resume the bootstrap';
  return errorWithHint('TIMEOUT', `init timed out${reason}`, hint);
}

function initError(obstacle: InitFailureReason): QuorateError {
  const [code, hint] = obstacle.isFinal
    ? (['INIT_REJECTED', REJECTED_HINT] as const)
    : (['NOT_BOOTSTRAPPED', NOT_BOOTSTRAPPED_HINT] as const);
  return errorWithHint(code, `cannot bootstrap a cluster: ${obstacle.message}`, hint);
}

function otherRulesError(clusterId: string): QuorateError {
  const message = `nothing was changed: cluster ${clusterId} already exists and was not bootstrapped with these rules`;
  const hint = 'run quorate access apply FILE to review and apply the differences';
  return errorWithHint('INIT_REJECTED', message, hint);
}

function shuttingDownError(): QuorateError {
  return new QuorateError('SHUTTING_DOWN', 'the node is stopping', { outcome: 'unknown' });
}

function abortedError(cause: unknown): QuorateError {
  return new QuorateError('ABORTED', 'init was canceled', { cause });
}

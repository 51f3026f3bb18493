/**
 * The claims of a worker under one lease, and the one write (`queueTake`) that completes some of them and
 * takes new ones.
 */
import { encoder, lenientDecoder } from '../../wire/bytes/text-coders.ts';
import { QuorateError } from '../../wire/errors.ts';
import {
  type JobCompletion,
  MAX_JOBS_PER_TAKE,
  maxAttemptsOf,
  parseJobState,
  type WorkerState,
  workerIdOf,
} from '../../wire/keys/queue-keys.ts';
import type { KvRecord } from '../../wire/messages/client-protocol.ts';
import { encodeOperation } from '../../wire/operations/operation-codec.ts';
import { storedJobIdFromKey } from '../arguments/job-ids.ts';
import { keyOrRangeToWire } from '../arguments/ranges.ts';
import { addErrorContext } from '../coordination/named-errors.ts';
import { RENEWALS_PER_TTL, WATCH_PROGRESS_INTERVAL_MS } from '../engine/rules/timeouts-and-limits.ts';
import type { ResponseMessage } from '../engine/state/request.ts';
import type { Lease } from '../leases/lease.ts';
import { Leases } from '../leases/leases.ts';
import type { EngineDriver, WatchStream } from '../requests/driver.ts';
import { unwrapWriteResponse } from '../requests/responses.ts';
import { JobClaim } from './claim.ts';
import type { QueueStore } from './store.ts';

/** How long a worker waits before it asks again, after an error or a blocked take. */
export const CLAIM_RETRY_DELAY_MS = 1_000;
/** What an end takes in a request, at most, besides its failure. */
const END_BYTES = 40;

export interface QueueClaimsDeps {
  readonly settings: Omit<WorkerState, 'clusterMs'>;
  /** Sends a request once. */
  readonly send: (lease: bigint, operation: Uint8Array) => Promise<ResponseMessage>;
  /** Calls `send` until it has a response. */
  readonly repeat: (send: () => Promise<ResponseMessage>) => Promise<ResponseMessage>;
  /** Called when an attempt has finished, the worker is woken, or the lease is lost. */
  readonly onChange: () => void;
}

/** What a worker asks for in one request. */
export interface JobDemand {
  readonly maxJobs: number;
  readonly mayRunAlone: boolean;
  readonly prefersRegular: boolean;
}

/** Sends a worker's request once. */
export function sendTake(
  store: QueueStore<unknown>,
  owner: QueueClaimsDeps,
  take: JobDemand & {
    readonly lease: bigint;
    readonly number: number;
    readonly ends: readonly JobCompletion[];
  },
): Promise<ResponseMessage> {
  const state = { ...owner.settings, wallMs: Math.floor(store.context.root.driver.instant()[1]) };
  const worker = encoder.encode(JSON.stringify(state));
  return owner.send(
    take.lease,
    encodeOperation({ type: 'queueTake', key: store.prefixBytes, worker, ...take }),
  );
}

export class QueueClaims<Out> {
  readonly lease: Lease;
  readonly held = new Set<JobClaim<Out>>();
  /** The job outcomes that have not been sent. */
  readonly ends: { readonly claim: JobClaim<Out>; readonly end: JobCompletion }[] = [];
  /** The last response, and the time before which another request would bring no job. */
  last = { revision: 0, isIdle: false, isBlocked: false, wanted: 0, restUntil: 0 };
  readonly #store: QueueStore<Out>;
  readonly #driver: EngineDriver;
  readonly #owner: QueueClaimsDeps;
  /** The number of the last request. The first is sent with the grant of the lease. */
  #number = 1;
  #wokenAtRevision = 0;
  #forcedRenewalAt = -Infinity;
  #wakeUps: WatchStream | undefined;
  #stopMonitoring: (() => void) | undefined;

  constructor(store: QueueStore<Out>, lease: Lease, owner: QueueClaimsDeps) {
    this.lease = lease;
    this.#store = store;
    this.#driver = store.context.root.driver;
    this.#owner = owner;
    lease.explainLoss = (reason) => addErrorContext(store.prefix, reason);
    this.#driver.onAbort(lease.lost, () => {
      for (const claim of this.held) claim.lose(lease.lost.reason);
      owner.onChange();
    });
  }

  get restUntil(): number {
    return this.#wokenAtRevision > this.last.revision ? 0 : this.last.restUntil;
  }

  get isRenewalDue(): boolean {
    return this.lease.remainingMs < this.lease.ttlMs * (1 - 1 / RENEWALS_PER_TTL);
  }

  /**
   * Sends the queued job outcomes, and returns up to `demand.maxJobs` new claims. Only one call may run at a
   * time.
   */
  async exchange(demand: JobDemand): Promise<JobClaim<Out>[]> {
    let room = (this.#driver.limits?.maxRequestBytes ?? 0) / 2;
    const count = this.ends.findIndex(
      ({ end }, at) => at === MAX_JOBS_PER_TAKE || (room -= END_BYTES + end.failure.length) < 0,
    );
    const sent = this.ends.splice(0, count < 0 ? Infinity : Math.max(1, count));
    this.#number += 1;
    const take = { ...demand, lease: this.lease.id, number: this.#number, ends: sent.map(({ end }) => end) };
    return await this.receive(() => sendTake(this.#store, this.#owner, take), demand.maxJobs, sent);
  }

  /** Repeats the request that asks for `wanted` jobs and has the outcomes `sent`. Returns the new claims. */
  async receive(
    send: () => Promise<ResponseMessage>,
    wanted: number,
    sent: readonly { readonly claim: JobClaim<Out> }[] = [],
  ): Promise<JobClaim<Out>[]> {
    const response = unwrapWriteResponse('queueTake', await this.#owner.repeat(send));
    const { revision, token, items, states, rejected, isIdle } = response;
    const isBlocked = response.isBlocked && wanted > 0;
    for (const [at, { claim }] of sent.entries()) {
      this.held.delete(claim);
      claim.settle(rejected.includes(at) ? new QuorateError('FENCED', 'the job claim was deleted') : null);
    }
    const restUntil = isIdle ? Infinity : isBlocked ? this.#driver.now() + CLAIM_RETRY_DELAY_MS : 0;
    this.last = { revision, isIdle, isBlocked, wanted, restUntil };
    if (isIdle) this.#wakeUps ??= this.#watchWakeUps(revision + 1);
    const key = this.#store.key('worker', workerIdOf(this.lease.id));
    this.#stopMonitoring ??= this.#store.context.monitor.monitor({ key, revision: token }, this.lease);
    return items.map((item, at) =>
      this.#hold(item, lenientDecoder.decode(states[at] ?? Uint8Array.of()), token),
    );
  }

  /** Revokes the lease. If claims are left, it must have been lost. */
  async close(): Promise<void> {
    this.#wakeUps?.close();
    this.#stopMonitoring?.();
    for (const claim of this.held) claim.settle(this.lease.lost.reason);
    await this.lease.end();
  }

  #hold(item: KvRecord, json: string, token: number): JobClaim<Out> {
    const entry = this.#store.payloads.entry(item);
    const state = parseJobState(json);
    const waitQueue = this.#store.key('running', storedJobIdFromKey(entry.key));
    const job = { entry, state, maxAttempts: maxAttemptsOf(state, this.#owner.settings), waitQueue, token };
    const claim: JobClaim<Out> = new JobClaim(job, this.lease, (end) => {
      this.ends.push({ claim, end });
      this.#forceLateRenewal();
      this.#owner.onChange();
    });
    this.held.add(claim);
    return claim;
  }

  /**
   * Handlers that compute after an `await` can resume one after the other in a single turn, in which the
   * lease's timer cannot run. A renewal between two of them keeps the lease in the cluster, so that their
   * outcomes still count.
   */
  #forceLateRenewal(): void {
    const { id, ttlMs, remainingMs } = this.lease;
    if (remainingMs > ttlMs / 2 || this.#driver.now() < this.#forcedRenewalAt + ttlMs / RENEWALS_PER_TTL) {
      return;
    }
    this.#forcedRenewalAt = this.#driver.now();
    void Promise.allSettled([new Leases(this.#store.context.root.base.untraced()).renew(id)]);
    this.#driver.flush();
  }

  #watchWakeUps(from: number): WatchStream {
    const range = keyOrRangeToWire(this.#store.key('idle', workerIdOf(this.lease.id)), undefined);
    const terms = {
      range,
      from,
      filter: 'deletes',
      previous: false,
      progressMs: WATCH_PROGRESS_INTERVAL_MS,
    } as const;
    return this.#driver.watch({ ...terms, prefersLeader: true }, Infinity, (news) => {
      if (news.type === 'changes') {
        this.#wokenAtRevision = news.revision;
        this.#wakeUps?.consumed(news.bytes);
      } else if (news.type === 'ended') {
        // The next request finds the jobs that the watch has missed, or fails for the same reason.
        this.#wakeUps = undefined;
        this.last.restUntil = Math.min(this.last.restUntil, this.#driver.now() + CLAIM_RETRY_DELAY_MS);
      }
      this.#owner.onChange();
    });
  }
}

import type { CommittedRequest, RequestOrder } from '../../../src/kv/contract/request.ts';
import { STATE_LIMITS } from '../../../src/kv/cost/limits.ts';
import {
  createStateMachine,
  type Operation,
  type OperationResponse,
  type Principal,
  type StateLimits,
} from '../../../src/kv/index.ts';
import { request, Store } from './store.ts';

interface Place {
  readonly order?: RequestOrder;
  readonly acknowledgedThrough?: number;
  readonly atMs?: number;
}

export const TERM = 4;
export const TTL_MS = 1_000;
export const PRINCIPAL: Principal = 'user:ci';
export const open = { type: 'sessionOpen', ttlMs: TTL_MS } as const satisfies Operation;

/** A store with one session at cluster time 0. */
export class Sessions {
  readonly store: Store;
  readonly id: bigint;

  constructor(limits: StateLimits = STATE_LIMITS) {
    this.store = new Store(createStateMachine(limits));
    this.id = this.open(0);
  }

  open(atMs: number, principal: Principal = PRINCIPAL): bigint {
    const response = this.#apply([{ ...request(open), principal }], atMs, TERM);
    if (response.type !== 'sessionOpen') throw new Error('no session');
    return response.session;
  }

  withoutSession(operation: Operation, atMs = 0, term = TERM): OperationResponse {
    return this.#apply([request(operation)], atMs, term);
  }

  /** Applies an operation as this principal, within a session if `place` names one. */
  as(
    principal: Principal,
    operation: Operation,
    place: Partial<
      Pick<CommittedRequest, 'session' | 'sequence' | 'acknowledgedThrough' | 'credential'>
    > = {},
  ): OperationResponse {
    return this.#apply([{ ...request(operation), ...place, principal }], 0, TERM);
  }

  write(sequence: number, operation: Operation, place: Place = {}, session = this.id): OperationResponse {
    const { acknowledgedThrough = 0, atMs = 0, order } = place;
    return this.#apply(
      [{ ...request(operation), session, sequence, acknowledgedThrough, order }],
      atMs,
      TERM,
    );
  }

  resolve(sequence: number, session = this.id): OperationResponse {
    return this.withoutSession({ type: 'resolve', session, sequence });
  }

  #apply(requests: Parameters<Store['machine']['apply']>[2], atMs: number, term: number): OperationResponse {
    const { machine } = this.store;
    const [response] = machine.apply(machine.appliedIndex + 1, atMs, requests, term);
    if (response === undefined) throw new Error('a request without a response');
    return response;
  }
}

export function codeOf(response: OperationResponse): string {
  return response.type === 'failure' ? response.failure.code : response.type;
}

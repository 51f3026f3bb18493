/** A state machine with its log, which can be replayed on other machines. */

import * as fc from 'fast-check';

import type { CommittedBatch, CommittedRequest } from '../../../src/kv/contract/request.ts';
import { STATE_LIMITS } from '../../../src/kv/cost/limits.ts';
import {
  createStateMachine,
  type Operation,
  type OperationResponse,
  type StateLimits,
} from '../../../src/kv/index.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { anyOperationWithExpiry, LEASES } from './arbitraries.ts';
import { anyInterval, type Interval, Stamper, UNEVENTFUL } from './real-time.ts';
import { anyEntry, requestOf } from './session-steps.ts';

/** Small limits, so that some sessions and some of their requests are rejected. */
export const LIMITS: StateLimits = {
  ...STATE_LIMITS,
  maxSessions: 3,
  maxUnacknowledged: 4,
  maxSessionBytes: 1_100,
  maxAllBytes: 6_000,
};

const TERM = 1;
const NOTHING: CommittedBatch = { rules: '0.3', clusterTimeMs: 0, requests: [] };

export type Turn =
  | ({ readonly type: 'entry' } & (typeof anyEntry extends fc.Arbitrary<infer Entry> ? Entry : never))
  /** Compacts up to this number of revisions below the present. */
  | { readonly type: 'compact'; readonly back: number }
  | { readonly type: 'cleanUp'; readonly maxEvents: number }
  /** Requests without a session. */
  | { readonly type: 'operations'; readonly operations: readonly Operation[]; readonly interval?: Interval };

const anyTurn: fc.Arbitrary<Turn> = fc.oneof(
  { weight: 4, arbitrary: anyEntry.map((entry) => ({ type: 'entry', ...entry }) as const) },
  {
    weight: 6,
    arbitrary: fc.record({
      type: fc.constant('operations'),
      interval: anyInterval,
      operations: fc.array(anyOperationWithExpiry, { minLength: 1, maxLength: 12 }),
    }),
  },
  { weight: 2, arbitrary: fc.record({ type: fc.constant('compact'), back: fc.nat({ max: 12 }) }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constant('cleanUp'), maxEvents: fc.nat({ max: 20 }) }) },
);
export const anyTurns = fc.array(anyTurn, { maxLength: 25 });

interface Logged {
  readonly batch: CommittedBatch;
  /** The responses to the requests, and the digest after the entry. */
  readonly responses: readonly OperationResponse[];
  readonly digest: string;
}

function request(operation: Operation): CommittedRequest {
  return { session: 0n, sequence: 0, acknowledgedThrough: 0, principal: 'node', operation };
}

export class RecordedLog {
  readonly machine = createStateMachine(LIMITS);
  readonly #entries: Logged[] = [];
  readonly #opened: bigint[] = [];
  readonly #stamper = new Stamper();
  #clusterTimeMs = 0;

  /** Creates the leases first. Otherwise most puts with a lease would be rejected. */
  constructor() {
    this.#append(LEASES.map((id) => request({ type: 'leaseGrant', id, ttlMs: 50 })));
  }

  play(turn: Turn): void {
    if (turn.type === 'cleanUp') {
      this.machine.cleanUp(turn.maxEvents);
      return;
    }
    if (turn.type === 'compact') {
      const revision = Math.max(1, this.machine.revision - turn.back);
      this.#append([request({ type: 'compact', revision })]);
      return;
    }
    if (turn.type === 'operations') {
      this.#append(turn.operations.map(request), turn.interval);
      return;
    }
    this.#clusterTimeMs += turn.passedMs;
    this.#append(turn.steps.map((step) => requestOf(step, this.#opened)));
  }

  #append(requests: readonly CommittedRequest[], interval = UNEVENTFUL): void {
    const batch = { ...this.#stamper.stamp(this.#clusterTimeMs, interval), requests };
    const responses = this.machine.applyBatch({ index: this.#entries.length + 1, term: TERM }, batch);
    for (const response of responses) {
      if (response.type === 'sessionOpen') this.#opened.push(response.session);
    }
    this.#entries.push({ batch, responses, digest: this.machine.digest() });
  }

  /**
   * Applies all entries that the machine lacks, up to and including `through`. Returns the responses and
   * digests.
   */
  replay(machine: StateMachine, through = this.#entries.length): EntryResult[] {
    return this.#entries.slice(machine.appliedIndex, through).map(({ batch }) => {
      const responses = machine.applyBatch({ index: machine.appliedIndex + 1, term: TERM }, batch);
      return { responses, digest: machine.digest() };
    });
  }

  /** Begins the next entry without any queries in between. The responses are added while it continues. */
  beginNext(machine: StateMachine): readonly OperationResponse[] {
    const batch = this.#entries[machine.appliedIndex]?.batch ?? NOTHING;
    return machine.begin({ index: machine.appliedIndex + 1, term: TERM }, batch);
  }

  /** Returns the responses and digests of the recorded machine after `index`. */
  resultsAfter(index: number): EntryResult[] {
    return this.#entries.slice(index).map(({ responses, digest }) => ({ responses, digest }));
  }
}

type EntryResult = Pick<Logged, 'responses' | 'digest'>;

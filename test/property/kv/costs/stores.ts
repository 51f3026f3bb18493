/** Stores in which one thing is very large. All keys begin with `k/`, and are attached to one lease. */
import { STATE_LIMITS } from '../../../../src/kv/cost/limits.ts';
import {
  type CommittedRequest,
  createStateMachine,
  type Operation,
  type OperationResponse,
  type StateMachine,
} from '../../../../src/kv/index.ts';
import { DEFAULT_LIMITS } from '../../../../src/wire/node-defaults.ts';
import { applyRules } from '../../../support/access-rules.ts';
import { between, bytes, compact, remove, request } from '../../../unit/kv/store.ts';

/**
 * An eighth of the sessions and of their bytes, so that few requests fill them. Each has the usual reserve.
 */
export const LIMITS = {
  ...STATE_LIMITS,
  // Enough to fill a response. With the real limit, each rejected transaction would take seconds.
  maxTxnReadBytes: 12 << 20,
  maxSessions: STATE_LIMITS.maxSessions / 8,
  maxAllBytes: STATE_LIMITS.maxAllBytes / 8,
};
export const USER = 'user:app';
/** The id of the lease, and of the import. */
export const ID = 7n;
export const RANGE = between('k/', 'k0');
export const QUEUE = bytes('~queue/q#');
/** At this revision only the first and the last key of the range exist. */
export const EARLY_REVISION = 3;
/** It leaves room for the rest of a request. */
export const LARGEST_VALUE = new Uint8Array(DEFAULT_LIMITS.maxValueBytes - 64 * 1_024).fill(1);
const LONGEST_KEY_BYTES = Math.min(DEFAULT_LIMITS.maxKeyBytes, LARGEST_VALUE.length);

export interface LargeStore {
  /** The keys between the first and the last. Those with a high number may not exist. */
  readonly keyAt: (number: number) => Uint8Array;
  readonly operations: () => readonly Operation[];
}

export const times = <T>(length: number, make: (number: number) => T): T[] =>
  Array.from({ length }, (_, number) => make(number));
const shortKey = (number: number): Uint8Array => bytes(`k/m${String(number).padStart(6, '0')}`);
/** These keys differ only at their end, which makes comparing them slow. */
const longKey = (number: number): Uint8Array =>
  bytes(`k/m${String(number).padStart(LONGEST_KEY_BYTES - 3, '0')}`);

function put(key: Uint8Array, value = bytes('1')): Operation {
  return { type: 'put', key, value, conditions: [], returnPrevious: false, lease: ID };
}

export const STORES: Readonly<Record<string, LargeStore>> = {
  'the largest value': { keyAt: shortKey, operations: () => [put(shortKey(0), LARGEST_VALUE)] },
  'the longest key': { keyAt: longKey, operations: () => [put(longKey(0))] },
  'many of the longest keys, half of them deleted': {
    keyAt: longKey,
    operations: () =>
      times(200, longKey).flatMap((start, at) => [
        put(start),
        ...(at % 2 === 1 ? [remove({ start, end: null })] : []),
      ]),
  },
  'a range that fills a response': {
    keyAt: shortKey,
    operations: () => times(31_000, (at) => put(shortKey(at))),
  },
  'many deleted keys that are compacted, but not freed': {
    keyAt: shortKey,
    operations: () => [
      ...times(5_000, (at) => put(shortKey(at))),
      remove(between('k/m', 'k/n')),
      compact(EARLY_REVISION + 5_001),
    ],
  },
  'a long history': {
    keyAt: shortKey,
    operations: () => times(20_000, () => put(shortKey(0))),
  },
  'many rules and fences': {
    keyAt: shortKey,
    operations: () => [
      put(shortKey(0)),
      applyRules(['user app readwrite k/*', ...times(3_000, (at) => `user u${at} read u${at}/*`)].join('\n')),
      ...times(
        500,
        (at): Operation => ({
          type: 'fenceSet',
          prefix: bytes('f'.repeat(4_096 - at)),
          waitQueue: bytes('q'),
        }),
      ),
    ],
  },
  'a running import': { keyAt: shortKey, operations: () => [{ type: 'importBegin', id: ID }] },
};

export function build(operations: readonly Operation[]): StateMachine {
  const machine = createStateMachine(LIMITS);
  if (operations[0]?.type !== 'importBegin') {
    apply(machine, { ...request({ type: 'leaseGrant', id: ID, ttlMs: 100 }), principal: USER });
    for (const key of ['k/a', 'k/z']) apply(machine, request(put(bytes(key))));
  }
  const failed = machine
    .apply(machine.appliedIndex + 1, 0, operations.map(request))
    .find(({ type }) => type === 'failure');
  if (failed !== undefined) throw new Error(`the store cannot be built: ${JSON.stringify(failed)}`);
  return machine;
}

export function apply(machine: StateMachine, committed: CommittedRequest): OperationResponse | undefined {
  return machine.apply(machine.appliedIndex + 1, 0, [committed])[0];
}

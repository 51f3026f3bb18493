/**
 * Generates legal histories. A random program runs its operations one after the other on the real state
 * machine. Each operation then gets a random interval around its position that overlaps its neighbors'
 * intervals. So the history is legal whatever the clients do with it.
 *
 * With leases, two are granted before the program begins, and they end when the program says so. The history
 * contains neither.
 */
import * as fc from 'fast-check';

import type {
  Condition,
  Operation,
  OperationResponse,
  PutOperation,
  Query,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type { CommittedRequest } from '../../../src/kv/contract/request.ts';
import type { StateMachine } from '../../../src/kv/index.ts';
import { createStateMachine } from '../../../src/kv/index.ts';
import type { ClientOperation, CommittedEntry, Interval } from '../linearizability/index.ts';

export interface Execution {
  readonly history: readonly ClientOperation[];
  readonly log: readonly CommittedEntry[];
}

export const LEASES: readonly bigint[] = [7n, 8n];

/** One operation of a program and its result. */
type Step =
  | {
      readonly type: 'write';
      readonly operation: Operation;
      readonly delivery: WriteDelivery;
      readonly interval: Stretch;
    }
  | { readonly type: 'read'; readonly query: Query; readonly interval: Stretch }
  /** A read from a replica that first applies this number of further entries. */
  | { readonly type: 'local'; readonly query: Query; readonly catchUp: number; readonly interval: Stretch }
  | { readonly type: 'leasesEnd'; readonly ids: readonly bigint[] };

/** `unheard` is applied and `lost` is not. The client gets no response for either. */
type WriteDelivery = 'ok' | 'unheard' | 'lost' | 'failed';

/** How many positions before its own the operation was called, and how many after it returned. */
interface Stretch {
  readonly before: number;
  readonly after: number;
}

/** Each log entry takes a millisecond, so a lease can end as soon as it exists. */
const LEASE_MS = 1;
const PAGE = { maxPageRecords: 2, maxPageBytes: 1_000 };
const MOMENT_MS = 10;
const TERM = 1;

const key = fc.constantFrom('a', 'b', 'c').map(bytes);
const condition: fc.Arbitrary<Condition> = fc.oneof(
  fc.constantFrom<Condition>({ type: 'absent' }, { type: 'present' }),
  fc.nat({ max: 6 }).map((modRevision) => ({ type: 'revision', modRevision }) as const),
  fc.nat({ max: 3 }).map((version) => ({ type: 'version', version }) as const),
);
const conditions = fc.oneof(
  { weight: 2, arbitrary: fc.constant([]) },
  { weight: 1, arbitrary: fc.array(condition, { minLength: 1, maxLength: 2 }) },
);
const range = fc.constantFrom(['a', 'c'], ['b', ''], ['', ''], ['d', 'e']).map(([start, end]) => ({
  start: bytes(start ?? ''),
  end: bytes(end ?? ''),
}));
const scan = fc.record({
  type: fc.constant('scan'),
  range,
  limit: fc.nat({ max: 2 }),
  reverse: fc.boolean(),
  keysOnly: fc.boolean(),
  countOnly: fc.boolean(),
});
const get = fc.record({ type: fc.constant('get'), keys: fc.array(key, { minLength: 1, maxLength: 2 }) });
const historical = fc.record({
  type: fc.constant('historical'),
  revision: fc.integer({ min: 1, max: 12 }),
  read: fc.oneof(get, scan),
});
const put = fc.record({
  type: fc.constant('put'),
  key,
  value: fc.constantFrom('0', '1', '2', 'x').map(bytes),
  conditions,
  returnPrevious: fc.boolean(),
});
const leasedPut = fc
  .tuple(put, fc.constantFrom(...LEASES, ...LEASES, 'keep' as const), fc.nat({ max: 3 }))
  .map(([plain, lease, some]) => ({ ...plain, conditions: some === 0 ? plain.conditions : [], lease }));
const leasedTxn = fc
  .tuple(leasedPut, leasedPut)
  .map(([first, second]) => ({ type: 'txn' as const, when: [], do: [first, second], otherwise: [] }));
const deletion = fc.oneof(
  fc.record({
    type: fc.constant('delete'),
    target: key.map((start) => ({ start, end: null })),
    conditions,
    returnPrevious: fc.boolean(),
  }),
  fc.record({
    type: fc.constant('delete'),
    target: range,
    conditions: fc.constant([]),
    returnPrevious: fc.boolean(),
  }),
);
const increment = fc.record({ type: fc.constant('increment'), key, by: fc.bigInt({ min: -1n, max: 2n }) });
const compact = fc.record({ type: fc.constant('compact'), revision: fc.integer({ min: 1, max: 9 }) });

const singleKeyWrite = fc.oneof(put, increment);
const anyWrite = fc.oneof({ weight: 6, arbitrary: singleKeyWrite }, deletion, {
  weight: 1,
  arbitrary: compact,
});
const leasedWrite = fc.oneof(
  { weight: 5, arbitrary: leasedPut },
  { weight: 2, arbitrary: singleKeyWrite },
  leasedTxn,
  deletion,
);
const WAIT_QUEUE = bytes('b');
const sequentialPut = fc.constant<PutOperation>({
  type: 'put',
  key: WAIT_QUEUE,
  value: bytes('1'),
  conditions: [],
  returnPrevious: false,
  sequential: true,
});
const fence = fc.record({ waitQueue: fc.constant(WAIT_QUEUE), token: fc.integer({ min: 2, max: 6 }) });
const fencedStep = fc
  .tuple(fc.oneof(singleKeyWrite, deletion), fence)
  .map(([plain, each]) => ({ ...plain, fence: each }));
const fencedWrite: fc.Arbitrary<Operation> = fc.oneof(
  sequentialPut,
  { weight: 3, arbitrary: fencedStep },
  fc
    .tuple(fc.oneof(fencedStep, sequentialPut), fc.oneof(fencedStep, singleKeyWrite, scan))
    .map(([first, second]) => ({ type: 'txn' as const, when: [], do: [first, second], otherwise: [] })),
);
const fenceOperation: fc.Arbitrary<Operation> = fc.oneof(
  fc
    .constantFrom('a', 'c')
    .map((prefix) => ({ type: 'fenceSet', prefix: bytes(prefix), waitQueue: WAIT_QUEUE }) as const),
  fc.constantFrom('a', 'c').map((prefix) => ({ type: 'fenceRemove', prefix: bytes(prefix) }) as const),
);
const leaseId = fc.constantFrom(...LEASES);
const leaseWrite = fc.oneof(
  leaseId.map((id) => ({ type: 'leaseGrant', id, ttlMs: LEASE_MS }) as const),
  leaseId.map((id) => ({ type: 'leaseRenew', ids: [id] }) as const),
  leaseId.map((id) => ({ type: 'leaseRevoke', id }) as const),
);
const leasesEnd = fc
  .constantFrom(LEASES.slice(0, 1), LEASES.slice(1), LEASES)
  .map((ids): Step => ({ type: 'leasesEnd', ids }));
const singleGet = key.map((only) => ({ type: 'get', keys: [only] }) as const);
const anyQuery = fc.oneof({ weight: 3, arbitrary: get }, { weight: 2, arbitrary: scan }, historical);

const interval = fc.record({ before: fc.nat({ max: 4 }), after: fc.nat({ max: 4 }) });
const anyDelivery = fc.oneof(
  { weight: 6, arbitrary: fc.constant('ok' as const) },
  { weight: 2, arbitrary: fc.constantFrom('unheard', 'lost', 'failed') },
);

/** A client without a response to its sequential put does not know the key. */
const fenceDelivery = fc.constantFrom<WriteDelivery>('ok', 'ok', 'ok', 'ok', 'failed');

function steps(
  operation: fc.Arbitrary<Operation>,
  query: fc.Arbitrary<Query>,
  delivery: fc.Arbitrary<WriteDelivery> = anyDelivery,
): fc.Arbitrary<Step> {
  return fc.oneof(
    { weight: 4, arbitrary: fc.record({ type: fc.constant('write'), operation, delivery, interval }) },
    { weight: 4, arbitrary: fc.record({ type: fc.constant('read'), query, interval }) },
    {
      weight: 1,
      arbitrary: fc.record({ type: fc.constant('local'), query, catchUp: fc.nat({ max: 4 }), interval }),
    },
  );
}

/** Uses all operations. */
export function anyExecution(maxSteps: number): fc.Arbitrary<Execution> {
  return fc.array(steps(anyWrite, anyQuery), { maxLength: maxSteps }).map((program) => execute(program));
}

/** Uses one key per operation, so that there are many partitions. */
export function singleKeyExecution(maxSteps: number): fc.Arbitrary<Execution> {
  return fc
    .array(steps(singleKeyWrite, singleGet), { maxLength: maxSteps })
    .map((program) => execute(program));
}

/** Does the same without unknown results. */
export function knownOutcomeExecution(maxSteps: number): fc.Arbitrary<Execution> {
  return fc
    .array(steps(singleKeyWrite, singleGet, fc.constant('ok')), { maxLength: maxSteps })
    .map((program) => execute(program));
}

/** Uses keys with leases, and leases that end. */
export function leasedExecution(maxSteps: number): fc.Arbitrary<Execution> {
  // A lease that has ended does not come back.
  const step = fc.oneof({ weight: 9, arbitrary: steps(leasedWrite, fc.oneof(get, scan)) }, leasesEnd);
  return fc.array(step, { maxLength: maxSteps }).map((program) => execute(program, LEASES));
}

/** Uses sequential keys of the wait queue `b`, writes with their tokens, and prefixes that require them. */
export function fencedExecution(maxSteps: number): fc.Arbitrary<Execution> {
  const writes = fc.oneof({ weight: 4, arbitrary: fencedWrite }, singleKeyWrite, deletion, fenceOperation);
  return fc
    .array(steps(writes, fc.oneof(get, scan), fenceDelivery), { maxLength: maxSteps })
    .map((program) => execute(program));
}

/** Adds and removes fences, with some unknown results. */
export function unknownOutcomeFenceExecution(maxSteps: number): fc.Arbitrary<Execution> {
  const operation = fc.oneof({ weight: 6, arbitrary: fenceOperation }, fencedStep, singleKeyWrite);
  const delivery = fc.constantFrom<WriteDelivery>('ok', 'ok', 'unheard', 'lost');
  const step = fc.record({ type: fc.constant('write'), operation, delivery, interval });
  return fc.array(step, { maxLength: maxSteps }).map((program) => execute(program));
}

/** Also records what clients do with leases, because nothing else grants them. */
export function recordedLeaseExecution(maxSteps: number): fc.Arbitrary<Execution> {
  const writes = fc.oneof({ weight: 2, arbitrary: leasedWrite }, leaseWrite);
  const step = fc.oneof({ weight: 6, arbitrary: steps(writes, fc.oneof(get, scan)) }, leasesEnd);
  return fc.array(step, { maxLength: maxSteps }).map((program) => execute(program));
}

function execute(program: readonly Step[], leases: readonly bigint[] = []): Execution {
  const leader = createStateMachine();
  const replica = createStateMachine();
  const log: CommittedEntry[] = [];
  for (const id of leases) apply(leader, log, { type: 'leaseGrant', id, ttlMs: LEASE_MS });
  const clients = new Clients();
  const history = program.flatMap((step, at): ClientOperation[] => {
    if (step.type === 'leasesEnd') {
      apply(leader, log, { type: 'leaseExpire', ids: step.ids, term: TERM });
      return [];
    }
    const heard = step.type !== 'write' || step.delivery === 'ok' || step.delivery === 'failed';
    const own = clients.interval(at, step.interval, heard);
    if (step.type === 'write') return [write(leader, log, own, step.operation, step.delivery)];
    if (step.type === 'read') return [read(leader, own, step.query, 'linearizable')];
    for (const entry of log.slice(replica.appliedIndex, replica.appliedIndex + step.catchUp)) {
      replica.applyBatch(entry, entry);
    }
    return [read(replica, own, step.query, 'local')];
  });
  return { history, log };
}

function write(
  machine: StateMachine,
  log: CommittedEntry[],
  own: Interval,
  operation: Operation,
  delivery: WriteDelivery,
): ClientOperation {
  const applied = delivery === 'ok' || delivery === 'unheard';
  const response = applied ? apply(machine, log, operation) : null;
  const call = { ...own, type: 'write', operation } as const;
  if (delivery === 'failed') return { ...call, outcome: { type: 'failed' } };
  if (delivery !== 'ok' || response === null) return { ...call, outcome: { type: 'unknown' } };
  return { ...call, outcome: { type: 'ok', output: response } };
}

function apply(machine: StateMachine, log: CommittedEntry[], operation: Operation): OperationResponse | null {
  const request: CommittedRequest = {
    session: 0n,
    sequence: 0,
    acknowledgedThrough: 0,
    principal: 'node',
    operation,
  };
  const entry = {
    index: log.length + 1,
    term: TERM,
    rules: '0.4' as const,
    clusterTimeMs: log.length,
    requests: [request],
  };
  log.push(entry);
  return machine.applyBatch(entry, entry)[0] ?? null;
}

function read(
  machine: StateMachine,
  own: Interval,
  query: Query,
  level: 'linearizable' | 'local',
): ClientOperation {
  const output = { revision: machine.revision, level, result: machine.query(query, PAGE) };
  return { ...own, type: 'read', query, level, minRevision: 0, outcome: { type: 'ok', output } };
}

/** Assigns each operation to the first idle client. */
class Clients {
  readonly #freeAtMs: number[] = [];

  interval(at: number, { before, after }: Stretch, heard: boolean): Interval {
    const momentMs = (at + 1) * MOMENT_MS;
    const found = this.#freeAtMs.findIndex((freeAtMs) => freeAtMs < momentMs);
    const client = found === -1 ? this.#freeAtMs.length : found;
    const freeAtMs = this.#freeAtMs[client] ?? 0;
    const callMs = Math.max(freeAtMs, momentMs - before * MOMENT_MS);
    const returnMs = momentMs + after * MOMENT_MS;
    this.#freeAtMs[client] = heard ? returnMs : momentMs;
    return { client: `c${client}`, callId: at + 1, callMs, returnMs: heard ? returnMs : Infinity };
  }
}

function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

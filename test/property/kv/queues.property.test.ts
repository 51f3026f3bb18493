import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import {
  createStateMachine,
  type Operation,
  type StateMachine,
  StateRestorer,
  type TxnStep,
} from '../../../src/kv/index.ts';
import { STATE_DIRECTORIES, storedJobId, workerIdOf } from '../../../src/ops/queue-records.ts';
import { WORKER_SAMPLE_SIZE } from '../../../src/ops/queues.ts';
import { JOB_OUTCOMES } from '../../../src/ops/spec.ts';
import type { BackupAge } from '../../simulator/model/restore.ts';
import type { ModelState } from '../../simulator/model/state.ts';
import { runs } from '../../support/runs.ts';
import { end, pause, push, QUEUE, take } from '../../unit/kv/queue-requests.ts';
import { between, bytes, one, put, request, text } from '../../unit/kv/store.ts';
import { anyInterval, type Interval, START_MS, Stamper, UNEVENTFUL } from './real-time.ts';
import { Reference } from './reference.ts';

/** An operation that depends on the state, so that it names jobs that exist. */
type Draw<T = Operation> = (state: ModelState) => T;

interface Step {
  readonly draw: Draw;
  readonly interval: Interval;
  /** What replaces the state machine before the entry: its snapshot, or a new cluster from its backup. */
  readonly restart?: 'snapshot' | { readonly age: BackupAge } | null;
}

const LEASES = [1n, 2n, 3n];
const PLAIN = { conditions: [], returnPrevious: false };
const anyLease = fc.constantFrom(...LEASES);
const anySettings = fc
  .constantFrom(
    '',
    '{"backoffMs":0,"maxAttempts":2}',
    '{"backoffMs":9,"wallMs":7}',
    '{"attempts":-1}',
    '{"runsAlone":true}',
    '{"schedule":"s","occurrenceMs":5,"backoffMs":0}',
    '{"schedule":"é","startedAtMs":3}',
    'x',
    '{"a',
    'null',
  )
  .map(bytes);

function idsIn({ records }: ModelState, dir: string): string[] {
  const start = `${QUEUE}${dir}/`;
  return records.values(start, `${start}~`).map(({ key }) => text(key).slice(start.length));
}

const anyPush = fc
  .record({
    settings: anySettings,
    delayMs: fc.constantFrom(0, 0, 150),
    dedupId: fc.constantFrom('', '', 'x').map(bytes),
  })
  .map((fields) => () => push({ ...fields, dedupMs: 300 }));

/** The times are multiples of 200 ms, so that jobs share them, and some have passed at the push. */
const anyRunAtPush = fc.tuple(fc.constantFrom(-1, 0, 0, 1, 2, 30), fc.constantFrom(0, 150)).map(
  ([steps, delayMs]): Draw<Operation & TxnStep> =>
    ({ clocks }) => {
      const runAtMs = 200 * (Math.floor((clocks.timeOfDayMs ?? START_MS) / 200) + steps);
      return push({ settings: bytes(JSON.stringify({ backoffMs: 9, runAtMs })), delayMs });
    },
);

const anyRestart = fc.oneof(
  { weight: 30, arbitrary: fc.constant(null) },
  fc.constant('snapshot' as const),
  fc.record({ age: fc.constantFrom<BackupAge>('unknown', 'preserve TTLs', 0, 250, 9_000) }),
);

const anyTake = fc
  .tuple(
    anyLease,
    fc.constantFrom(1, 1, 1, 1, 0, 2),
    fc.array(fc.tuple(fc.nat(2), fc.constantFrom(...JOB_OUTCOMES)), { maxLength: 3 }),
    fc.record({
      worker: anySettings,
      maxJobs: fc.nat(3),
      mayRunAlone: fc.boolean(),
      prefersRegular: fc.boolean(),
    }),
  )
  .map(
    ([lease, step, outcomes, fields]): Draw =>
      (state) => {
        const last = state.records.get(`${QUEUE}worker/${workerIdOf(lease)}`)?.version ?? 0;
        const ends = outcomes.map(([at, outcome]) => end(idsIn(state, 'running')[at] ?? '', outcome));
        return take(lease, last + step, { ...fields, ends });
      },
  );

const anyKey = fc.oneof(
  fc.tuple(fc.constantFrom('item', 'dedupId', ...STATE_DIRECTORIES), fc.nat(2)).map(
    ([dir, at]): Draw<string> =>
      (state) =>
        `${dir}/${idsIn(state, 'item')[at] ?? storedJobId(state.revision + 1, at)}`,
  ),
  fc.tuple(fc.constantFrom('worker', 'idle', 'alone', 'woken'), anyLease).map(
    ([dir, lease]) =>
      () =>
        `${dir}/${workerIdOf(lease)}`,
  ),
  fc.constantFrom('dedup/x', 'waiting/!', 'paused/', 'schedule/s', 'lastJob/s').map((key) => () => key),
);

const anyCorruption = fc
  .tuple(
    anyKey,
    anySettings,
    fc.constantFrom('key' as const, 'directory' as const, {}, { lease: 1n }, { ttlMs: 50 }),
  )
  .map(
    ([keyOf, value, how]): Draw<Operation & TxnStep> =>
      (state) => {
        const key = QUEUE + keyOf(state);
        if (typeof how !== 'string') return { type: 'put', key: bytes(key), value, ...PLAIN, ...how };
        const dir = key.slice(0, key.lastIndexOf('/'));
        return { type: 'delete', target: how === 'key' ? one(key) : between(dir, `${dir}~`), ...PLAIN };
      },
  );

function anyHistory(write: fc.Arbitrary<Draw<Operation & TxnStep>>): fc.Arbitrary<readonly Step[]> {
  const anyDraw: fc.Arbitrary<Draw> = fc.oneof(
    { weight: 2, arbitrary: write },
    { weight: 2, arbitrary: anyRunAtPush },
    { weight: 6, arbitrary: anyTake },
    fc.array(write, { maxLength: 3 }).map(
      (steps): Draw =>
        (state) => ({ type: 'txn', when: [], do: steps.map((step) => step(state)), otherwise: [] }),
    ),
    anyLease.map(
      (id): Draw =>
        () => ({ type: 'leaseRevoke', id }),
    ),
    fc.nat(5).map(
      (limit): Draw =>
        () => ({ type: 'keyExpire', limit }),
    ),
    fc.constantFrom(true, false, false).map(
      (isPaused): Draw =>
        () =>
          pause(isPaused),
    ),
    fc.constant<Draw>((state) => ({
      type: 'queueRetry',
      key: bytes(QUEUE),
      job: bytes(idsIn(state, 'dead')[0] ?? ''),
    })),
  );
  const anyStep = fc.record({ draw: anyDraw, interval: anyInterval, restart: anyRestart });
  return fc.array(anyStep, { maxLength: 60, size: 'max' });
}

/** Only the state machine has `remainingMs`, and uses Buffers. */
function comparable(part: unknown): unknown {
  if (part instanceof Uint8Array) return text(part);
  if (typeof part !== 'object' || part === null) return part;
  const fields = Object.entries(part).filter(([name]) => name !== 'remainingMs');
  return Object.fromEntries(fields.map(([name, each]) => [name, comparable(each)]));
}

function compareWithModel(steps: readonly Step[], check: (state: ModelState) => void, leases = LEASES): void {
  let machine = createStateMachine();
  const model = new Reference();
  const stamper = new Stamper();
  const apply = (operations: readonly Operation[], interval: Interval): void => {
    const batch = {
      ...stamper.stamp(machine.clusterTimeMs + 100, interval),
      requests: operations.map(request),
    };
    const responses = machine.applyBatch({ index: machine.appliedIndex + 1, term: 0 }, batch);
    expect(comparable(responses)).toEqual(comparable(model.applyBatch(batch)));
  };
  const grants = leases.map((id): Operation => ({ type: 'leaseGrant', id, ttlMs: 100 }));
  apply([...grants, put(`${QUEUE}schedule/s`, ''), put(`${QUEUE}schedule/é`, '')], UNEVENTFUL);
  for (const { draw, interval, restart } of steps) {
    if (restart === 'snapshot') {
      machine = fromSnapshot(machine);
    } else if (restart) {
      const revision = machine.revision + 1_000;
      const { age } = restart;
      const ageMs = typeof age === 'number' ? age : undefined;
      machine.beginNewCluster({ revision, clusterId: '0', ageMs, preserveTtls: age === 'preserve TTLs' });
      model.restore(revision, age);
      // No worker can use a lease from a backup.
      apply(
        leases.map((id) => ({ type: 'leaseRevoke', id })),
        interval,
      );
    }
    apply([...grants, draw(model.state)], interval);
    check(model.state);
  }
  expect(fromSnapshot(machine).digest()).toBe(model.digest());
  const changes = model.changesFrom(0).map(({ revision, key }) => `${revision} ${key}`);
  expect(changes, 'a revision changes each key once').toEqual([...new Set(changes)]);
}

function fromSnapshot(machine: StateMachine): StateMachine {
  const restorer = new StateRestorer();
  for (const row of [...machine.capture().pages()].flat()) restorer.add(row);
  const restored = restorer.finish();
  expect(restored.digest()).toBe(machine.digest());
  return restored;
}

function checkQueue(state: ModelState): void {
  expect(STATE_DIRECTORIES.flatMap((dir) => idsIn(state, dir)).toSorted()).toEqual(idsIn(state, 'item'));
  const reservation = state.records.get(`${QUEUE}dedup/x`);
  const owner = reservation === undefined ? [] : [text(reservation.value)];
  const mayBeDone = reservation?.deadlineMs !== undefined;
  expect(idsIn(state, 'dedupId')).toEqual(
    owner.filter((id) => !mayBeDone || idsIn(state, 'item').includes(id)),
  );
  if (state.records.has(`${QUEUE}paused/`)) return;
  const hasUnservedSuspect = idsIn(state, 'suspect').length > 0 && idsIn(state, 'alone').length === 0;
  if ((idsIn(state, 'waiting').length > 0 || hasUnservedSuspect) && idsIn(state, 'idle').length > 0) {
    expect(idsIn(state, 'woken')).not.toEqual([]);
  }
}

test('each job has one status, and while it waits beside an idle worker, a worker is being woken', async () => {
  await fc.assert(
    fc.property(anyHistory(anyPush), (draws) => compareWithModel(draws, checkQueue)),
    { numRuns: runs(600) },
  );
});

function takeBy(lease: bigint): Draw {
  const key = `${QUEUE}worker/${workerIdOf(lease)}`;
  return ({ records }) => take(lease, (records.get(key)?.version ?? 0) + 1, { maxJobs: 9 });
}

test('bursts of jobs are shared as in the reference model, also among more workers than a sample', async () => {
  const anyFleet = fc.integer({ min: 2, max: 2 * WORKER_SAMPLE_SIZE + 4 }).chain((size) => {
    const leases = Array.from({ length: size }, (_, at) => BigInt(at + 1));
    const anyBurst = fc.nat(40).map((count): Draw => {
      return () => ({
        type: 'txn',
        when: [],
        do: Array.from({ length: count }, () => push()),
        otherwise: [],
      });
    });
    const anyDraw = fc.oneof(anyBurst, { weight: 5, arbitrary: fc.constantFrom(...leases).map(takeBy) });
    const firstTakes = leases.map((lease) => ({ draw: takeBy(lease), interval: UNEVENTFUL }));
    const anyStep = fc.record({ draw: anyDraw, interval: anyInterval });
    return fc.array(anyStep, { maxLength: 20, size: 'max' }).map((steps) => {
      return { leases, draws: [...firstTakes, ...steps] };
    });
  });
  await fc.assert(
    fc.property(anyFleet, ({ leases, draws }) => compareWithModel(draws, checkQueue, leases)),
    { numRuns: runs(100) },
  );
});

test('a queue whose keys are changed by hand behaves like the reference model', {
  tags: ['long'],
}, async () => {
  await fc.assert(
    fc.property(anyHistory(fc.oneof(anyPush, anyCorruption)), (draws) => compareWithModel(draws, () => {})),
    { numRuns: runs(1_200) },
  );
});

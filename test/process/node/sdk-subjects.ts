/**
 * One object of each public class of the SDK, with valid arguments for each of its methods. The tests of
 * rules that hold for all calls share this table, and arguments-contract.test.ts checks that it is complete.
 */
import * as sdk from '../../../src/client/index.ts';

/** Valid values for all parameters and, if the last one is an options object, the names of its options. */
type Signature = readonly [args: readonly unknown[], options?: string];

export interface Subject {
  readonly target: object | undefined;
  readonly methods: Readonly<Record<string, Signature>>;
  /** The methods that only the SDK calls. */
  readonly internal?: readonly string[];
}

export const NONE: Signature = [[]];
export const CALL = 'timeoutMs signal';
const READ = `${CALL} level maxStalenessMs minRevision atRevision`;
const COUNT = `${READ} minModRevision maxModRevision minCreateRevision maxCreateRevision`;
const DELETE = `${CALL} ifPresent ifRevision ifVersion returnPrevious fence`;
const LIFETIME = 'lease keepLease ttlMs keepTtl';
const HOLD = `${CALL} ttlMs label`;
const LIST = `${CALL} prefix after limit`;
const RETRY = 'maxAttempts backoffMs maxBackoffMs';
const JOB = `${RETRY} type delayMs runAt dedupId dedupMs`;

export const HELD = { ttlMs: 600_000 };
export const RANGE = { prefix: 'k' };
export const noop = (): void => {};

export interface SdkSubjects {
  readonly subjects: Readonly<Record<string, Subject>>;
  readonly tx: sdk.Transaction;
  readonly lease: sdk.Lease;
  readonly cache: sdk.NearCache;
}

/** Creates the objects through `db`, whose store must be empty. */
export async function openSdkSubjects(db: sdk.Db): Promise<SdkSubjects> {
  const { revision } = await db.put('k', '1');
  const queue = db.queue('q');
  await queue.push('job');
  const job = await queue.take(HELD);
  await queue.schedule('kept', { cron: '@yearly' }, 'job');
  const lease = await db.lease(HELD);
  const lock = await db.lock('held', HELD);
  const cache = await db.cache(RANGE);
  // The function never returns, so that the transaction stays open.
  const tx = await new Promise<sdk.Transaction>((resolve, reject) => {
    db.transact((open) => new Promise(() => resolve(open)), { timeoutMs: HELD.ttlMs }).catch(reject);
  });

  const subjects: SdkSubjects['subjects'] = {
    entry: { target: await db.get('k'), methods: { text: NONE, json: [[undefined]] } },
    tx: {
      target: tx,
      methods: {
        in: [[db]],
        get: [['k']],
        getMany: [[['k']]],
        scan: [[RANGE, {}], 'after limit reverse'],
        count: [[RANGE]],
        delete: [['k']],
        put: [['k', '1', {}], LIFETIME],
        increment: [['n', 1, {}], 'ttlMs'],
        push: [[queue, 'job', {}], JOB],
        schedule: [[queue, 's', { cron: '@yearly' }, 'job', {}], `${RETRY} type`],
        unschedule: [[queue, 's']],
        complete: [[job]],
      },
    },
    watch: {
      target: db.watch('k'),
      internal: ['requestProgress'],
      methods: { started: NONE, status: NONE, close: NONE },
    },
    cache: {
      target: cache,
      internal: ['load'],
      methods: {
        get: [['k']],
        waitFor: [[1, {}], CALL],
        changes: [[{}], 'signal'],
        status: NONE,
        close: NONE,
      },
    },
    lease: {
      target: lease,
      internal: ['catchUp', 'checkLost', 'onUnobservedLoss', 'end', 'revokeIn', 'abandon', 'explainLoss'],
      methods: { revoke: [[{}], CALL] },
    },
    leases: {
      target: db.leases,
      methods: {
        grant: [[HELD], `${CALL} ttlMs id`],
        renew: [[1n, {}], CALL],
        revoke: [[1n, {}], CALL],
        get: [[1n, {}], CALL],
        limit: [[{}], CALL],
        setLimit: [[1000, {}], CALL],
        list: [[{}], CALL],
      },
    },
    sessions: { target: db.sessions, methods: { list: [[{}], CALL], close: [[1n, {}], CALL] } },
    fences: {
      target: db.fences,
      methods: {
        set: [['f/', lock, {}], CALL],
        remove: [['f/', {}], CALL],
        list: [[{}], CALL],
        verify: [[lock, {}], CALL],
      },
    },
    lock: { target: lock, methods: { release: NONE } },
    semaphore: { target: db.semaphore('s', 100), methods: { acquire: [[{}], HOLD] } },
    election: {
      target: db.election('e'),
      methods: {
        campaign: [['v', {}], `${CALL} ttlMs`],
        lead: [['v', (leadership: sdk.Leadership) => leadership.resign(), {}], `${CALL} ttlMs`],
        leader: [[{}], READ],
        observe: [[{}], CALL],
      },
    },
    leadership: {
      target: await db.election('won').campaign('v', HELD),
      methods: { proclaim: [['v', {}], CALL], resign: NONE, release: NONE },
    },
    queue: {
      target: queue,
      methods: {
        push: [['job', {}], `${CALL} ${JOB} fence`],
        schedule: [['s', { cron: '@yearly' }, 'job', {}], `${CALL} ${RETRY} type`],
        runSchedule: [['kept', {}], CALL],
        unschedule: [['s', {}], CALL],
        schedules: [[{}], CALL],
        work: [[noop, {}], 'concurrency signal jobTimeoutMs onError ttlMs label'],
        take: [[{}], HOLD],
        counts: [[{}], CALL],
        get: [['1', {}], CALL],
        list: [[{}], `${CALL} status after`],
        deadLetters: [[{}], CALL],
        purge: [[{}], `${CALL} onProgress status`],
        pause: [[{}], CALL],
        resume: [[{}], CALL],
        isPaused: [[{}], CALL],
        retry: [['1', {}], CALL],
        retryDeadLetters: [[{}], `${CALL} onProgress`],
        removeDeadLetters: [[{}], `${CALL} onProgress`],
        remove: [['1', {}], CALL],
      },
    },
    job: {
      target: job,
      methods: {
        done: [[{}], CALL],
        fail: [['error', {}], `${CALL} retry`],
        giveBack: [[{}], `${CALL} delayMs`],
      },
    },
    db: {
      target: db,
      internal: ['~startDeadline'],
      methods: {
        put: [['k', '1', {}], `${DELETE} ${LIFETIME} ifAbsent sequential`],
        outsideTransaction: [[noop]],
        touch: [['k', HELD], `${CALL} fence ttlMs`],
        get: [['k', {}], READ],
        getWithMetadata: [['k', {}], READ],
        getMany: [[['k'], {}], READ],
        history: [['k', {}], `${CALL} limit maxRevision`],
        revert: [['k', revision, {}], `${CALL} ifRevision fence`],
        delete: [['k', {}], DELETE],
        increment: [['k', 1, {}], `${CALL} fence ttlMs`],
        scan: [[RANGE, {}], `${COUNT} after limit reverse keysOnly`],
        count: [[RANGE, {}], COUNT],
        watch: [['k', { from: 'snapshot' }], `${CALL} from filter previous progress`],
        cache: [[RANGE, {}], `${CALL} confirmMs onError`],
        txn: [[{ do: [{ get: 'k' }] }, {}], CALL],
        transact: [[noop, {}], `${CALL} maxAttempts fence`],
        transactWithMetadata: [[noop, {}], `${CALL} maxAttempts fence`],
        namespace: [['a/']],
        withCodec: [[sdk.json()]],
        withTimeout: [[1_000]],
        keepRegistered: [['r', 'v', {}], 'ttlMs signal onError'],
        lease: [[HELD], `${CALL} ttlMs id`],
        lock: [['l', {}], HOLD],
        tryLock: [['l', {}], HOLD],
        withLock: [['l', noop, {}], HOLD],
        lockStatus: [['l', {}], CALL],
        listLocks: [[{}], `${LIST} kind`],
        listQueues: [[{}], LIST],
        forceRelease: [['l', 1, {}], `${CALL} kind`],
        election: [['e']],
        semaphore: [['s', 1]],
        queue: [['q', {}], RETRY],
        verify: [[lock, {}], CALL],
        compact: [[1, {}], CALL],
        resolve: [['1/1', {}], CALL],
        onServiceChange: [[noop]],
        status: NONE,
        close: NONE,
      },
    },
  };
  return { subjects, tx, lease, cache };
}

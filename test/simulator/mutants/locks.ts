import type { Detector, Mutant } from './mutant.ts';

const RENEWER = 'src/client/leases/lease-renewer.ts';
const FIRST_WRITE_TEST = { test: 'test/unit/client/coordination/first-write.test.ts' };
const NOTHING_LEFT = 'a client that releases or gives up leaves no key and no lease';

function violates(invariant: string): Detector {
  return { simulator: { load: 'light', kinds: ['locks'] }, invariant };
}

/**
 * Mutants in the first write of a lease, which is sent with its grant: at least one for each invariant of
 * test/simulator/swarm/locks.
 */
export const LOCKS: readonly Mutant[] = [
  {
    name: 'locks-permit-beyond-limit',
    effect: 'A client takes a permit of a semaphore that has none left.',
    file: 'src/client/coordination/semaphore.ts',
    find: 'hasFewer(this.#held, this.#permits)',
    replace: 'hasFewer(this.#held, this.#permits + 1)',
    detector: violates('a lock or semaphore has no more holders than permits'),
  },
  {
    name: 'locks-unknown-grant-stays',
    effect: 'A client that gives up during its grant keeps the lock until the lease expires.',
    file: RENEWER,
    find: 'await waitAtMost(this.#driver, this.#revokeIfGranted(error, terms));',
    replace: '',
    detector: violates(NOTHING_LEFT),
  },
  {
    name: 'locks-failed-try-keeps-lease',
    effect: 'Each tryLock on a held lock leaves a lease that the client renews forever.',
    file: 'src/client/coordination/lock.ts',
    find: 'void lease.end();',
    replace: '',
    detector: violates(NOTHING_LEFT),
  },
  {
    name: 'locks-write-sent-after-failed-grant',
    effect: "A client whose lease ID is taken attaches its key to another client's lease.",
    file: 'src/client/engine/request-tracker.ts',
    find: 'if (grant?.hasFailed === true) return this.#fail(request, failures.grantFailedError());',
    replace: '',
    detector: FIRST_WRITE_TEST,
  },
  {
    name: 'locks-write-follows-colliding-grant',
    effect: "A write that is in flight behind a grant with a taken ID uses another client's lease.",
    file: 'src/kv/earlier-rules/level-0.4.ts',
    find: 'followsCollidingGrant: false,',
    replace: 'followsCollidingGrant: true,',
    detector: FIRST_WRITE_TEST,
  },
  {
    name: 'locks-stopped-worker-revokes-claims',
    effect: 'A worker that is stopped during its grant fails the attempts of jobs that it never started.',
    file: 'src/client/queues/worker.ts',
    find: 'recover: (find) => this.#repeat(signal, () => find(this.#background.with({ signal }))),',
    replace: 'recover: (_, error) => Promise.reject(error),',
    detector: FIRST_WRITE_TEST,
  },
];

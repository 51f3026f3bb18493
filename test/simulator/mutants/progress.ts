import type { Detector, Mutant } from './mutant.ts';

function violates(kind: string, invariant: string, firstSeed: number): Detector {
  return { simulator: { load: 'light', kinds: [kind] }, invariant, firstSeed };
}

/**
 * Mutants with which a client, failovers or a faulty minority hold up the others
 * (test/simulator/swarm/progress).
 */
export const PROGRESS: readonly Mutant[] = [
  {
    name: 'progress-grace-without-maximum',
    effect: 'The lock of a dead client is never released while leadership keeps moving.',
    file: 'src/server/loop/leader/fleet-grace.ts',
    find: '? overdueMsDuring(this.#period) : 0',
    replace: '? Infinity : 0',
    detector: violates('fleet', 'an abandoned lease expires in bounded real time', 5),
  },
  {
    name: 'progress-grace-delays-keys',
    effect: 'A key outlives its TTL by minutes during grace periods.',
    file: 'src/server/loop/leader/expirer.ts',
    find: 'this.#checkedTimeMs < this.#keyDueMs(timeMs, now)',
    replace:
      'this.#checkedTimeMs - grace.allowedOverdueMs(this.#checkedTimeMs) < this.#keyDueMs(timeMs, now)',
    detector: violates('fleet', 'a key expires in bounded real time', 4),
  },
  {
    name: 'progress-follower-loss-starts-grace',
    effect: 'A flapping follower keeps the lock of a dead client for up to two minutes.',
    file: 'src/server/loop/node-loop.ts',
    find: 'this.#grace.onPeerLost(this.#raft.clusterTimeMs, now);',
    replace: 'this.#grace.onElected(now);',
    detector: violates('faulty-minority', 'a faulty minority delays no expiry by more than seconds', 6),
  },
  {
    name: 'progress-compared-keys-unlimited',
    effect: 'One transaction with many range comparisons blocks all other clients for seconds.',
    file: 'src/kv/operations/txn.ts',
    find: '>= maxTxnReadKeys',
    replace: '>= Infinity',
    detector: violates('expensive-requests', 'other clients keep completing requests', 1),
  },
  {
    name: 'progress-blocking-not-charged',
    effect: 'Every write waits for a whole expensive transaction of another client.',
    file: 'src/server/scheduling/scheduler.ts',
    find: 'this.#debtEndsAt.has(principal)',
    replace: 'false',
    detector: violates(
      'expensive-requests',
      'most writes of other clients wait for no expensive transaction',
      6,
    ),
  },
];

/** @param {string} invariant @returns {import('./mutant.mjs').Detector} */
function violates(invariant) {
  return { simulator: { load: 'light', kinds: ['queue'] }, invariant };
}

/**
 * Mutants in queues: at least one for each invariant of test/simulator/swarm/queue.
 * @type {readonly import('./mutant.mjs').Mutant[]}
 */
export const QUEUES = [
  {
    name: 'queue-push-survives-rollback',
    effect: 'A transaction fails after its push, and the job runs without the data that it belongs to.',
    file: 'src/kv/operations/txn.ts',
    find: 'yield* state.rollBack(start);',
    replace: "if (txn.do[0]?.type !== 'queuePush') yield* state.rollBack(start);",
    detector: violates('a job exists exactly if its transaction committed'),
  },
  {
    name: 'queue-push-in-every-attempt',
    effect: '`transact` adds a job for each run of its function, and not only for the one that commits.',
    file: 'src/client/keyspace/transact.ts',
    find: 'const attempt = new Attempt(read, readPage);',
    replace: 'const attempt = new Attempt(read, readPage); attempt.pushes = read.pushes ??= [];',
    detector: violates('a job exists exactly if its transaction committed'),
  },
  {
    name: 'queue-pushes-share-an-id',
    effect: 'The second push of a transaction is taken for the first, so a committed job never runs.',
    file: 'src/kv/operations/queue-operations.ts',
    find: 'const id = storedJobId(revision, ordinal);',
    replace:
      "const id = storedJobId(revision, 0); if (ordinal > 0) return { type: 'queuePush', revision, pushRevision: revision, ordinal: 0, isDuplicate: true };",
    detector: violates('a job exists exactly if its transaction committed'),
  },
  {
    name: 'queue-push-without-fence',
    effect: 'A program that has lost its lock still adds jobs.',
    file: 'src/client/arguments/job-options.ts',
    find: '...toFenceField(options, view),',
    replace: '',
    detector: violates('a queue has only the jobs that were pushed'),
  },
  {
    name: 'queue-dedup-id-forgotten',
    effect: 'A push that is repeated after an unknown outcome adds a second job.',
    file: 'src/kv/operations/queue-operations.ts',
    find: 'if (first !== null) return',
    replace: 'if (false) return',
    detector: violates('a repeated push adds no job'),
  },
  {
    name: 'queue-dedup-id-expires-before-job',
    effect: 'A job that waits for longer than `dedupMs` can be pushed twice.',
    file: 'src/kv/queues/ended-keys.ts',
    find: 'queue.endDedupWindow(id);',
    replace: 'queue.remove(dir, id);',
    detector: violates('a repeated push adds no job'),
  },
  {
    name: 'queue-remove-keeps-dedup-id',
    effect: 'A push after a removal adds no job.',
    file: 'src/client/coordination/queue-store.ts',
    find: 'do: releaseIfNewerThan(0),',
    replace: 'do: releaseIfNewerThan(dedupId.modRevision),',
    detector: violates('remove and purge release a dedupId'),
  },
  {
    name: 'queue-delay-halved',
    effect: 'A delayed job starts early.',
    file: 'src/kv/queues/stored-queue.ts',
    find: 'const dueAtMs = clusterTimeMs + 1 + delayMs;',
    replace: 'const dueAtMs = clusterTimeMs + 1 + (delayMs >> 1);',
    detector: violates('a job never starts early'),
  },
  {
    name: 'queue-loss-waits-for-timer',
    effect:
      'After a pause of its process, a handler is told that it holds a job that another worker has taken over.',
    file: 'src/client/coordination/queue-claim.ts',
    find: 'if (this.#lease.lost.aborted) this.lose(this.#lease.lost.reason);',
    replace: '',
    detector: violates('a job has one holder at a time'),
  },
  {
    name: 'queue-abandoned-attempt-not-counted',
    effect: 'A job that kills its worker is tried for ever.',
    file: 'src/kv/queues/stored-queue.ts',
    find: 'const attempts = before.attempts + 1;',
    replace: "const attempts = before.attempts + (how === 'abandoned' ? 0 : 1);",
    detector: violates('every attempt at a job is counted'),
  },
  {
    name: 'queue-give-back-uses-attempt',
    effect: 'A job that is given back loses an attempt.',
    file: 'src/kv/operations/queue-operations.ts',
    find: "queue.schedule(id, queue.job('running', id), end.delayMs);",
    replace: "queue.fail(id, 'failed', {}, worker);",
    detector: violates('every attempt at a job is counted'),
  },
  {
    name: 'queue-abandoned-job-dropped',
    effect: 'The jobs of a worker that dies disappear with its lease.',
    file: 'src/kv/queues/ended-keys.ts',
    find: "if (dir === 'running') {",
    replace: 'if (false) {',
    detector: violates('each job is finished, removed or dead'),
  },
  {
    name: 'queue-failed-for-good-is-retried',
    effect: 'A job that has failed for good runs again.',
    file: 'src/kv/queues/stored-queue.ts',
    find: "how === 'dead' ? 0 :",
    replace: '',
    detector: violates('a job ends once'),
  },
  {
    name: 'queue-remove-while-running',
    effect: '`remove` reports success for a job that a worker is running.',
    file: 'src/client/coordination/queue.ts',
    find: "REMOVABLE_STATUSES, 'unlessDead'",
    replace: "JOB_STATUSES, 'unlessDead'",
    detector: violates('a removed job does not run'),
  },
  {
    name: 'queue-payload-kept',
    effect: 'The payloads of finished jobs fill the store.',
    file: 'src/kv/queues/stored-queue.ts',
    find: "this.remove('item', id);",
    replace: ';',
    detector: violates('an empty queue leaves no keys'),
  },
  {
    name: 'queue-due-job-wakes-no-worker',
    effect: 'A job whose delay has ended waits until the next push.',
    file: 'src/kv/queues/ended-keys.ts',
    find: 'queue.enqueue(id, queue.job(dir, id));',
    replace: '{ queue.enqueue(id, queue.job(dir, id)); queue.wakeCount -= 1; }',
    // The busy queue never empties, so the run ends before its check of idle workers.
    detector: violates('a cluster recovers from its faults'),
  },
  {
    name: 'queue-wake-up-ends-at-dead-worker',
    effect: 'A job that has woken a dead worker waits, although others are idle.',
    file: 'src/kv/queues/ended-keys.ts',
    find: 'queue.wakeCount += MAX_JOBS_PER_TAKE;',
    replace: ';',
    detector: violates('a waiting job wakes an idle worker'),
  },
  {
    name: 'queue-outcome-waits-behind-burst',
    effect:
      'A worker that stops during a burst of its client loses its outcomes, and finished jobs run again.',
    file: 'src/client/engine/queues/send-queues.ts',
    find: 'isWorkerRequest(payload) ? 0 : request.arrival',
    replace: 'request.arrival',
    detector: violates('without a fault, no finished job runs again'),
  },
  {
    name: 'queue-push-wakes-all',
    effect: 'Each job costs a request of every idle worker.',
    file: 'src/kv/queues/stored-queue.ts',
    find: "this.ids('idle', this.wakeCount, 'last')",
    replace: "this.ids('idle', 1_000, 'last')",
    detector: violates('a push wakes at most one worker'),
  },
];

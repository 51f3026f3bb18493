import { once } from 'node:events';
import { expect, expectTypeOf, test } from 'vitest';

import { connect, type Db, type Job, json, type Queue } from '../../../../src/client/index.ts';
import { MAX_FIRST_REVISION } from '../../../../src/kv/state/new-cluster.ts';
import { mayGrowStore } from '../../../../src/server/maintenance/space/pressure-tracker.ts';
import { leftoverKeysAndLeases, waitForContenders } from '../../../support/wait-queues.ts';
import { StoreNode } from '../store-node.ts';

const AT_ONCE = { backoffMs: 0 };
const EMPTY = { waiting: 0, delayed: 0, running: 0, dead: 0 };

async function withStore(use: (db: Db, store: StoreNode) => Promise<void>): Promise<void> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await use(db, store);
}

/** Ends the lease of the job, as if its worker had died. */
async function abandon(db: Db, store: StoreNode, job: Job): Promise<void> {
  store.apply({ type: 'leaseRevoke', id: (await db.get(job.waitQueue))?.lease ?? 0n });
}

/** Sets the cluster time, and expires keys as a leader would. */
function advanceTo(store: StoreNode, timeMs: number): void {
  store.clusterTimeMs = timeMs;
  store.apply({ type: 'keyExpire', limit: 100 });
}

/**
 * Returns what is left once the workers have revoked their leases, for which the end of a job does not wait.
 */
async function leftovers(db: Db): Promise<readonly string[]> {
  await waitForContenders(db, '~queue/mails#worker/', 0);
  return await leftoverKeysAndLeases(db);
}

async function deadLettersOf(queue: Queue): Promise<unknown[]> {
  const found = [];
  for await (const { entry, attempts, error } of queue.deadLetters()) {
    found.push([entry.text(), attempts, error]);
  }
  return found;
}

test('a queue gives each job to one worker at a time until it is done, in order', async () => {
  await withStore(async (db) => {
    const queue = db.queue('mails', AT_ONCE);
    for (const mail of ['a', 'b', 'c', 'd']) await queue.push(mail);
    const a = await queue.take();
    const b = await queue.take();
    const c = await queue.take();
    expect([a, b, c].map(({ entry }) => entry.text())).toEqual(['a', 'b', 'c']);
    expect(await queue.counts()).toEqual({ ...EMPTY, waiting: 1, running: 3 });
    await a.done();
    await b[Symbol.asyncDispose]();
    const again = await queue.take();
    expect([again.id, again.attempt]).toEqual([b.id, 2]);
    await expect(b.done()).rejects.toMatchObject({
      code: 'FENCED',
      message: expect.stringContaining(`job ${b.id} of queue "mails"`),
    });
    for (const job of [again, c, await queue.take()]) await job.done();
    expect([a, c].map(({ lost }) => lost.aborted)).toEqual([false, false]);
    expect(await leftovers(db)).toEqual([]);
  });
});

test('workers that ask at the same time get different jobs', async () => {
  await withStore(async (db) => {
    const ids = [];
    for (let left = 12; left > 0; left -= 1) ids.push((await db.queue('mails').push('mail')).id);
    const jobs = await Promise.all(ids.map(() => db.queue('mails').take()));
    expect(jobs.map(({ id }) => id).toSorted((a, b) => Number(a) - Number(b))).toEqual(ids);
  });
});

test('a job that throws holds up no other job, waits longer each time, and is moved to the dead-letter queue', async () => {
  await withStore(async (db, store) => {
    const queue = db.queue('mails', { maxAttempts: 3, backoffMs: 2 });
    const { id } = await queue.push('bad');
    for (const mail of ['a', 'b']) await queue.push(mail);
    const seen: string[] = [];
    const stop = new AbortController();
    const working = queue.work(
      (job) => {
        seen.push(job.entry.text());
        if (job.id === id) throw new Error(`attempt ${job.attempt} after ${job.lastError}`);
      },
      { signal: stop.signal },
    );
    await waitForContenders(db, '~queue/mails#item/', 1);
    expect(await queue.counts()).toEqual({ ...EMPTY, delayed: 1 });
    for (const startMs of [3, 8]) {
      await waitForContenders(db, '~queue/mails#delayed/', 1);
      expect((await queue.get(id))?.startsInMs).toBe(startMs - store.clusterTimeMs);
      advanceTo(store, startMs);
    }
    await waitForContenders(db, '~queue/mails#dead/', 1);
    stop.abort();
    await working;
    expect(seen).toEqual(['bad', 'a', 'b', 'bad', 'bad']);
    expect(await deadLettersOf(queue)).toEqual([
      ['bad', 3, 'attempt 3 after attempt 2 after attempt 1 after undefined'],
    ]);
  });
});

test('a dead-letter job can be retried once, or removed', async () => {
  await withStore(async (db) => {
    const queue = db.queue('mails', { maxAttempts: 9 });
    const ids = [];
    for (const mail of ['a', 'b', 'c']) {
      ids.push((await queue.push(mail, { maxAttempts: 1 })).id);
      await (await queue.take()).fail('x'.repeat(600));
    }
    expect(await deadLettersOf(queue)).toEqual(['a', 'b', 'c'].map((mail) => [mail, 1, 'x'.repeat(500)]));
    const [a = '', b = ''] = ids;
    expect([await queue.retry(a), await queue.retry(a)]).toEqual([true, false]);
    expect([await queue.remove(b), await queue.retry(b)]).toEqual([true, false]);
    expect(await queue.counts()).toEqual({ ...EMPTY, waiting: 1, dead: 1 });
    expect(await queue.take()).toMatchObject({ id: a, attempt: 1, maxAttempts: 1 });
  });
});

test('an exception in the scope of a job is a failed attempt', async () => {
  await withStore(async (db) => {
    const queue = db.queue('mails');
    await queue.push('a');
    const attempt = async (): Promise<void> => {
      await using job = await queue.take();
      job.entry.json();
    };
    await expect(attempt()).rejects.toThrow(SyntaxError);
    expect(await queue.counts()).toEqual({ ...EMPTY, delayed: 1 });
  });
});

test('a delay runs on cluster time, whatever the clocks of the clients say', async () => {
  await withStore(async (db, store) => {
    const queue = db.queue('mails');
    store.clusterTimeMs = 100;
    await queue.push('later', { runAt: new Date(Date.now() + 60_000) });
    await queue.push('soon', { delayMs: 2 });
    advanceTo(store, 102);
    await expect(queue.take({ timeoutMs: 30 })).rejects.toMatchObject({
      code: 'TIMEOUT',
      message: 'queue "mails" had no job within 30 ms',
    });
    const taking = queue.take();
    advanceTo(store, 103);
    expect((await taking).entry.text()).toBe('soon');
    expect(await queue.counts()).toEqual({ ...EMPTY, delayed: 1, running: 1 });
  });
});

test('the attempt of a worker that dies is counted', async () => {
  await withStore(async (db, store) => {
    const queue = db.queue('mails', { ...AT_ONCE, maxAttempts: 2 });
    await queue.push('kills');
    const first = await queue.take();
    const taking = queue.take();
    await abandon(db, store, first);
    const second = await taking;
    expect(second.token).toBeGreaterThan(first.token);
    await queue.push('next');
    await abandon(db, store, second);
    expect((await queue.take()).entry.text()).toBe('next');
    expect(await deadLettersOf(queue)).toEqual([['kills', 2, expect.stringContaining('the worker stopped')]]);
  });
});

/** Leaves jobs whose last attempts must run alone. */
async function pushSuspects(db: Db, store: StoreNode, mails: readonly string[]): Promise<void> {
  const queue = db.queue('mails', { ...AT_ONCE, maxAttempts: 2 });
  for (const mail of mails) await queue.push(mail, { dedupId: mail });
  for (const job of await Promise.all(mails.map(() => queue.take()))) await abandon(db, store, job);
}

// Guarantees: QUEUE-10
test('a single worker alternates between last attempts, which run alone, and new jobs', async () => {
  await withStore(async (db, store) => {
    const queue = db.queue('mails');
    await pushSuspects(db, store, ['a', 'b']);
    for (const mail of ['c', 'd']) await queue.push(mail);
    const running: string[] = [];
    const stop = new AbortController();
    const handle = async ({ entry, token }: Job): Promise<void> => {
      const count = await db.count({ prefix: '~queue/mails#running/' }, { atRevision: token });
      if (running.push(`${entry.text()} of ${count}`) === 4) stop.abort();
    };
    await queue.work(handle, { concurrency: 4, signal: stop.signal });
    expect(running).toEqual(['a of 1', 'c of 2', 'd of 2', 'b of 1']);
  });
});

test('a take loop alternates between suspects and regular jobs', async () => {
  await withStore(async (db, store) => {
    const queue = db.queue('mails');
    await pushSuspects(db, store, ['a', 'b']);
    for (const mail of ['c', 'd']) await queue.push(mail);
    for (const mail of ['a', 'c', 'b', 'd']) {
      const job = await queue.take();
      expect(job.entry.text()).toBe(mail);
      await job.done();
    }
  });
});

test.each(['draining', 'running a suspect'])(
  'a worker that stops while %s hands over the suspects',
  async (phase) => {
    await withStore(async (db, store) => {
      const queue = db.queue('mails', { ...AT_ONCE, maxAttempts: 2 });
      await queue.push('a');
      const crashing = await queue.take();
      await (phase === 'draining' ? queue.push('slow') : pushSuspects(db, store, ['slow']));
      const stop = new AbortController();
      const finish = new AbortController();
      const first = queue.work(() => once(finish.signal, 'abort'), { concurrency: 2, signal: stop.signal });
      await waitForContenders(db, '~queue/mails#running/', 2);
      await abandon(db, store, crashing);
      await waitForContenders(db, '~queue/mails#alone/', 1);
      const second = queue.work(() => finish.abort(), { concurrency: 2, signal: finish.signal });
      await waitForContenders(db, '~queue/mails#idle/', 1);
      stop.abort();
      await Promise.all([first, second]);
      expect(await queue.counts()).toEqual(EMPTY);
    });
  },
);

test('a job that must run alone is counted, listed and removed as a waiting job', async () => {
  await withStore(async (db, store) => {
    const queue = db.queue('mails');
    await queue.push('a', { delayMs: 1 });
    await pushSuspects(db, store, ['b']);
    await queue.push('c');
    advanceTo(store, 2);
    expect(await queue.counts()).toEqual({ ...EMPTY, waiting: 3 });
    const removed = [];
    for await (const { id, entry } of queue.list()) if (await queue.remove(id)) removed.push(entry.text());
    expect(removed).toEqual(['a', 'b', 'c']);
    expect(await leftovers(db)).toEqual([]);
  });
});

test('a take that is aborted while it claims a job costs the job no attempt', async () => {
  await withStore(async (db, store) => {
    const queue = db.queue('mails');
    await queue.push('a');
    const stop = new AbortController();
    store.beforeWrite = ({ type }) => type === 'queueTake' && stop.abort();
    await expect(queue.take({ signal: stop.signal })).rejects.toMatchObject({ code: 'ABORTED' });
    expect((await queue.take()).attempt).toBe(1);
  });
});

test('a handler that hangs fails after jobTimeoutMs, and the worker goes on', async () => {
  await withStore(async (db) => {
    const queue = db.queue('mails', { maxAttempts: 1 });
    for (const mail of ['hangs', 'b']) await queue.push(mail);
    const stop = new AbortController();
    const reported: unknown[] = [];
    await queue.work((job) => (job.entry.text() === 'b' ? stop.abort() : new Promise(() => {})), {
      jobTimeoutMs: 5,
      signal: stop.signal,
      onError: (error, job) => reported.push([error, job?.lost.aborted]),
    });
    expect(reported).toMatchObject([[{ code: 'TIMEOUT' }, true]]);
    expect(await queue.counts()).toEqual({ ...EMPTY, dead: 1 });
  });
});

test('work stops when its client is closed, after its handlers', async () => {
  await withStore(async (db) => {
    await db.queue('mails').push('a');
    let hasEnded = false;
    await db.queue('mails').work(async ({ lost }) => {
      await Promise.all([once(lost, 'abort'), db.close()]);
      hasEnded = true;
    });
    expect(hasEnded).toBe(true);
  });
});

test('a job has a type and a typed payload, and one that cannot be decoded fails alone', async () => {
  await withStore(async (db) => {
    const queue = db.namespace('app/').withCodec(json<{ to: string }>()).queue('mails', { maxAttempts: 1 });
    await db.queue('app/mails').push('no JSON');
    await queue.push({ to: 'ada' }, { type: 'welcome' });
    const stop = new AbortController();
    const seen: unknown[] = [];
    await queue.work(
      ({ type, value }) => {
        expectTypeOf(value).toEqualTypeOf<{ to: string }>();
        seen.push(type, value);
        stop.abort();
      },
      { signal: stop.signal },
    );
    expect(seen).toEqual(['welcome', { to: 'ada' }]);
    expect(await queue.counts()).toEqual({ ...EMPTY, dead: 1 });
  });
});

test('bad options are rejected, and change nothing', async () => {
  await withStore(async (db) => {
    const queue = db.queue('mails');
    const misspelled = { delay: 5, delayMs: 5 };
    const calls = [
      queue.push('a', misspelled),
      queue.push('a', { delayMs: -1 }),
      queue.push('a', { delayMs: Infinity }),
      queue.push('a', { runAt: new Date(Number.NaN) }),
      queue.push('a', { runAt: Math.round(Date.now() / 1_000) + 60 }),
      queue.push('a', { runAt: 0, delayMs: 0 }),
      queue.push('a', { maxAttempts: 0 }),
      queue.push('a', { type: 'x'.repeat(101) }),
      queue.work(() => {}, { concurrency: 0 }),
      queue.work(() => {}, { ttlMs: 1 }),
      queue.retry('1.5'),
      queue.push('a', { dedupId: '' }),
      queue.push('a', { dedupMs: 5 }),
    ];
    const codes = await Promise.all(calls.map((call) => call.catch((error: { code: string }) => error.code)));
    expect(codes).toEqual(calls.map(() => 'INVALID_ARGUMENT'));
    expect(await leftovers(db)).toEqual([]);
  });
});

// Guarantees: QUEUE-11
test('a full store rejects only pushes, so workers can drain it', async () => {
  await withStore(async (db, store) => {
    const queue = db.queue('mails', { maxAttempts: 3, backoffMs: 1, maxBackoffMs: 1 });
    let rejected = 0;
    store.beforeWrite = (operation) => {
      advanceTo(store, store.clusterTimeMs + 2);
      if (mayGrowStore(operation, () => true)) rejected += 1;
    };
    const { id } = await queue.push('a');
    await queue.push('b', { delayMs: 1e6, dedupId: 'b' });
    await (await queue.take()).fail('first');
    await abandon(db, store, await queue.take());
    await (await queue.take()).fail('last');
    await queue.retry(id);
    const stop = new AbortController();
    const count = store.beforeWrite;
    store.beforeWrite = (operation) => {
      count(operation);
      if (operation.type === 'queueTake') stop.abort();
    };
    await expect(queue.take({ signal: stop.signal })).rejects.toMatchObject({ code: 'ABORTED' });
    await (await queue.take()).done();
    expect([await queue.purge(), await queue.purge()]).toEqual([1, 0]);
    expect(rejected).toBe(2);
  });
});

test('a worker reports an outage, and outlasts it', { tags: ['long'] }, async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await db.queue('mails').push('a');
  await using impatient = await connect(store.node.url, { timeoutMs: 1_000 });
  store.shouldRespond = ({ type }) => type !== 'queueTake';
  const stop = new AbortController();
  const reported: unknown[] = [];
  const onError = (error: unknown): void => {
    reported.push(error);
    store.shouldRespond = () => true;
  };
  await impatient.queue('mails').work(() => stop.abort(), { signal: stop.signal, onError });
  expect(reported[0]).toMatchObject({ code: 'TIMEOUT' });
});

test.each([
  ['on an attempt that runs alone', ['hangs', 'b']],
  ['while another waits to run alone', ['hangs', 'alone']],
])(
  'a job that hangs %s holds up its worker only for ttlMs',
  { tags: ['long'] },
  async (_, [first = '', second = '']) => {
    await withStore(async (db, store) => {
      const queue = db.queue('mails', { ...AT_ONCE, maxAttempts: 2 });
      for (const mail of [first, second]) await queue.push(mail);
      const held = await queue.take();
      await abandon(db, store, second === 'alone' ? await queue.take() : held);
      if (second === 'alone') await held[Symbol.asyncDispose]();
      const stop = new AbortController();
      const handle = async ({ entry }: Job): Promise<unknown> =>
        entry.text() === 'hangs' ? await once(stop.signal, 'abort') : stop.abort();
      await queue.work(handle, { concurrency: 2, ttlMs: 1_000, signal: stop.signal });
      expect(stop.signal.aborted).toBe(true);
    });
  },
);

test('a dead-letter job keeps its reason, whatever was thrown', async () => {
  const circle: Record<string, unknown> = Object.create(null);
  circle['self'] = circle;
  const reasons: readonly (readonly [unknown, string])[] = [
    [{ status: 500, message: 'plain' }, 'plain'],
    [{ status: 500 }, '{"status":500}'],
    [Object.assign(Object.create(null), { size: 1n }), '{"size":"1"}'],
    [circle, 'an object'],
    [Object.assign(new Error('replaced'), { message: { a: 1 } }), '{"a":1}'],
    [new AggregateError([new Error('v4'), new Error('v6')], ''), 'v4; v6'],
    [new AggregateError(['rejected'], 'all failed'), 'all failed: rejected'],
    [Object.assign(new RangeError('replaced'), { message: '' }), 'RangeError'],
    [undefined, 'undefined'],
    ['错'.repeat(400), '错'.repeat(166)],
    [`${'a'.repeat(499)}😀`, 'a'.repeat(499)],
    ['\0'.repeat(400), '\0'.repeat(83)],
  ];
  await withStore(async (db) => {
    const queue = db.queue('mails', { maxAttempts: 1 });
    for (const [thrown] of reasons) {
      await queue.push('a');
      await (await queue.take()).fail(thrown);
    }
    expect(await deadLettersOf(queue)).toEqual(reasons.map(([, reason]) => ['a', 1, reason]));
  });
});

test.each(['waiting/!', 'waiting/0!', 'waiting/0000000000000001-00000', 'idle/zzz', 'woken/zzz'])(
  'the stray key %s hides no job',
  async (stray) => {
    await withStore(async (db, store) => {
      const queue = db.queue('mails', AT_ONCE);
      await db.put(`~queue/mails#${stray}`, 'x');
      await queue.push('abandoned');
      await abandon(db, store, await queue.take());
      await (await queue.take()).done();
      await queue.push('due', { delayMs: 1 });
      advanceTo(store, 2);
      await (await queue.take()).done();
      expect(await queue.counts()).toEqual(EMPTY);
    });
  },
);

test.each([
  ['fail without waiting', (job: Job) => void job.fail('no'), 1],
  ['dispose without waiting', (job: Job) => void job[Symbol.asyncDispose](), 1],
  ['fail in vain', (job: Job) => job.fail('no', { signal: AbortSignal.abort() }).catch(() => {}), 1],
  ['done without waiting', (job: Job) => void job.done(), 0],
])('a handler that calls %s and returns has decided the attempt', async (_, end, delayed) => {
  await withStore(async (db) => {
    const queue = db.queue('mails');
    await queue.push('a');
    const stop = new AbortController();
    const errors: unknown[] = [];
    const handler = (job: Job): unknown => {
      stop.abort();
      return end(job);
    };
    await queue.work(handler, { signal: stop.signal, onError: (error) => errors.push(error) });
    expect([await queue.counts(), errors]).toEqual([{ ...EMPTY, delayed }, []]);
  });
});

test('a job is found whose id is as high as the revisions after a restore can be', async () => {
  await withStore(async (db) => {
    const queue = db.queue('mails');
    await db.put(`~queue/mails#item/${MAX_FIRST_REVISION}-00000`, 'a');
    await db.put(`~queue/mails#waiting/${MAX_FIRST_REVISION}-00000`, '{"attempts":0}');
    expect(await queue.counts()).toEqual({ ...EMPTY, waiting: 1 });
    expect((await queue.take()).id).toBe(String(MAX_FIRST_REVISION));
    expect(await queue.counts()).toEqual({ ...EMPTY, running: 1 });
  });
});

test('jobs can be read, listed and removed, unless they are running', async () => {
  await withStore(async (db) => {
    const queue = db.queue('mails');
    const pushes = await Promise.all(Array.from({ length: 40 }, () => queue.push('a', { type: 'mail' })));
    const [first = '', second = '', third = '', ...rest] = pushes.map(({ id }) => id);
    const { id: later } = await queue.push('b', { delayMs: 9 });
    await queue.take();
    expect(await queue.get(second)).toMatchObject({ status: 'waiting', type: 'mail', attempts: 0 });
    const listed = [];
    for await (const { id } of queue.list({ after: third })) listed.push(id);
    expect(listed).toEqual(rest);
    const removed = [];
    for (const id of [first, second, second, later]) removed.push(await queue.remove(id));
    expect(removed).toEqual([false, true, false, true]);
    expect([(await queue.get(first))?.status, await queue.get(second)]).toEqual(['running', undefined]);
  });
});

test('a job can be given back without an attempt, and failed for good with its cause, stack and time', async () => {
  await withStore(async (db, store) => {
    const queue = db.queue('mails');
    const { id } = await queue.push('a');
    await (await queue.take()).giveBack({ delayMs: 5 });
    expect(await queue.get(id)).toMatchObject({ status: 'delayed', attempts: 0 });
    advanceTo(store, 6);
    const error = new Error('not sent', { cause: new Error('rejected', { cause: 550 }) });
    const beforeMs = Date.now();
    await (await queue.take()).fail(error, { retry: false });
    const dead = await queue.get(id);
    expect(dead).toMatchObject({ status: 'dead', attempts: 1, error: 'not sent', cause: 'rejected: 550' });
    expect(dead?.stack).toContain('queue.test.ts');
    expect(dead?.failedAt?.getTime()).toBeGreaterThanOrEqual(beforeMs);
  });
});

test('a repeated push adds no job for dedupMs, and a stale fence adds none', async () => {
  await withStore(async (db, store) => {
    const queue = db.queue('mails');
    const fence = await db.lock('cron');
    const options = { dedupId: 'monday', dedupMs: 100, fence };
    const { id } = await queue.push('a', options);
    await (await queue.take()).done();
    advanceTo(store, 100);
    expect(await queue.push('a', options)).toEqual({ id, isDuplicate: true });
    advanceTo(store, 101);
    expect(await queue.push('a', options)).toMatchObject({ isDuplicate: false });
    await fence.release();
    await expect(queue.push('a', { fence })).rejects.toMatchObject({ code: 'FENCED' });
    expect(await queue.counts()).toEqual({ ...EMPTY, waiting: 1 });
  });
});

const JOB_ENDINGS: Readonly<Record<string, (db: Db, job: Job, store: StoreNode) => Promise<unknown>>> = {
  completes: (_, job) => job.done(),
  'completes in a transaction': (db, job) => db.transact((tx) => tx.complete(job)),
  'completes in a transaction, just before its worker dies': async (db, job, store) => {
    const id = (await db.get(job.waitQueue))?.lease ?? 0n;
    store.beforeWrite = ({ type }) => type === 'queueTake' && store.apply({ type: 'leaseRevoke', id });
    await db.transact((tx) => tx.complete(job));
  },
  'is removed from the dead-letter queue': async (db, job) => {
    await job.fail('no', { retry: false });
    await db.queue('mails').remove(job.id);
  },
  'is removed while waiting': async (db, job) => {
    await job.giveBack();
    await db.queue('mails').remove(job.id);
  },
  'is removed while delayed': async (db, job) => {
    await job.giveBack({ delayMs: 1_000 });
    await db.queue('mails').remove(job.id);
  },
  'is purged': async (db, job) => {
    await job.fail('no', { retry: false });
    await db.queue('mails').purge();
  },
};

for (const [ending, finish] of Object.entries(JOB_ENDINGS)) {
  test.each([50, 500])(
    `a dedupId for 100 ms is released on time if its job ${ending} at %i ms`,
    async (atMs) => {
      await withStore(async (db, store) => {
        const push = () => db.queue('mails').push('a', { dedupId: 'é#/1', dedupMs: 100 });
        const { id } = await push();
        advanceTo(store, atMs);
        expect(await push()).toEqual({ id, isDuplicate: true });
        await finish(db, await db.queue('mails').take(), store);
        if (atMs < 100 && !/is removed while|is purged/u.test(ending)) {
          expect(await push()).toEqual({ id, isDuplicate: true });
          advanceTo(store, 101);
        }
        expect(await leftovers(db)).toEqual([]);
        expect(await push()).toMatchObject({ isDuplicate: false });
      });
    },
  );
}

test('remove applies the deduplication rule of the status that the job has when it is deleted', async () => {
  await withStore(async (db, store) => {
    const queue = db.queue('mails');
    const { id } = await queue.push('a', { dedupId: 'a' });
    const job = await queue.take();
    expect(await queue.remove(id)).toBe(false);
    await job.fail('no', { retry: false });
    const stored = Buffer.from(job.waitQueue.split('/').at(-1) ?? '');
    let transactions = 0;
    store.beforeWrite = ({ type }) => {
      if (type === 'txn') transactions += 1;
      if (transactions === 2) {
        store.apply({ type: 'queueRetry', key: Buffer.from('~queue/mails#'), job: stored });
      }
    };
    expect(await queue.remove(id)).toBe(true);
    expect(await leftovers(db)).toEqual([]);
  });
});

test('a job has no release method, and a queue has no cancel method', async () => {
  await withStore(async (db) => {
    const queue = db.queue('mails');
    await queue.push('a');
    const job = await queue.take();
    expectTypeOf(job).not.toHaveProperty('release');
    expectTypeOf(queue).not.toHaveProperty('cancel');
    expect(['release' in job, 'cancel' in queue]).toEqual([false, false]);
  });
});

test('purge deletes all jobs except running ones and those that are pushed meanwhile', async () => {
  await withStore(async (db, store) => {
    const queue = db.queue('mails');
    await Promise.all(Array.from({ length: 300 }, () => queue.push('a')));
    await queue.push('b', { delayMs: 9 });
    const running = await queue.take();
    await (await queue.take()).fail('no', { retry: false });
    expect(await queue.purge({ status: 'delayed' })).toBe(1);
    let late: Promise<unknown> | undefined;
    store.beforeWrite = () => void (late ??= queue.push('late'));
    expect(await queue.purge()).toBe(299);
    await late;
    expect(await queue.counts()).toEqual({ ...EMPTY, waiting: 1, running: 1 });
    await running.done();
  });
});

test('a txn pushes its jobs only if it commits, across namespaces and codecs', async () => {
  await withStore(async (db, store) => {
    const users = db.namespace('users/').withCodec(json<{ tags: string[] }>());
    const queue = users.queue('mails');
    const send = () =>
      db.namespace('app/').txn({
        do: [
          { push: queue, value: { tags: ['a'] } },
          { push: queue, value: { tags: [] }, delayMs: 5 },
          { in: users, put: 'ada', value: { tags: ['b'] }, ifAbsent: true },
          { in: users, get: 'ada' },
        ],
      });
    const { revision, results } = await send();
    expect([results[0].id, results[1].id]).toEqual([`${revision}`, `${revision}-1`]);
    expect(results[3]?.value.tags).toEqual(['b']);
    await expect(send()).rejects.toMatchObject({ code: 'CONFLICT' });
    expect(await queue.counts()).toEqual({ ...EMPTY, waiting: 1, delayed: 1 });
    const when = [{ in: users, key: 'ada', value: { tags: ['b'] } }];
    expect((await db.txn({ when, do: [] })).succeeded).toBe(true);
    await using other = await connect(store.node.url);
    await expect(other.txn({ do: [{ in: users, get: 'ada' }] })).rejects.toThrow('the same client');
    await expect(other.txn({ do: [{ push: db.queue('a'), value: '' }] })).rejects.toThrow('the same client');
  });
});

test('transact pushes one job for each commit, and rejects queue.push only inside its function', async () => {
  await withStore(async (db) => {
    const queue = db.queue('mails');
    const counters = db.namespace('n/').withCodec(json<number>());
    const commits = Array.from({ length: 20 }, () =>
      db.transact(async (tx) => {
        tx.in(counters).put('a', ((await tx.in(counters).get('a'))?.value ?? 0) + 1);
        tx.push(queue, (await tx.get('n/a'))?.text() ?? '');
      }),
    );
    await Promise.all([...commits, queue.push('beside')]);
    const mistake = db.transact(async (tx) => await queue.push((await tx.get('n/a'))?.text() ?? ''));
    await expect(mistake).rejects.toThrow('use tx.push');
    expect([(await counters.get('a'))?.value, (await queue.counts()).waiting]).toEqual([20, 21]);
  });
});

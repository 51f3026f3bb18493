/**
 * The operations of queues in the reference model. `simulator/swarm/queue` and `test/property/kv` send them.
 */
import type { OperationOf, QueueName } from '../../../src/ops/index.ts';
import {
  type JobState,
  parseJobState,
  parseRunAtMs,
  parseStoredJobId,
  parseWorkerState,
  storedJobId,
  workerIdOf,
} from '../../../src/ops/queue-records.ts';
import {
  MAX_BYTES_PER_TAKE,
  MAX_JOBS_PER_TAKE,
  maxClaimsPerWorker,
  WORKER_SAMPLE_SIZE,
} from '../../../src/ops/queues.ts';
import type { KvRecord } from '../../../src/ops/records.ts';
import { recordsByLease } from './leases.ts';
import type { OperationModels } from './operation-model.ts';
import { jsonBytes, QueueDraft, utf8Text } from './queue-draft.ts';
import { bytesToText, type ModelState, NO_LEASE, nextRevision, textToBytes } from './state.ts';

type Take = OperationOf<'queueTake'>;

export const QUEUE_MODELS: OperationModels<QueueName> = {
  queuePush: {
    step(before, { type, key, value, settings, delayMs, dedupId, dedupMs }) {
      const draft = new QueueDraft(before);
      const queue = bytesToText(key);
      const dedup = dedupId.length === 0 ? null : `${queue}dedup/${bytesToText(dedupId)}`;
      const isReserved =
        dedup !== null &&
        (draft.get(dedup)?.deadlineMs !== undefined || draft.hasJob(queue, draft.text(dedup)));
      const first = isReserved ? parseStoredJobId(draft.text(dedup)) : null;
      if (first !== null) {
        return { state: before, response: { type, revision: before.revision, ...first, isDuplicate: true } };
      }
      const revision = nextRevision(before);
      const ordinal = draft
        .ids(`${queue}item/`)
        .filter((other) => other >= storedJobId(revision, 0) && other < storedJobId(revision + 1, 0)).length;
      const id = storedJobId(revision, ordinal);
      draft.put(`${queue}item/${id}`, value);
      const job = draft.parseJob(utf8Text(settings));
      const knowsTimeOfDay = before.rules !== '0.3' && before.clocks.latestTimeOfDayMs !== null;
      const runAtMs = knowsTimeOfDay ? parseRunAtMs(utf8Text(settings)) : undefined;
      if (runAtMs === undefined) draft.schedule(queue, id, job, delayMs);
      else draft.scheduleAt(queue, id, job, runAtMs);
      if (dedup !== null) draft.put(dedup, textToBytes(id), NO_LEASE, before.clusterTimeMs + dedupMs + 1);
      if (dedup !== null) draft.put(`${queue}dedupId/${id}`, dedupId);
      draft.wake(queue, 0);
      const response = { type, revision, pushRevision: revision, ordinal, isDuplicate: false };
      return { state: draft.finish(), response };
    },
    workload: [],
  },

  queueTake: {
    step(before, request) {
      const { type, lease, number } = request;
      if (!before.leases.has(lease)) return { code: 'LEASE_NOT_FOUND', lease };
      const draft = new QueueDraft(before);
      const queue = bytesToText(request.key);
      const workerKey = `${queue}worker/${workerIdOf(lease)}`;
      const last = draft.get(workerKey)?.version;
      const isCopy = number === last;
      const keys = recordsByLease(before, lease).map(({ key }) => bytesToText(key));
      const isNext =
        number === (last ?? 0) + 1 && keys.every((key) => last !== undefined && key.startsWith(queue));
      const lastClaimed = parseWorkerState(draft.text(workerKey)).claimed?.split(' ') ?? [];
      if (isCopy ? lastClaimed.length > request.maxJobs : !isNext) return { code: 'FENCED', current: null };
      const outcome = isCopy
        ? { rejected: [], isBlocked: false }
        : endAndClaim(draft, queue, request, before);
      const state = draft.finish(workerIdOf(lease));
      const token = draft.get(workerKey)?.modRevision ?? 0;
      const claimed = claimsOf(draft, queue, lease, token);
      const items = claimed.map(({ item }) => item);
      const states = claimed.map(({ job }) => jsonBytes(job));
      const isIdle = state.records.has(`${queue}idle/${workerIdOf(lease)}`);
      return {
        state,
        response: { type, revision: state.revision, token, items, states, isIdle, ...outcome },
      };
    },
    workload: [],
  },

  queueRetry: {
    step(before, { type, key, job }) {
      const draft = new QueueDraft(before);
      const queue = bytesToText(key);
      const id = bytesToText(job);
      const dead = `${queue}dead/${id}`;
      const wasDead = parseStoredJobId(id) !== null && before.records.has(dead);
      if (wasDead) {
        draft.schedule(queue, id, { ...draft.job(dead), attempts: 0 }, 0);
        draft.delete(dead);
      }
      const state = draft.finish();
      return { state, response: { type, revision: state.revision, wasDead } };
    },
    workload: [],
  },

  queuePause: {
    step(before, { type, key, isPaused }) {
      const draft = new QueueDraft(before);
      const queue = bytesToText(key);
      const wasPaused = before.records.has(`${queue}paused/`);
      if (isPaused) draft.create(`${queue}paused/`, textToBytes(''));
      if (wasPaused && !isPaused) {
        draft.delete(`${queue}paused/`);
        draft.wake(queue, Math.min(draft.ids(`${queue}waiting/`).length, MAX_JOBS_PER_TAKE));
      }
      const state = draft.finish();
      return { state, response: { type, revision: state.revision, wasPaused } };
    },
    workload: [],
  },
};

function claimsOf(
  draft: QueueDraft,
  queue: string,
  lease: bigint,
  token: number,
): { readonly item: KvRecord; readonly job: JobState }[] {
  return draft.ids(`${queue}running/`).flatMap((id) => {
    const claim = draft.get(`${queue}running/${id}`);
    const item = draft.get(`${queue}item/${id}`);
    const isWanted = claim?.lease === lease && claim.createRevision === token && item !== undefined;
    return isWanted ? [{ item, job: draft.job(`${queue}running/${id}`) }] : [];
  });
}

function endAndClaim(
  draft: QueueDraft,
  queue: string,
  request: Take,
  { clusterTimeMs: clusterMs, rules }: ModelState,
): { readonly rejected: readonly number[]; readonly isBlocked: boolean } {
  const { lease, ends } = request;
  const held = ends.filter(({ job }) => draft.get(`${queue}running/${bytesToText(job)}`)?.lease === lease);
  const endOf = new Map(held.map((end) => [bytesToText(end.job), end]));
  const claims = (): string[] =>
    draft.ids(`${queue}running/`).filter((id) => draft.get(`${queue}running/${id}`)?.lease === lease);
  const earlier = new Set(claims());
  const maxJobs = Math.min(request.maxJobs, maxClaimsPerWorker(request.key) - earlier.size + endOf.size);
  const dir = chooseDirectory(draft, queue, request, maxJobs);
  const limit = dir === 'suspect' ? Number(request.mayRunAlone) : Math.min(maxJobs, MAX_JOBS_PER_TAKE);
  const offered = draft.isPaused(queue) ? [] : draft.ids(`${queue}${dir}/`).slice(0, limit);
  const share =
    dir === 'suspect'
      ? 1
      : rules === '0.3'
        ? shareByLoad(draft, queue, workerIdOf(lease), earlier.size - endOf.size)
        : equalShare(draft, queue, request);
  const candidates = offered.slice(0, share).filter((id) => !endOf.has(id));
  const jobs = claimJobs(draft, queue, candidates, { dir, lease });
  const ids = claims().filter((id) => !earlier.has(id));
  draft.recordStarts(queue, dir, ids);
  const alone = `${queue}alone/${workerIdOf(lease)}`;
  if (dir === 'suspect' && !hasOneSlot(request)) draft.create(alone, textToBytes(''), lease);
  else draft.delete(alone);
  const worker = {
    ...parseWorkerState(utf8Text(request.worker)),
    clusterMs,
    claimed: ids.join(' ') || undefined,
  };
  draft.put(`${queue}worker/${workerIdOf(lease)}`, jsonBytes(worker), lease);
  for (const [id, { outcome, delayMs, failure }] of endOf) {
    const isDone = outcome === 'done' || !draft.hasJob(queue, id);
    if (isDone) draft.recordCompletion(draft.lastJobKey(queue, id), id);
    if (isDone) draft.deleteJob(queue, id);
    else if (outcome === 'givenBack') draft.schedule(queue, id, draft.job(`${queue}running/${id}`), delayMs);
    else draft.fail(queue, id, outcome, parseJobState(utf8Text(failure)));
    draft.delete(`${queue}running/${id}`);
  }
  const idle = `${queue}idle/${workerIdOf(lease)}`;
  const woken = `${queue}woken/${workerIdOf(lease)}`;
  const wantsMore = jobs.length < maxJobs && dir === 'waiting';
  const hasItsShare = share < (rules === '0.3' ? offered.length : limit) && jobs.length === share;
  const isOffered = hasItsShare ? draft.offersSuspect(queue) : draft.offersJob(queue);
  if (wantsMore && !isOffered) draft.create(idle, textToBytes(''), lease);
  else draft.delete(idle);
  draft.wake(queue, Number(jobs.length === 0 && draft.get(woken) !== undefined));
  draft.delete(woken);
  if (draft.ids(`${queue}woken/`).length === 0) {
    draft.wakeAtLeast(queue, Math.min(draft.ids(`${queue}waiting/`).length, MAX_JOBS_PER_TAKE));
  }
  return {
    rejected: ends.flatMap((end, at) => (held.includes(end) ? [] : [at])),
    isBlocked: limit === 0,
  };
}

/**
 * The share at level 0.4. Deals the waiting jobs in turns to the taker and the woken workers, and returns how
 * many the taker gets. Its turn comes first if it is woken or new, or if a suspect needs a worker; otherwise last.
 */
function equalShare(draft: QueueDraft, queue: string, { lease, number }: Take): number {
  const self = workerIdOf(lease);
  const woken = draft.ids(`${queue}woken/`);
  const others = woken.filter((id) => id !== self);
  if (others.length === 0) return Infinity;
  const isFirst = woken.includes(self) || number === 1 || draft.offersSuspect(queue);
  const turns = isFirst ? [self, ...others] : [...others, self];
  return draft.ids(`${queue}waiting/`).filter((_, at) => turns[at % turns.length] === self).length;
}

/**
 * The share at level 0.3. Deals the waiting jobs one by one to the least busy worker, and returns how many
 * `self` gets. It gets the first job, and wins ties.
 */
function shareByLoad(draft: QueueDraft, queue: string, self: string, load: number): number {
  const dirs = [`${queue}idle/`, `${queue}woken/`];
  const sample = dirs.flatMap((dir) => draft.sample(dir, WORKER_SAMPLE_SIZE));
  const loads = sample.filter((id) => id !== self).map((id) => draft.load(queue, id));
  if (loads.length === 0) return Infinity;
  const available = dirs.flatMap((dir) => draft.ids(dir));
  const jobs = (draft.ids(`${queue}waiting/`).length * sample.length) / available.length;
  let share = 1;
  for (let dealt = 1; dealt < jobs; dealt += 1) {
    const least = Math.min(...loads);
    if (load + share <= least) share += 1;
    else loads[loads.indexOf(least)] = least + 1;
  }
  return share;
}

function hasOneSlot({ maxJobs, mayRunAlone }: Take): boolean {
  return maxJobs === 1 && mayRunAlone;
}

function chooseDirectory(
  draft: QueueDraft,
  queue: string,
  request: Take,
  room: number,
): 'waiting' | 'suspect' {
  if (room === 0 || draft.isPaused(queue) || draft.ids(`${queue}suspect/`).length === 0) return 'waiting';
  if (request.prefersRegular && draft.ids(`${queue}waiting/`).length > 0) return 'waiting';
  const isAlone = draft.ids(`${queue}alone/`).includes(workerIdOf(request.lease));
  return isAlone || hasOneSlot(request) || draft.offersSuspect(queue) ? 'suspect' : 'waiting';
}

function claimJobs(
  draft: QueueDraft,
  queue: string,
  candidates: readonly string[],
  { dir, lease }: { readonly dir: string; readonly lease: bigint },
): readonly JobState[] {
  const jobs: JobState[] = [];
  let bytes = 0;
  for (const id of candidates) {
    const waiting = `${queue}${dir}/${id}`;
    const running = `${queue}running/${id}`;
    const item = draft.get(`${queue}item/${id}`);
    const job = draft.startedJob(waiting);
    if (item !== undefined && parseStoredJobId(id) !== null && draft.get(running) === undefined) {
      bytes += item.value.length + jsonBytes(job).length;
      if (jobs.length > 0 && bytes > MAX_BYTES_PER_TAKE) break;
      jobs.push(job);
      draft.put(running, jsonBytes(job), lease);
    }
    if (item === undefined) draft.deleteJob(queue, id);
    draft.delete(waiting);
  }
  return jobs;
}

/**
 * The schedules of a queue. Nodes do not run them: the SDK maintains one rule with transactions.
 *
 *   A schedule has exactly one job that no worker has claimed, which is its pending job.
 *
 * A call of `schedule` establishes the rule. A worker restores it when it has claimed the pending job, before
 * the handler starts. Running workers also check it periodically, because a worker can die in between, and an
 * operator can remove the job. The jobs of `run` are additional, and the rule ignores them.
 *
 * No occurrence gets two jobs while clocks differ by less than `MAX_CLOCK_SKEW_MS`. Every push is conditional
 * on the schedule's record, and is for a later occurrence than the last run.
 */
import { invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import { parseJobState, storedJobId } from '../../wire/keys/queue-keys.ts';
import type { TxnOperation } from '../../wire/messages/client-protocol.ts';
import { cronFields, nextOccurrenceMs } from '../arguments/cron.ts';
import type { Entry } from '../arguments/entry.ts';
import { PUSH_TARGET, type Pushable } from '../arguments/job-options.ts';
import { compareKeys } from '../arguments/keys.ts';
import { whyScheduleMisleads } from '../arguments/misleading-cron.ts';
import type { Value } from '../arguments/values.ts';
import type { CoordinationContext } from '../coordination/lock-handle.ts';
import type { ScheduleChange } from '../keyspace/schedule-changes.ts';
import { type AnyTxn, toTxn } from '../keyspace/txn-encode.ts';
import type { TxnStep } from '../keyspace/txn-types.ts';
import type { Call } from '../requests/call.ts';
import { type PushResult } from '../requests/responses.ts';
import { readLastRuns } from './last-runs.ts';
import {
  DRIFT_TOLERANCE_MS,
  type PendingJob,
  parseScheduleRecord,
  type ScheduleDefinition,
  type ScheduleInfo,
  type ScheduleRecord,
  type StoredSchedule,
  toScheduleInfo,
} from './schedule.ts';
import { countSkips, NO_SKIPS, reportSkips, type ScheduledRun } from './skips.ts';
import type { QueueStore } from './store.ts';

/** The writes that change a schedule, given the time of its last run. */
type Steps = (lastRunMs: number) => readonly TxnStep[];
/** Chooses the writes for the current state of a schedule; null if it needs none. */
type Plan = (stored: StoredSchedule | undefined, call: Call) => Promise<Steps | null>;

interface NextJob {
  readonly name: string;
  readonly stored: StoredSchedule | undefined;
  readonly definition: ScheduleDefinition;
  readonly value: Uint8Array;
  /** The runs of the schedule that this worker has claimed. */
  readonly runs: readonly ScheduledRun[];
}

/** The number of schedules that are read together. */
const PAGE_SCHEDULES = 100;
/** How long a run is remembered, and so the largest difference between clocks that cannot repeat it. */
const MAX_CLOCK_SKEW_MS = 600_000;
const PENDING_STATUSES = ['delayed', 'waiting'] as const;

export class QueueSchedules {
  readonly #queue: QueueStore<unknown>;
  readonly #keys: CoordinationContext['store'];
  /** Repairs have the client's own timeout. */
  readonly #background: Call;
  /** Where and when `repairIfDue` continues. All workers of one `Queue` object share it. */
  #nextRepair = { after: '', at: -Infinity };

  constructor(queue: QueueStore<unknown>) {
    this.#queue = queue;
    this.#keys = queue.context.store;
    this.#background = queue.context.root.base.untraced();
  }

  /** Returns the change that creates or updates a schedule. Throws if the pattern is invalid. */
  toUpsert(name: string, definition: ScheduleDefinition, value: Uint8Array): ScheduleChange {
    // An invalid pattern is reported even during an outage.
    nextOccurrenceMs(definition, this.#wallMs());
    const doubt = whyScheduleMisleads(definition);
    const plan: Plan = async (stored, call) => {
      // An application declares its schedules at every start, and must still start if one of them is stored.
      if (doubt !== null && (stored === undefined || !hasSameTimes(stored.record, definition))) {
        throw invalidArgumentError(doubt);
      }
      const isIdentical =
        stored?.pending !== undefined &&
        isSameDefinition(stored.record, definition) &&
        compareKeys(await this.#template(name, call), value) === 0;
      if (isIdentical) return null;
      return (lastRunMs) => [
        { put: this.#queue.key('template', name), value },
        // `unschedule` of 0.3 leaves this key.
        ...(stored === undefined ? [{ delete: this.#queue.key('lastJob', name) }] : []),
        ...this.#pushSteps({ name, stored, definition, value, runs: [] }, lastRunMs),
      ];
    };
    return this.#toChange(name, plan);
  }

  /** Returns the change that deletes a schedule with its pending job. It has no writes if there is no schedule. */
  toRemoval(name: string): ScheduleChange {
    const steps: Steps = (lastRunMs) => [
      ...(['schedule', 'template', 'lastJob'] as const).map((dir) => ({
        delete: this.#queue.key(dir, name),
      })),
      // A host with a slow clock could create the schedule again, and must not repeat a recent run. A run far
      // in the future came from a wrong clock, and is forgotten.
      Math.abs(lastRunMs - this.#wallMs()) < MAX_CLOCK_SKEW_MS
        ? this.#lastRunStep(name, lastRunMs, 0)
        : { delete: this.#queue.key('lastRun', name) },
    ];
    return {
      ...this.#toChange(name, async (stored) => (stored === undefined ? null : steps)),
      pushes: false,
    };
  }

  /** Commits a change, and starts again after a conflict. Returns false if there was nothing to change. */
  async commit({ prepare }: ScheduleChange, call: Call): Promise<boolean> {
    for (;;) {
      const txn = await prepare(call);
      if (txn.do.length === 0) return false;
      const response = await call.execute(txn);
      if (response.succeeded) return true;
    }
  }

  /** Adds a job of a schedule that is due now. The schedule's record and its pending job stay as they are. */
  async run(name: string, call: Call): Promise<PushResult> {
    const recordKey = this.#queue.key('schedule', name);
    for (;;) {
      const entry = await this.#keys(call).get(recordKey);
      if (entry === undefined) throw new QuorateError('NOT_FOUND', `there is no schedule "${name}"`);
      const { jobOptions } = parseScheduleRecord(entry.text());
      const value = await this.#template(name, call);
      const push = { ...jobOptions, push: this.#toPushable(name, Math.floor(this.#wallMs())), value };
      const when = [{ key: recordKey, modRevision: entry.modRevision }];
      const outcome = await this.#keys(call).txn({ when, do: [push] });
      if (outcome.succeeded) return outcome.results[0];
    }
  }

  async *list(call: Call): AsyncGenerator<ScheduleInfo> {
    for (let after: string | undefined = ''; after !== undefined;) {
      const page = await this.#readPage(after, call);
      const wallMs = this.#wallMs();
      const lastRuns = await readLastRuns(
        this.#queue,
        page.map(({ name }) => name),
        call,
      );
      yield* page.map((stored, at) => toScheduleInfo(stored, lastRuns[at], wallMs));
      after = page[PAGE_SCHEDULES - 1]?.name;
    }
  }

  /**
   * Gives a schedule its pending job if it has none, or replaces one that failovers or an outage have
   * postponed. Tells the `runs` that this worker has claimed how many occurrences were skipped.
   */
  async repair(name: string, runs: readonly ScheduledRun[] = []): Promise<void> {
    const plan: Plan = async (stored) => {
      if (stored === undefined) return null;
      // If another client has added the next job, the record still has to show that a run took the count.
      const takesSkips = reportSkips(stored.record.skips, runs) !== stored.record.skips;
      if (!needsRepair(stored) && !takesSkips) return null;
      const value = await this.#template(name, this.#background);
      const next = { name, stored, definition: stored.record, value, runs };
      return (lastRunMs) => this.#pushSteps(next, lastRunMs);
    };
    try {
      await this.commit(this.#toChange(name, plan), this.#background);
    } catch (cause) {
      if (!QuorateError.is(cause)) throw cause;
      const { code, message, outcome, details } = cause;
      throw new QuorateError(code, `cannot add the next job of schedule "${name}": ${message}`, {
        outcome,
        details,
        cause,
      });
    }
  }

  /**
   * Checks the next page of schedules, at most once per interval, so the load of a worker does not grow with
   * their number. An outage or a purge affects all of them, so a successful repair continues with the next
   * page. Never rejects.
   */
  async repairIfDue(intervalMs: number, onError: (error: unknown) => void): Promise<void> {
    const now = this.#queue.context.root.driver.now();
    if (now < this.#nextRepair.at) return;
    this.#nextRepair.at = now + intervalMs;
    for (let goesOn = true; goesOn;) {
      // The worker's own requests report an outage or a missing permission.
      const page = await this.#readPage(this.#nextRepair.after, this.#background).catch(() => null);
      if (page === null) return;
      const repairs = await Promise.allSettled(page.filter(needsRepair).map(({ name }) => this.repair(name)));
      for (const repair of repairs) if (repair.status === 'rejected') onError(repair.reason);
      this.#nextRepair.after = page[PAGE_SCHEDULES - 1]?.name ?? '';
      goesOn = this.#nextRepair.after !== '' && repairs.some(({ status }) => status === 'fulfilled');
    }
  }

  #toChange(name: string, plan: Plan): ScheduleChange {
    const prepare = async (call: Call): Promise<TxnOperation> =>
      toTxn(await this.#prepare(name, plan, call), this.#queue.context.view);
    return { queue: this.#queue.prefix, name, pushes: true, prepare };
  }

  /** Returns the writes that `plan` chooses for the current state of a schedule. They also delete the pending job. */
  async #prepare(name: string, plan: Plan, call: Call): Promise<AnyTxn<unknown>> {
    const recordKey = this.#queue.key('schedule', name);
    const lastRunKey = this.#queue.key('lastRun', name);
    const entry = await this.#keys(call).get(recordKey);
    const [stored] = await this.#withPendingJobs(entry === undefined ? [] : [entry], call);
    const when = [{ key: recordKey, modRevision: stored?.revision ?? 0 }];
    const toSteps = await plan(stored, call);
    if (toSteps === null) return { when, do: [] };
    // This is read after the job's state, so that its TTL cannot date from before the job started.
    const lastRun = await this.#keys(call).get(lastRunKey);
    when.push({ key: lastRunKey, modRevision: lastRun?.modRevision ?? 0 });
    const steps = [...toSteps(lastRunMsOf(stored, lastRun))];
    if (stored?.pending !== undefined) {
      const { key, modRevision } = stored.pending.state;
      when.push({ key, modRevision });
      steps.push({ delete: key }, { delete: this.#queue.key('item', storedJobId(stored.revision, 0)) });
    }
    return { when, do: steps };
  }

  /** Returns the steps that write a schedule's record and push its next job. */
  #pushSteps({ name, stored, definition, value, runs }: NextJob, lastRunMs: number): readonly TxnStep[] {
    const { cron, timezone, jobOptions } = definition;
    const wallMs = this.#wallMs();
    const isDue = stored !== undefined && hasDueJob(stored, wallMs);
    // A run that is due stays due, whatever changes. New times apply from the job after it.
    const occurrenceMs =
      stored?.pending !== undefined && (isDue || hasSameTimes(stored.record, definition))
        ? stored.record.occurrenceMs
        : nextOccurrenceMs(definition, Math.max(lastRunMs, wallMs));
    // If the last run is in this clock's future, waiting for the clock would stall the schedule for the whole
    // skew. Running at half the rate instead lets the clock catch up.
    const delayMs = isDue ? 0 : Math.max(0, Math.min(occurrenceMs - wallMs, 2 * (occurrenceMs - lastRunMs)));
    const skips = reportSkips(stored === undefined ? NO_SKIPS : countSkips(stored.record, wallMs), runs);
    const record: ScheduleRecord = { cron, timezone, jobOptions, occurrenceMs, skips };
    return [
      { put: this.#queue.key('schedule', name), value: JSON.stringify(record) },
      { ...jobOptions, push: this.#toPushable(name, occurrenceMs), value, delayMs },
      this.#lastRunStep(name, lastRunMs, delayMs),
    ];
  }

  #toPushable(name: string, occurrenceMs: number): Pushable<Value> {
    const target = {
      key: this.#queue.prefixBytes,
      view: this.#queue.context.view,
      settings: { schedule: name, occurrenceMs },
      wallMs: () => this.#wallMs(),
    };
    return { [PUSH_TARGET]: target };
  }

  /** `delayMs` is that of the next job. `lastRunMsOf` explains the TTL. */
  #lastRunStep(name: string, lastRunMs: number, delayMs: number): TxnStep {
    const ttlMs = delayMs + MAX_CLOCK_SKEW_MS;
    return { put: this.#queue.key('lastRun', name), value: String(lastRunMs), ttlMs };
  }

  async #readPage(after: string, call: Call): Promise<readonly StoredSchedule[]> {
    const range = { prefix: this.#queue.key('schedule') };
    const options = { after: this.#queue.key('schedule', after), limit: PAGE_SCHEDULES };
    const entries = await Array.fromAsync(this.#keys(call).scan(range, options));
    return await this.#withPendingJobs(entries, call);
  }

  async #withPendingJobs(entries: readonly Entry[], call: Call): Promise<readonly StoredSchedule[]> {
    // Reading the clock first keeps a slow response from looking like a postponed job.
    const wallMs = this.#wallMs();
    const stateKeys = entries.flatMap(({ modRevision }) =>
      PENDING_STATUSES.map((status) => this.#queue.key(status, storedJobId(modRevision, 0))),
    );
    const states = await this.#keys(call).getMany(stateKeys);
    return entries.map((entry, at) => {
      const record = parseScheduleRecord(entry.text());
      const [delayed, waiting] = states.slice(2 * at, 2 * at + 2);
      const lateMs =
        delayed?.remainingMs === undefined
          ? 0
          : delayed.remainingMs - Math.max(0, record.occurrenceMs - wallMs);
      const state = delayed ?? waiting;
      // A job with an error has started. It waits for a retry, or was requeued from the dead-letter queue.
      const isPending = state !== undefined && parseJobState(state.text()).error === undefined;
      const pending: PendingJob | undefined = isPending
        ? { status: delayed ? 'delayed' : 'waiting', state, lateMs }
        : undefined;
      const name = entry.key.slice(this.#queue.key('schedule').length);
      return { name, revision: entry.modRevision, record, pending };
    });
  }

  async #template(name: string, call: Call): Promise<Uint8Array> {
    return (await this.#keys(call).get(this.#queue.key('template', name)))?.value ?? new Uint8Array(0);
  }

  #wallMs(): number {
    return this.#queue.context.root.driver.instant()[1];
  }
}

/** A job is only ever moved to an earlier time, so workers whose clocks differ cannot undo each other. */
function needsRepair({ pending }: StoredSchedule): boolean {
  return pending === undefined || pending.lateMs > DRIFT_TOLERANCE_MS;
}

/**
 * Returns whether the time of the pending job has come, by the cluster's clock or by this host's. The job may
 * still be delayed: the leader has not moved it yet, or an outage has postponed it.
 */
function hasDueJob({ pending, record }: StoredSchedule, wallMs: number): boolean {
  return pending !== undefined && ((pending.state.remainingMs ?? 0) === 0 || record.occurrenceMs <= wallMs);
}

/**
 * Returns the latest occurrence whose job may have started; 0 if there was none recently.
 *
 * If the newest job is no longer pending, it has either started or been removed. No local clock can tell
 * which, but the TTL of `lastRun` runs on the same clock as the job's delay: while more than
 * `MAX_CLOCK_SKEW_MS` of it remains, the job cannot have started.
 */
function lastRunMsOf(stored: StoredSchedule | undefined, lastRun: Entry | undefined): number {
  const isDue = (lastRun?.remainingMs ?? 0) <= MAX_CLOCK_SKEW_MS;
  if (stored !== undefined && stored.pending === undefined && isDue) return stored.record.occurrenceMs;
  return Number(lastRun?.text()) || 0;
}

function hasSameTimes(a: ScheduleDefinition, b: ScheduleDefinition): boolean {
  return cronFields(a.cron).join(' ') === cronFields(b.cron).join(' ') && a.timezone === b.timezone;
}

function isSameDefinition(a: ScheduleDefinition, b: ScheduleDefinition): boolean {
  return hasSameTimes(a, b) && JSON.stringify(a.jobOptions) === JSON.stringify(b.jobOptions);
}

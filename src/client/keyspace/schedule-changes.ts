/** The changes of schedules in one run of a `transact` function. */
import { invalidArgumentError } from '../../wire/errors.ts';
import type { Compare, TxnOperation } from '../../wire/messages/client-protocol.ts';
import type { CronSpec } from '../arguments/cron.ts';
import type { ScheduledJobOptions } from '../arguments/job-options.ts';
import type { KeyspaceView } from '../arguments/keyspace-view.ts';
import type { Call } from '../requests/call.ts';
import { type CommitStep, isCommitWrite } from './write-buffer.ts';

/** The change of a schedule, whose arguments have been checked. */
export interface ScheduleChange {
  /** The key prefix of the queue, and the name of the schedule. */
  readonly queue: string;
  readonly name: string;
  /** Whether it may push a job. */
  readonly pushes: boolean;
  /** Reads the schedule, and returns the writes that change it, with the comparisons that they depend on. */
  readonly prepare: (call: Call) => Promise<TxnOperation>;
}

/** What a transaction needs to change the schedules of a queue. */
export interface ScheduleTarget<In> {
  readonly view: KeyspaceView<In, unknown>;
  upsert(name: string, spec: CronSpec, value: In, options: ScheduledJobOptions): ScheduleChange;
  remove(name: string): ScheduleChange;
}

/** Not a symbol, for the same reason as `VIEW_PROPERTY`. */
export const SCHEDULE_TARGET = '~scheduleTarget';

/** A queue returned by `db.queue`, as the argument of `tx.schedule` and `tx.unschedule`. */
export interface Schedulable<In> {
  /** @internal */
  readonly [SCHEDULE_TARGET]: ScheduleTarget<In>;
}

/** Throws unless `queue` is a queue of the client that `view` belongs to. */
export function scheduleTargetOf<In>(
  queue: Schedulable<In>,
  view: KeyspaceView<never, unknown>,
): ScheduleTarget<In> {
  const target = queue?.[SCHEDULE_TARGET];
  if (view.hasSameClient(target?.view)) return target;
  throw invalidArgumentError('a schedule requires a queue from the same client, such as db.queue("mails")');
}

export interface PreparedChanges {
  readonly when: readonly Compare[];
  readonly do: readonly CommitStep[];
}

export class ScheduleChanges {
  /** The last change of each schedule, by the prefix of its queue and its name. */
  readonly #changes = new Map<string, ScheduleChange>();

  get isEmpty(): boolean {
    return this.#changes.size === 0;
  }

  add(change: ScheduleChange): void {
    this.#changes.set(change.queue + change.name, change);
  }

  /**
   * Reads the schedules, and returns what the commit needs to change them. These steps must come before the
   * transaction's own pushes: workers, also those of 0.3, take the first job that the revision of a schedule's
   * record has pushed for its next job. So each queue can get only one schedule.
   */
  async prepare(call: Call): Promise<PreparedChanges> {
    const changes = [...this.#changes.values()];
    const nameByQueue = new Map<string, string>();
    for (const { queue, name } of changes.filter(({ pushes }) => pushes)) {
      if (nameByQueue.has(queue)) {
        throw invalidArgumentError(
          `a transaction can set only one schedule per queue, not both "${nameByQueue.get(queue)}" and "${name}"; use separate transactions or queues`,
        );
      }
      nameByQueue.set(queue, name);
    }
    const txns = await Promise.all(changes.map(({ prepare }) => prepare(call)));
    return {
      when: txns.flatMap(({ when }) => when),
      do: txns.map((txn) => txn.do.filter(isCommitWrite)).filter((steps) => steps.length > 0),
    };
  }
}

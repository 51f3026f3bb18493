/** The changes of schedules in one run of a `transact` function. */
import { invalidArgumentError } from '../../wire/errors.ts';
import type { Compare } from '../../wire/messages/client-protocol.ts';
import type { ScheduleChange } from '../arguments/job-options.ts';
import type { Call } from '../requests/call.ts';
import { type CommitStep, isCommitWrite } from './write-buffer.ts';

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

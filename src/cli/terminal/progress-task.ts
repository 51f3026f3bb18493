/** One step of a command, and how far it is. */
import { formatDuration, formatSize } from '../../base/format.ts';
import { escapeControlCharacters } from '../../base/printable.ts';
import type { ProgressStep } from '../../base/progress-step.ts';

export interface TaskOptions extends Omit<ProgressStep, 'done'> {
  /** Finds the total, if that has a cost. It is called only once the task is shown. */
  readonly countTotal?: () => Promise<number>;
}

export class ProgressTask implements Disposable {
  readonly label: string;
  readonly unit: string | undefined;
  detail: string | undefined;
  readonly #startedAtMs = performance.now();
  readonly #onChange: () => void;
  #countTotal: TaskOptions['countTotal'];
  #done = 0;
  #total: number | undefined;
  #state: 'running' | 'left' | 'finished' = 'running';

  constructor({ label, unit, total, detail, countTotal }: TaskOptions, onChange: () => void) {
    this.label = label;
    this.unit = unit;
    this.detail = detail;
    this.#total = total;
    this.#countTotal = countTotal;
    this.#onChange = onChange;
  }

  get done(): number {
    return this.#done;
  }

  /** Never less than `done`, since a total may be an estimate. */
  get total(): number | undefined {
    return this.#total === undefined ? undefined : Math.max(this.#total, this.#done);
  }

  get elapsedMs(): number {
    return performance.now() - this.#startedAtMs;
  }

  get isRunning(): boolean {
    return this.#state === 'running';
  }

  get isFinished(): boolean {
    return this.#state === 'finished';
  }

  /** Counts items that are complete. It is cheap enough to be called for each. */
  advance(count = 1): void {
    this.update(this.#done + count);
  }

  update(done: number, total = this.#total): void {
    this.#done = done;
    this.#total = total;
    this.#onChange();
  }

  markShown(): void {
    // If counting fails, the task goes on without a total.
    void this.#countTotal?.().then(
      (total) => (this.#total = total),
      () => {},
    );
    this.#countTotal = undefined;
  }

  /** Ends the task as complete, so that a later failure is not attributed to it. */
  finish(): void {
    this.#state = 'finished';
    this.#onChange();
  }

  /** Ends the task. It counts as complete only if it has reached its total. */
  [Symbol.dispose](): void {
    if (!this.isRunning) return;
    this.#state = this.#done === this.#total ? 'finished' : 'left';
    this.#onChange();
  }

  /** Returns, for example, `importing: 1,200 of 4,000 keys`. */
  describe(): string {
    const count = this.describeCount();
    return escapeControlCharacters(this.label) + (count === '' ? '' : `: ${count}`);
  }

  /** Returns, for example, `1,200 of 4,000 keys`; for a wait, its detail, if any. */
  describeCount(): string {
    const { unit, done, total } = this;
    if (unit === undefined) return escapeControlCharacters(this.detail ?? '');
    const amounts = total === undefined ? [done] : [done, total];
    if (unit === 'ms') return amounts.map((each) => formatDuration(each)).join(' of ');
    if (unit === 'bytes') return amounts.map((each) => formatSize(each)).join(' of ');
    return `${amounts.map((each) => each.toLocaleString('en-US')).join(' of ')} ${unit}`;
  }
}

/** One step of a command, and how far it is. */
import { formatSize } from '../../base/format.ts';
import { escapeControlCharacters } from '../../base/printable.ts';

export interface TaskOptions {
  /** What the command is doing, such as `importing`. It must fit after "stopped while". */
  readonly label: string;
  /** What is counted, in the plural, such as `keys`. `bytes` are shown as sizes. Omit it for a wait. */
  readonly unit?: string | undefined;
  /** Omit it if it is unknown. */
  readonly total?: number | undefined;
}

export class ProgressTask implements Disposable {
  readonly label: string;
  readonly unit: string | undefined;
  readonly #startedAtMs = performance.now();
  readonly #onChange: () => void;
  #done = 0;
  #total: number | undefined;
  #state: 'running' | 'left' | 'finished' = 'running';

  constructor({ label, unit, total }: TaskOptions, onChange: () => void) {
    this.label = label;
    this.unit = unit;
    this.#total = total;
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
    return escapeControlCharacters(count === '' ? this.label : `${this.label}: ${count}`);
  }

  /** Returns, for example, `1,200 of 4,000 keys`; for a wait, an empty string. */
  describeCount(): string {
    const { unit, done, total } = this;
    if (unit === undefined) return '';
    const amounts = total === undefined ? [done] : [done, total];
    if (unit === 'bytes') return amounts.map((each) => formatSize(each)).join(' of ');
    return `${amounts.map((each) => each.toLocaleString('en-US')).join(' of ')} ${unit}`;
  }
}

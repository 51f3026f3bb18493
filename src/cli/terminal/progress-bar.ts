/** Draws a task's progress in one line of a terminal. It is loaded only once a command has proved slow. */
import cliProgress, { type Options, type Params } from 'cli-progress';

import { formatDuration } from '../../base/format.ts';
import { escapeControlCharacters } from '../../base/printable.ts';
import type { OutputStream } from './io.ts';
import type { ProgressTask } from './progress-task.ts';
import { formatTableRow } from './table.ts';

const BAR_COLUMNS = 20;
/** Stays free for the `^C` that the terminal echoes. A line that has wrapped cannot be erased. */
const MARGIN_COLUMNS = 3;
/** The time left is estimated from this many calls of `update`. */
const ESTIMATE_UPDATES = 50;
/** An estimate from a shorter time can be off by hours. */
const MIN_ESTIMATE_MS = 500;

export class ProgressBar implements Disposable {
  readonly task: ProgressTask;
  /** `SingleBar` alone would return the cursor to where it began, which is wrong after Enter or Ctrl-Z. */
  readonly #screen: cliProgress.MultiBar;
  readonly #bar: cliProgress.SingleBar;

  constructor(terminal: OutputStream, task: ProgressTask) {
    this.task = task;
    this.#screen = new cliProgress.MultiBar({
      stream: terminal,
      format: (options, params) => this.#format(options, params),
      barsize: BAR_COLUMNS,
      etaBuffer: ESTIMATE_UPDATES,
      // `update` draws the bar, so the library's own timer hardly ever fires.
      fps: 1,
      forceRedraw: true,
      clearOnComplete: true,
      // Otherwise the library turns the terminal's wrapping off, and a killed command would leave it so.
      linewrap: true,
    });
    this.#bar = this.#screen.create(task.total ?? 0, task.done);
    this.#screen.update();
  }

  update(): void {
    this.#bar.setTotal(this.task.total ?? 0);
    this.#bar.update(this.task.done);
    this.#screen.update();
  }

  /** Erases the bar. */
  [Symbol.dispose](): void {
    this.#screen.stop();
  }

  /** Returns the most detailed line that fits. */
  #format(options: Options, params: Params): string {
    const { progress, maxWidth } = params;
    const { task } = this;
    const label = escapeControlCharacters(task.label);
    const count = task.describeCount();
    const time = this.#formatTime(params);
    const bar = `[${cliProgress.Format.BarFormat(progress, options)}]`;
    const lines = [
      ...(task.total === undefined ? [] : [`${label} ${bar} ${count}${time}`]),
      `${task.describe()}${time}`,
      ...(task.total === undefined ? [] : [`${label}: ${Math.floor(progress * 100)}%${time}`]),
      ...(task.unit === undefined ? [] : [`${count}${time}`]),
    ];
    const width = Math.max(1, maxWidth - MARGIN_COLUMNS);
    const line = lines.find(({ length }) => length <= width) ?? lines.at(-1) ?? '';
    return formatTableRow([line], [width], width);
  }

  /** Returns the time left, or while that is unknown, the time since the task began. */
  #formatTime({ eta, startTime }: Params): string {
    const { unit, done, total, elapsedMs } = this.task;
    if (unit === 'ms' && total !== undefined && done < total) return formatTimeLeft((total - done) / 1_000);
    // Without a rate, the library's estimate is a string.
    const hasEstimate = Date.now() - startTime >= MIN_ESTIMATE_MS && Number.isFinite(eta) && eta > 0;
    if (total !== undefined && hasEstimate) return formatTimeLeft(eta);
    return elapsedMs < 1_000 ? '' : ` (${formatDuration(elapsedMs - (elapsedMs % 1_000))})`;
  }
}

function formatTimeLeft(seconds: number): string {
  return `, ${formatDuration(Math.ceil(seconds) * 1_000)} left`;
}

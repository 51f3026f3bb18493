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
const ERASE_BELOW = '\u001B[J';

export class ProgressBar implements Disposable {
  readonly task: ProgressTask;
  readonly #terminal: OutputStream;
  readonly #bar: cliProgress.SingleBar;

  constructor(terminal: OutputStream, task: ProgressTask) {
    this.task = task;
    this.#terminal = terminal;
    this.#bar = new cliProgress.SingleBar({
      stream: terminal,
      format: (options, params) => this.#format(options, params),
      barsize: BAR_COLUMNS,
      etaBuffer: ESTIMATE_UPDATES,
      clearOnComplete: true,
      // Otherwise the library turns the terminal's wrapping off, and a killed command would leave it so.
      linewrap: true,
    });
    this.#bar.start(task.total ?? 0, task.done);
  }

  update(): void {
    this.#bar.setTotal(this.task.total ?? 0);
    this.#bar.update(this.task.done);
  }

  /** Erases the bar, also its copies that Enter has left on further lines. */
  [Symbol.dispose](): void {
    this.#bar.stop();
    this.#terminal.write(ERASE_BELOW);
  }

  /** Returns the most detailed line that fits. */
  #format(options: Options, { progress, eta, maxWidth }: Params): string {
    const { task } = this;
    const label = escapeControlCharacters(task.label);
    const count = task.describeCount();
    // Without a rate, the library's estimate is a string.
    const time =
      task.total !== undefined && Number.isFinite(eta) && eta > 0
        ? `, ${formatDuration(eta * 1_000)} left`
        : ` (${formatDuration(Math.max(1, Math.floor(task.elapsedMs / 1_000)) * 1_000)})`;
    const bar = `[${cliProgress.Format.BarFormat(progress, options)}]`;
    const lines = [
      ...(task.total === undefined ? [] : [`${label} ${bar} ${count}${time}`]),
      `${task.describe()}${time}`,
      ...(task.total === undefined ? [] : [`${label}: ${Math.floor(progress * 100)}%${time}`]),
      ...(count === '' ? [] : [`${count}${time}`]),
    ];
    const width = Math.max(1, maxWidth - MARGIN_COLUMNS);
    const line = lines.find(({ length }) => length <= width) ?? lines.at(-1) ?? '';
    return formatTableRow([line], [width], width);
  }
}

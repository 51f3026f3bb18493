/** Shows the progress of work that reports one step after another, such as a restore. */
import { escapeControlCharacters } from '../../base/printable.ts';
import type { ProgressListener, ProgressStep } from '../../base/progress-step.ts';
import type { OutputStream } from './io.ts';
import { PLAIN_LINE_MS, type Progress, progressOf } from './progress.ts';
import type { ProgressTask } from './progress-task.ts';

/** A backup or restore logs its progress once it has taken this long. */
export const LOG_DELAY_MS = 2_000;

export class ProgressSteps implements Disposable {
  readonly #progress: Progress;
  #task: ProgressTask | null = null;

  constructor(progress: Progress) {
    this.#progress = progress;
  }

  readonly progress: ProgressListener = (line, step) => {
    this.show(step);
    this.log(line);
  };

  /** A step with another label or unit completes the previous one. */
  readonly show = (step: ProgressStep): void => {
    if (this.#task?.label !== step.label || this.#task.unit !== step.unit) {
      this.finish();
      this.#task = this.#progress.start(step);
    }
    this.#task.detail = step.detail;
    this.#task.update(step.done ?? 0, step.total);
  };

  finish(): void {
    this.#task?.finish();
    this.#task = null;
  }

  log(_line: string): void {}

  [Symbol.dispose](): void {
    this.#task?.[Symbol.dispose]();
    this.#task = null;
  }
}

/** For backups, restores and migrations, which often run unattended: without a bar, they log a few lines. */
export class LoggedSteps extends ProgressSteps {
  readonly #stderr: OutputStream;
  readonly #hasTerminal: boolean;
  #logAtMs: number;
  #lastLine = '';

  constructor(stderr: OutputStream, delayMs = 0) {
    super(progressOf(stderr));
    this.#stderr = stderr;
    this.#hasTerminal = progressOf(stderr).hasTerminal;
    this.#logAtMs = performance.now() + delayMs;
  }

  override log(line: string): void {
    if (this.#hasTerminal || performance.now() < this.#logAtMs || line === this.#lastLine) return;
    this.#logAtMs = performance.now() + PLAIN_LINE_MS;
    this.#lastLine = line;
    this.#stderr.write(`${escapeControlCharacters(line)}\n`);
  }

  /** Prints a message. The next line is then logged without waiting for the interval. */
  notice(line: string): void {
    this.#stderr.write(`${line}\n`);
    if (this.#lastLine !== '') this.#logAtMs = 0;
    this.#lastLine = '';
  }
}

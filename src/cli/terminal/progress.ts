/** Shows how far a slow command is, if standard error is a terminal. */
import { unescaped } from './escaping-stream.ts';
import { markProgressShown } from './interrupted-change.ts';
import type { Io, OutputStream } from './io.ts';
import type { ProgressBar } from './progress-bar.ts';
import { ProgressTask, type TaskOptions } from './progress-task.ts';
import { SharedTerminal } from './shared-terminal.ts';

const REFRESH_MS = 200;
/** Where a line cannot be rewritten, a new one is printed this often. */
export const PLAIN_LINE_MS = 5_000;

const byStderr = new WeakMap<OutputStream, Progress>();

/** Returns the progress of the command that has this standard error. Without a terminal, it shows nothing. */
export function progressOf(stderr: OutputStream): Progress {
  return byStderr.get(unescaped(stderr)) ?? new Progress();
}

export class Progress implements Disposable {
  readonly #cleanup = new DisposableStack();
  readonly #terminal: SharedTerminal | null = null;
  readonly #isDumb: boolean;
  /** Oldest first. The last one that is running is shown. */
  #tasks: readonly ProgressTask[] = [];
  #library: typeof import('./progress-bar.ts') | null = null;
  #bar: ProgressBar | null = null;
  #pauses = 0;
  #refreshAtMs = 0;
  #hasShown = false;

  /** Only `runProgram` passes `io`. Commands use `CommandContext.progress` or `progressOf`. */
  constructor(io?: Io) {
    this.#isDumb = io?.env['TERM'] === 'dumb';
    if (io?.stderr.isTTY !== true) return;
    this.#terminal = this.#cleanup.use(new SharedTerminal(io, () => this.#hide()));
    byStderr.set(io.stderr, this);
    const timer = setInterval(() => this.#refresh(), REFRESH_MS).unref();
    // A second Ctrl-C ends the process at once.
    const onExit = (): void => this.reportStop({ isInterrupted: true });
    process.on('exit', onExit);
    this.#cleanup.defer(() => {
      process.off('exit', onExit);
      clearInterval(timer);
      byStderr.delete(io.stderr);
    });
  }

  get hasTerminal(): boolean {
    return this.#terminal !== null;
  }

  /** Starts a task, which is shown instead of the earlier ones until it is disposed of. */
  start(options: TaskOptions): ProgressTask {
    const task = new ProgressTask(options, () => {
      if (!task.isRunning && this.#bar?.task === task) this.#hide();
      // A busy command can keep the timer from firing.
      if (task.isRunning) this.#refresh();
    });
    this.#tasks = [...this.#tasks.filter(({ isRunning }) => isRunning), task];
    return task;
  }

  /** Yields `items` as a task. An item counts once the caller asks for the next one. */
  async *track<Item>(
    items: AsyncIterable<Item> | Iterable<Item>,
    options: TaskOptions,
    sizeOf: (item: Item) => number = () => 1,
  ): AsyncGenerator<Item> {
    using task = this.start(options);
    for await (const item of items) {
      yield item;
      task.advance(sizeOf(item));
    }
    task.finish();
  }

  /** Shows nothing until the result is disposed of: while the user types, or another process prints. */
  pause(): Disposable {
    this.#hide();
    this.#pauses += 1;
    return {
      [Symbol.dispose]: () => {
        this.#pauses -= 1;
        this.#terminal?.markLineEnded();
      },
    };
  }

  /** Keeps showing progress after output to a pipe. For binary data, which no reader prints. */
  ignorePipe(): void {
    this.#terminal?.ignorePipe();
  }

  /** Ends all progress, and says how far the command got, unless it has failed too early for that to matter. */
  reportStop({ isInterrupted }: { readonly isInterrupted: boolean }): void {
    const task = this.#tasks.findLast((each) => !each.isFinished && each.describeCount() !== '');
    this[Symbol.dispose]();
    if (task === undefined || !(isInterrupted || (this.#hasShown && task.done > 0))) return;
    this.#terminal?.printLine(`stopped while ${task.describe()}`);
  }

  [Symbol.dispose](): void {
    this.#hide();
    this.#tasks = [];
    this.#cleanup.dispose();
  }

  #refresh(): void {
    const terminal = this.#terminal;
    if (terminal === null || this.#cleanup.disposed || performance.now() < this.#refreshAtMs) return;
    this.#refreshAtMs = performance.now() + REFRESH_MS / 2;
    const task = this.#tasks.findLast(({ isRunning }) => isRunning);
    if (task === undefined || this.#pauses > 0 || !terminal.isFree) return this.#hide();
    task.markShown();
    this.#hasShown = true;
    markProgressShown();
    if (this.#isDumb) {
      this.#refreshAtMs = performance.now() + PLAIN_LINE_MS;
      terminal.printLine(task.describe());
    } else if (this.#library === null) {
      void import('./progress-bar.ts').then((library) => (this.#library = library));
    } else if (this.#bar?.task === task) {
      this.#bar.update();
    } else {
      this.#hide();
      this.#bar = new this.#library.ProgressBar(terminal.stream, task);
    }
  }

  #hide(): void {
    this.#bar?.[Symbol.dispose]();
    this.#bar = null;
  }
}

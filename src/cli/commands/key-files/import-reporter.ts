/** Shows the phases of an import, and says when clients can see a part of it. */
import type { ImportProgress } from '../../../client/import/index.ts';
import type { CommandContext } from '../../arguments/context.ts';
import type { ProgressTask } from '../../terminal/progress-task.ts';

export function tooLargeNotice(changes: number): string {
  return `${changes} changes do not fit into one transaction, so clients can see a partial import`;
}

export class ImportReporter implements Disposable {
  readonly #context: CommandContext;
  #task: ProgressTask;
  #last: ImportProgress = { phase: 'compare', done: 0 };

  /** `keys` is the number of keys in the file, if it is known. */
  constructor(context: CommandContext, keys: number | undefined) {
    this.#context = context;
    this.#task = context.progress.start({ label: 'checking the input', unit: 'keys', total: keys });
  }

  update(next: ImportProgress): void {
    if (next.phase !== this.#last.phase) {
      this.#task.finish();
      if (next.phase === 'write' && !next.atomic) {
        this.#context.printNotice(
          `${tooLargeNotice(next.total)}; the revision before it is ${next.startRevision}`,
        );
      }
      this.#task = this.#context.progress.start(
        next.phase === 'write'
          ? { label: 'importing', unit: 'changes', total: next.total }
          : { label: 'finding the keys to prune', unit: 'keys' },
      );
    }
    this.#last = next;
    this.#task.update(next.done);
  }

  finish(): void {
    this.#task.finish();
  }

  /** Says how far a failed import in several transactions got. A script's log needs this too. */
  reportPartialImport(): void {
    if (this.#last.phase !== 'write' || this.#last.atomic) return;
    this.#task.finish();
    const { done, total, startRevision } = this.#last;
    // A rerun reports a later revision, which has a part of this import.
    this.#context.printNotice(
      `the import stopped after at least ${done} of ${total} changes; run it again to finish it, or return to revision ${startRevision} to undo it`,
    );
  }

  [Symbol.dispose](): void {
    this.#task[Symbol.dispose]();
  }
}

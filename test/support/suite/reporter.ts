/**
 * Vitest's reporter for the test commands. Vitest counts a test that is not selected as skipped; this
 * reporter leaves such tests out, and writes the outcomes of the others to a file.
 */
import { writeFileSync } from 'node:fs';
import { DefaultReporter, type TestModule } from 'vitest/node';

import type { Outcome } from './summary.ts';

const SLOW_MS = 2_000;
const PROGRESS_INTERVAL_MS = 10_000;
const ERROR_CHARACTERS = 1_000;

interface ReporterOptions {
  readonly outcomesFile: string;
  /** True if the long tests are not selected. */
  readonly short: boolean;
}

export class Reporter extends DefaultReporter {
  readonly #outcomesFile: string;
  readonly #short: boolean;
  /** The start time of each running file. */
  readonly #running = new Map<TestModule, number>();
  /** Fires only while no file finishes. */
  readonly #progressTimer = setInterval(() => this.#printProgress(), PROGRESS_INTERVAL_MS).unref();

  constructor({ outcomesFile, short }: ReporterOptions) {
    super({ summary: false });
    this.#outcomesFile = outcomesFile;
    this.#short = short;
  }

  override onTestModuleCollected(file: TestModule): void {
    super.onTestModuleCollected(file);
    this.#running.set(file, performance.now());
  }

  override onTestModuleEnd(file: TestModule): void {
    super.onTestModuleEnd(file);
    this.#running.delete(file);
    this.#progressTimer.refresh();
  }

  #printProgress(): void {
    for (const [file, startMs] of this.#running) {
      const total = outcomesOf(file, this.#short).length;
      const done = total - [...file.children.allTests('pending')].length;
      const elapsed = seconds(performance.now() - startMs);
      this.log(`  running ${file.relativeModuleId} (${done} of ${total} tests done, ${elapsed})`);
    }
  }

  override printTestModule(file: TestModule): void {
    const outcomes = outcomesOf(file, this.#short);
    if (outcomes.length === 0 && file.state() !== 'failed') return;
    const counts = ['passed', 'failed', 'skipped'].flatMap((state) => {
      const count = outcomes.filter((each) => each.state === state).length;
      return count === 0 ? [] : [`${count} ${state}`];
    });
    const took = seconds(file.diagnostic().duration);
    this.log(`${this.getStateSymbol(file)} ${file.relativeModuleId} (${[...counts, took].join(', ')})`);
    for (const { state, title, durationMs } of outcomes) {
      if (state === 'failed') this.log(`    FAILED ${title}`);
      else if (durationMs >= SLOW_MS) this.log(`    ${seconds(durationMs)} ${title}`);
    }
    // Vitest prints the errors only at the end, which can be an hour later.
    for (const failed of [
      file.errors(),
      ...[...file.children.allTests('failed')].map((test) => test.result().errors),
    ]) {
      for (const { message } of failed ?? []) this.log(`      ${message.slice(0, ERROR_CHARACTERS)}`);
    }
  }

  /** Vitest calls this after it has printed the errors. The test command prints the summary. */
  override reportTestSummary(): void {
    const outcomes = this.ctx.state.getTestModules().flatMap((file) => outcomesOf(file, this.#short));
    writeFileSync(this.#outcomesFile, JSON.stringify(outcomes));
  }
}

function outcomesOf(file: TestModule, short: boolean): Outcome[] {
  return [...file.children.allTests()]
    .filter(({ tags }) => !(short && tags.includes('long')))
    .map((test) => {
      const result = test.result();
      return {
        file: file.relativeModuleId,
        title: test.fullName,
        tags: test.tags,
        // A test stays pending if its process crashes.
        state: result.state === 'pending' ? 'failed' : result.state,
        note: result.state === 'skipped' ? (result.note ?? null) : null,
        durationMs: test.diagnostic()?.duration ?? 0,
      };
    });
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

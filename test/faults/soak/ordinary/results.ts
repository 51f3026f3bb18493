/** Collects what the long run sees, and writes it to a directory while the run goes on. */
import { appendFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

import type { SupervisedProcess } from '../../../support/harness/supervised-process.ts';
import { table } from '../../../support/trials/figures.ts';
import { plot } from './plot.ts';
import type { ProgramMessage } from './programs/program.ts';
import { evaluate, RESOURCES, type Resource, type Series } from './resources.ts';

export interface RunOptions {
  readonly seed: number;
  readonly durationMs: number;
  readonly faultEveryMs: number;
  readonly out: string;
  readonly commit: string;
  readonly goProgram: string;
}

export const MIB = 1_048_576;
const MAX_VIOLATIONS_PER_SOURCE = 20;
/** Longer than a fault and the restart after it, and shorter than the default time until the next fault. */
const MAX_PAUSE_MS = 150_000;
/** From this duration on, every resource must get a verdict. */
const DECISIVE_MS = 3_600_000;

export class Results {
  readonly options: RunOptions;
  readonly faults: { readonly atMs: number; readonly isShown: boolean }[] = [];
  historyFullAtMs: number | null = null;
  readonly #startedAtMs = performance.now();
  readonly #startedAt = new Date().toISOString();
  readonly #activities = new Map<string, { count: number; lastAtMs: number; longestPauseMs: number }>();
  readonly #errors = new Map<string, number>();
  readonly #violations = new Map<string, Set<string>>();
  readonly #series = new Map<string, Series>();

  constructor(options: RunOptions) {
    this.options = options;
  }

  get nowMs(): number {
    return Math.round(performance.now() - this.#startedAtMs);
  }

  note(text: string): void {
    const line = `${new Date().toISOString()} ${(this.nowMs / 60_000).toFixed(1).padStart(5)} min  ${text}\n`;
    appendFileSync(this.#file('events.log'), line);
    process.stdout.write(line);
  }

  violation(source: string, text: string): void {
    const known = this.#violations.get(source) ?? new Set();
    if (known.has(text) || known.size === MAX_VIOLATIONS_PER_SOURCE) return;
    this.#violations.set(source, known.add(text));
    this.note(`VIOLATION ${source}: ${text}`);
  }

  /** Runs a step. Its failure is a violation, and the run goes on. */
  async attempt(what: string, step: () => Promise<void>): Promise<void> {
    await step().catch((error: unknown) => this.violation(what, String(error)));
  }

  /** Names activities that must go on for the whole run. */
  expect(activities: readonly string[]): void {
    for (const name of activities) {
      this.#activities.set(name, { count: 0, lastAtMs: this.nowMs, longestPauseMs: 0 });
    }
  }

  idleSince(atMs: number): readonly string[] {
    return [...this.#activities].filter(([, { lastAtMs }]) => lastAtMs <= atMs).map(([name]) => name);
  }

  checkProgress(): void {
    for (const name of this.idleSince(this.nowMs - MAX_PAUSE_MS)) {
      this.violation(name, `none for ${MAX_PAUSE_MS / 1_000} s`);
    }
  }

  receive(program: string, message: ProgramMessage): void {
    switch (message.type) {
      case 'done':
        return this.#count(message.activity, message.count);
      case 'violation':
        return this.violation(program, message.text);
      case 'heap':
        return this.sample(program, 'heap', message.bytes / MIB);
      case 'error': {
        const name = `${program}: ${message.code}`;
        this.#errors.set(name, (this.#errors.get(name) ?? 0) + 1);
      }
    }
  }

  sample(process: string, resource: Resource, value: number, bound?: number): void {
    const point = { atMs: this.nowMs, value, bound };
    appendFileSync(this.#file('samples.jsonl'), `${JSON.stringify({ process, resource, ...point })}\n`);
    // What etcd's client libraries need is not Quorate's doing.
    if (process.startsWith('etcd') || point.atMs > this.options.durationMs) return;
    const series = this.#series.get(`${resource} ${process}`) ?? { process, resource, points: [] };
    series.points.push(point);
    this.#series.set(`${resource} ${process}`, series);
  }

  /** Moves the new lines of a log to its file, without the messages for `receive`, and returns them. */
  saveLog({ id, log }: SupervisedProcess): readonly string[] {
    const lines = log.splice(0).filter((line) => !line.startsWith('{"type":'));
    if (lines.length > 0) appendFileSync(this.#file(`${id}.log`), `${lines.join('\n')}\n`);
    return lines;
  }

  /** Writes the plot and the report, and returns the report. */
  write(state: 'not finished' | 'passed' | 'FAILED'): string {
    const { seed, commit, durationMs } = this.options;
    const title = `${durationMs / 60_000} minutes of ordinary use`;
    const evaluated = this.#evaluated();
    const full = this.historyFullAtMs;
    const report = [
      `# ${title}: ${state}`,
      `Started ${this.#startedAt}, commit ${commit}, Node.js ${process.versions.node}, seed ${seed}.`,
      `${this.faults.length} faults, of which ${this.faults.filter(({ isShown }) => isShown).length} show in the harness's counters.`,
      full === null
        ? 'The history is not full.'
        : `The history was full after ${(full / 60_000).toFixed(1)} minutes.`,
      ...[...this.#violations].flatMap(([source, texts]) =>
        [...texts].map((text) => `- **${source}**: ${text}`),
      ),
      table([
        ['activity', 'count', 'longest pause, s'],
        ...[...this.#activities].map(([name, each]) => [
          name,
          String(each.count),
          (each.longestPauseMs / 1_000).toFixed(1),
        ]),
      ]),
      table([['failed calls', 'count'], ...[...this.#errors].map((row) => row.map(String))]),
      table([
        [
          'resource',
          'process',
          'median of the middle third',
          'of the last third',
          'peak',
          'bound',
          'verdict',
        ],
        ...evaluated.map(({ resource, process, middleMedian, lastMedian, peak, points, verdict }) => [
          RESOURCES[resource].title,
          process,
          ...[middleMedian, lastMedian, peak, points.at(-1)?.bound ?? Number.NaN].map((value) =>
            Number.isNaN(value) ? '–' : value.toFixed(0),
          ),
          verdict,
        ]),
      ]),
    ].join('\n\n');
    writeFileSync(this.#file('report.md'), `${report}\n`);
    writeFileSync(
      this.#file('long-run.svg'),
      plot({ title, durationMs, series: evaluated, faults: this.faults }),
    );
    return report;
  }

  /** Checks the resources, prints the report, and returns true if the run has passed. */
  finish(): boolean {
    for (const { process, resource, verdict } of this.#evaluated()) {
      if (verdict === 'grows' || (verdict === 'undecided' && this.options.durationMs >= DECISIVE_MS)) {
        this.violation(`${resource} of ${process}`, verdict);
      }
    }
    if (!this.#series.has('disk n1')) this.violation('samples', 'n1 has none');
    if (2 * this.faults.filter(({ isShown }) => isShown).length < this.faults.length) {
      this.violation('faults', 'most had no effect');
    }
    const hasPassed = this.#violations.size === 0;
    process.stdout.write(`\n${this.write(hasPassed ? 'passed' : 'FAILED')}\n\n`);
    this.note(`${hasPassed ? 'passed' : 'FAILED'}; results in ${this.options.out}`);
    return hasPassed;
  }

  #count(name: string, count: number): void {
    const activity = this.#activities.get(name);
    if (activity === undefined) throw new Error(`the activity "${name}" is not expected`);
    if (count === 0) return;
    activity.count += count;
    activity.longestPauseMs = Math.max(activity.longestPauseMs, this.nowMs - activity.lastAtMs);
    activity.lastAtMs = this.nowMs;
  }

  #evaluated() {
    return [...this.#series]
      .toSorted(([a], [b]) => a.localeCompare(b))
      .map(([, series]) => ({
        ...series,
        ...evaluate(series, this.options.durationMs, this.historyFullAtMs),
      }));
  }

  #file(name: string): string {
    return path.join(this.options.out, name);
  }
}

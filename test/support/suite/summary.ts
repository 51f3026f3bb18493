/** The last lines of a test command, and its verdict. */

/** The outcome of one test, or of one step such as the build. */
export interface Outcome {
  readonly file: string;
  readonly title: string;
  readonly state: 'passed' | 'failed' | 'skipped';
  readonly tags: readonly string[];
  /** The reason that a test gave when it skipped itself. */
  readonly note: string | null;
  readonly durationMs: number;
}

export interface Run {
  readonly outcomes: readonly Outcome[];
  /** The reason for each capability that is missing. */
  readonly lacks: Readonly<Record<string, string | undefined>>;
  /** True if a skip counts as a failure. */
  readonly strict: boolean;
}

interface Summary {
  readonly lines: readonly string[];
  readonly green: boolean;
}

/**
 * Lists the skipped tests by reason, and the failed ones. The last line is `N passed, N failed`, followed by
 * `, N skipped` if there are any.
 */
export function summarize({ outcomes, lacks, strict }: Run): Summary {
  const skips = new Map<string, Outcome[]>();
  const failures: Outcome[] = [];
  for (const outcome of outcomes) {
    if (outcome.state === 'passed') continue;
    const reason = outcome.state === 'skipped' ? reasonOf(outcome, lacks) : null;
    // Vitest also skips the tests of a file whose `beforeAll` has thrown. They have no reason.
    if (reason === null) failures.push(outcome);
    else skips.set(reason, [...(skips.get(reason) ?? []), outcome]);
  }
  const skipped = [...skips.values()].flat().length;
  const passed = outcomes.length - failures.length - skipped;
  const failed = failures.length + (strict ? skipped : 0);
  const lines = [
    ...[...skips].flatMap(([reason, tests]) => [
      `${strict ? 'FAILED under --strict' : 'skipped'}, ${reason}`,
      ...countsByFile(tests),
    ]),
    ...failures.map(({ file, title }) => `FAILED ${file}: ${title}`),
    `${passed} passed, ${failed} failed${skipped > 0 && !strict ? `, ${skipped} skipped` : ''}`,
  ];
  return { lines, green: failed === 0 };
}

function reasonOf({ tags, note }: Outcome, lacks: Run['lacks']): string | null {
  const missing = tags.find((tag) => lacks[tag] !== undefined);
  return missing === undefined ? note : `no ${missing}: ${lacks[missing]}`;
}

function countsByFile(tests: readonly Outcome[]): string[] {
  return [...new Set(tests.map(({ file }) => file))].toSorted().map((file) => {
    const count = tests.filter((each) => each.file === file).length;
    return `    ${file} (${count} ${count === 1 ? 'test' : 'tests'})`;
  });
}

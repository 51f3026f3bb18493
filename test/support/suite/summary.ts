/**
 * The last lines of a test command, and its verdict.
 * @typedef {object} Outcome of one test, or of one step such as the build
 * @property {string} file
 * @property {string} title
 * @property {'passed' | 'failed' | 'skipped'} state
 * @property {readonly string[]} tags
 * @property {string | null} note the reason that a test gave when it skipped itself
 * @property {number} durationMs
 * @typedef {object} Run
 * @property {readonly Outcome[]} outcomes
 * @property {Readonly<Record<string, string | undefined>>} lacks the reason for each capability that is
 *   missing
 * @property {boolean} strict a skip counts as a failure
 */

/**
 * Lists the skipped tests by reason, and the failed ones. The last line is `N passed, N failed`, followed by
 * `, N skipped` if there are any.
 * @param {Run} run @returns {{ readonly lines: readonly string[], readonly green: boolean }}
 */
export function summarize({ outcomes, lacks, strict }) {
  /** @type {Map<string, Outcome[]>} */
  const skips = new Map();
  /** @type {Outcome[]} */
  const failures = [];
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

/** @param {Outcome} outcome @param {Run['lacks']} lacks */
function reasonOf({ tags, note }, lacks) {
  const missing = tags.find((tag) => lacks[tag] !== undefined);
  return missing === undefined ? note : `no ${missing}: ${lacks[missing]}`;
}

/** @param {readonly Outcome[]} tests */
function countsByFile(tests) {
  return [...new Set(tests.map(({ file }) => file))].toSorted().map((file) => {
    const count = tests.filter((each) => each.file === file).length;
    return `    ${file} (${count} ${count === 1 ? 'test' : 'tests'})`;
  });
}

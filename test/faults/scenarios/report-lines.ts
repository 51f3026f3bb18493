/** Formats a report as a few lines of text. */
import { failuresIn, type Measure, type Report } from './scenario.ts';
import { LATE_STEPS } from './scenario-context.ts';

export function reportLines(report: Report): string {
  const { scenario, operations, acknowledged, rejected, unknown, seconds } = report;
  const head = `${scenario.name}: ${verdictOf(report)} (the test took ${Math.round(seconds * 1_000)} ms)`;
  const counts = `  ${operations} operations: ${acknowledged} succeeded, ${rejected} rejected, ${unknown} with an unknown outcome`;
  const service = `  in the whole run: ${report.leaderChanges} leader changes, and at most ${Math.round(report.longestGapMs)} ms without a write`;
  const lateMs = Math.round(report.machineLateMs);
  const late = `  timers of this machine were up to ${lateMs} ms late, so each time limit is extended by ${LATE_STEPS * lateMs} ms`;
  const measures = report.measures.map((measure) => `  ${measureText(measure)}`);
  const violations = failuresIn(report).map((violation) => `  ✗ ${violation}`);
  return [head, counts, service, ...measures, late, ...violations].join('\n    ');
}

function verdictOf({ violations, misses }: Report): string {
  if (violations.length > 0) return 'FAILED';
  return misses.length > 0 ? 'safe, but missed a limit' : 'the guarantee held';
}

export function measureText({ what, value, unit, atMost, atLeast }: Measure): string {
  const show = (amount: number): string => `${Math.round(amount)} ${unit}`.trimEnd();
  const promised = [
    ...(atMost === null ? [] : [`at most ${show(atMost)}`]),
    ...(atLeast === null ? [] : [`at least ${show(atLeast)}`]),
  ].join(', ');
  return `${what}: ${show(value)}${promised === '' ? '' : ` (${promised})`}`;
}

/** Whether a result of `measureText` shows a duration above its limit. */
export function exceedsTimeLimit(text: string): boolean {
  const match = /: (\d+) ms \(at most (\d+) ms/u.exec(text);
  return match !== null && Number(match[1]) > Number(match[2]);
}

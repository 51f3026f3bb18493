/** Formats a report as a few lines of text. */
import { faultsIn, type Measure, type Report } from './scenario.ts';

export function reportLines(report: Report): string {
  const { scenario, operations, acknowledged, rejected, unknown, seconds } = report;
  const head = `row ${scenario.row}, ${scenario.name}: ${verdictOf(report)} in ${seconds.toFixed(1)} s`;
  const counts = `  ${operations} operations: ${acknowledged} answered, ${rejected} refused, ${unknown} unknown`;
  const service = `  longest gap ${Math.round(report.longestGapMs)} ms, ${report.leaderChanges} leader changes; the machine was ${Math.round(report.machineLateMs)} ms late at worst`;
  const measures = report.measures.map((measure) => `  ${measureText(measure)}`);
  const complaints = faultsIn(report).map((complaint) => `  ✗ ${complaint}`);
  return [head, counts, service, ...measures, ...complaints].join('\n');
}

function verdictOf({ complaints, misses }: Report): string {
  if (complaints.length > 0) return 'FAILED';
  return misses.length > 0 ? 'missed a bound' : 'ok';
}

export function measureText({ what, value, unit, atMost, atLeast }: Measure): string {
  const promised = [
    ...(atMost === null ? [] : [`at most ${atMost}`]),
    ...(atLeast === null ? [] : [`at least ${atLeast}`]),
  ].join(', ');
  return `${what}: ${Math.round(value)}${unit === '' ? '' : ` ${unit}`}${promised === '' ? '' : ` (${promised})`}`;
}

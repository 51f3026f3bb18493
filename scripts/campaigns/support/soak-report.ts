/** Adds up the results of all scenarios of a soak run (test/faults/soak/soak-result.ts). */
import type { SoakResult } from '../../../test/faults/soak/soak-result.ts';

export interface SoakReport {
  readonly writtenAt: string;
  readonly scenarios: number;
  /** The number of scenarios for each size and kind of cluster. */
  readonly ofNodes: Readonly<Record<string, number>>;
  /** Only the time with faults. The start of a cluster and the final check do not count. */
  readonly clusterMinutes: number;
  readonly nodeMinutes: number;
  readonly operations: number;
  readonly answered: number;
  readonly rejected: number;
  readonly unknown: number;
  readonly leaderChanges: number;
  readonly faults: SoakResult['faults'];
  readonly longestGaps: readonly Pick<SoakResult, 'seed' | 'nodes' | 'longestGapMs'>[];
  readonly servedAfterHealMs: number;
  readonly machineLateMs: number;
  readonly violations: readonly Pick<SoakResult, 'seed' | 'nodes' | 'cluster' | 'violations'>[];
  readonly accounts: readonly SoakResult[];
}

const GAPS_SHOWN = 5;

export function reportOf(accounts: readonly SoakResult[]): SoakReport {
  return {
    writtenAt: new Date().toISOString(),
    scenarios: accounts.length,
    ofNodes: countBy(accounts, ({ nodes, cluster }) => `${nodes} nodes, ${cluster}`),
    clusterMinutes: sum(accounts, ({ faultSeconds }) => faultSeconds) / 60,
    nodeMinutes: sum(accounts, ({ faultSeconds, nodes }) => faultSeconds * nodes) / 60,
    operations: sum(accounts, ({ operations }) => operations),
    answered: sum(accounts, ({ answered }) => answered),
    rejected: sum(accounts, ({ rejected }) => rejected),
    unknown: sum(accounts, ({ unknown }) => unknown),
    leaderChanges: sum(accounts, ({ leaderChanges }) => leaderChanges),
    faults: faultsOf(accounts),
    longestGaps: accounts
      .toSorted((a, b) => b.longestGapMs - a.longestGapMs)
      .slice(0, GAPS_SHOWN)
      .map(({ seed, nodes, longestGapMs }) => ({ seed, nodes, longestGapMs })),
    servedAfterHealMs: Math.max(0, ...accounts.map(({ servedAfterHealMs }) => servedAfterHealMs)),
    machineLateMs: Math.max(0, ...accounts.map(({ machineLateMs }) => machineLateMs)),
    violations: accounts
      .filter(({ violations }) => violations.length > 0)
      .map(({ seed, nodes, cluster, violations }) => ({ seed, nodes, cluster, violations })),
    accounts,
  };
}

export function tableOf(report: SoakReport): string {
  const faults = Object.entries(report.faults).map(
    ([kind, { made, shown }]) => `  ${kind.padEnd(36)} ${pad(made)} ${pad(shown)}`,
  );
  const gaps = report.longestGaps.map(
    ({ seed, nodes, longestGapMs }) => `  ${pad(longestGapMs)} ms  seed ${seed}, ${nodes} nodes`,
  );
  const broken = report.violations.flatMap(({ seed, nodes, cluster, violations }) => [
    `  seed ${seed}, ${nodes} nodes: npm run soak -- --replay ${seed} --nodes ${nodes} --on ${cluster}`,
    ...violations.map((violation) => `    ✗ ${violation.split('\n')[0] ?? ''}`),
  ]);
  return [
    `${report.scenarios} scenarios (${inWords(report.ofNodes)})`,
    `${report.clusterMinutes.toFixed(1)} cluster-minutes with faults, ${report.nodeMinutes.toFixed(1)} node-minutes`,
    `${report.operations} operations: ${report.answered} succeeded, ${report.rejected} rejected, ${report.unknown} unknown`,
    `${report.leaderChanges} leader changes; served ${report.servedAfterHealMs} ms after a heal at worst; this machine was ${report.machineLateMs} ms late at worst`,
    `  ${'fault'.padEnd(36)}   made  shown`,
    ...faults,
    'longest times without an acknowledged write, faults included',
    ...gaps,
    `violations: ${report.violations.length}`,
    ...broken,
  ].join('\n');
}

function faultsOf(accounts: readonly SoakResult[]) {
  const faults: Record<string, { made: number; shown: number }> = {};
  for (const [kind, { made, shown }] of accounts.flatMap((each) => Object.entries(each.faults))) {
    const counted = (faults[kind] ??= { made: 0, shown: 0 });
    counted.made += made;
    counted.shown += shown;
  }
  return Object.fromEntries(Object.entries(faults).toSorted(([a], [b]) => a.localeCompare(b)));
}

function countBy<T>(items: readonly T[], name: (item: T) => string) {
  const counts: Record<string, number> = {};
  for (const item of items) counts[name(item)] = (counts[name(item)] ?? 0) + 1;
  return counts;
}

function inWords(counts: Readonly<Record<string, number>>) {
  return Object.entries(counts)
    .map(([name, count]) => `${count} of ${name}`)
    .join('; ');
}

function sum<T>(items: readonly T[], number: (item: T) => number) {
  return items.reduce((total, item) => total + number(item), 0);
}

function pad(number: number) {
  return String(number).padStart(6);
}

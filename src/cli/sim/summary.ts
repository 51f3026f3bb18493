/** Formats the summary that `quorate sim` prints after the last seed. */
import type { Tally } from '../../sim/index.ts';
import { columnWidths, tableLine } from '../terminal/table.ts';
import { faultName } from './fault-names.ts';
import type { RoomShare } from './profile.ts';

export interface Summary {
  readonly firstSeed: number;
  /** The number of seeds that were run, including those that failed. */
  readonly seeds: number;
  readonly broken: number;
  readonly tally: Tally;
  readonly cpuMs: number;
  readonly elapsedMs: number;
  readonly rooms: readonly RoomShare[] | null;
}

export function summaryJson(summary: Summary): Readonly<Record<string, unknown>> {
  const { firstSeed, seeds, broken, tally, cpuMs, elapsedMs, rooms } = summary;
  return {
    type: 'summary',
    firstSeed,
    seeds,
    broken,
    simulatedMs: tally.simulatedMs,
    operations: tally.operations,
    unknown: tally.unknown,
    refused: tally.refused,
    committed: tally.committed,
    watched: tally.watched,
    lockGrants: tally.grants,
    lockRefusals: tally.refusals,
    events: tally.events,
    faults: Object.fromEntries(byCount(tally.faults)),
    situations: Object.fromEntries(byCount(tally.situations)),
    cpuMs: Math.round(cpuMs),
    elapsedMs: Math.round(elapsedMs),
    hoursPerCoreMinute: Number(hoursPerCoreMinute(summary).toFixed(3)),
    ...(rooms === null
      ? {}
      : { cpuPercent: Object.fromEntries(rooms.map((each) => [each.room, each.percent])) }),
  };
}

export function summaryText(summary: Summary): string {
  const { firstSeed, seeds, broken, tally, cpuMs, elapsedMs, rooms } = summary;
  const perSecond = tally.simulatedMs === 0 ? 0 : tally.operations / (tally.simulatedMs / 1_000);
  const processorTime = `${(cpuMs / 1_000).toFixed(1)} s, in ${(elapsedMs / 1_000).toFixed(1)} s`;
  const held = [
    ['simulated hours', tally.simulatedHours.toFixed(2)],
    ['operations', `${tally.operations}, ${perSecond.toFixed(0)} per simulated second`],
    ['unknown', `${tally.unknown}, which may or may not have taken effect`],
    ['refused', `${tally.refused}, because of overload`],
    ['entries committed', String(tally.committed)],
    ['sent to watchers', `${tally.watched} revisions`],
    ['locks', `${tally.grants} grants, ${tally.refusals} writes with a stale token refused`],
    ['events', String(tally.events)],
  ];
  const speed = ['simulated hours per core-minute', hoursPerCoreMinute(summary).toFixed(2)];
  const rows = [
    ['seeds', `${seeds}, from ${firstSeed} on; ${broken === 0 ? 'all held' : `${broken} broke a law`}`],
    ...(tally.runs === 0 ? [] : held),
    ['processor time', processorTime],
    ...(tally.runs === 0 ? [] : [speed]),
  ];
  const faults = byCount(tally.faults).map(([kind, count]) => [faultName(kind), String(count)]);
  const situations = byCount(tally.situations).map(([name, count]) => [name, String(count)]);
  const shares = (rooms ?? []).map(({ room, percent }) => [room, `${percent.toFixed(1)} %`]);
  return [
    ...table(rows),
    ...section('faults that took effect', faults),
    ...section('situations that came up', situations),
    ...section('where the processor time went', shares),
  ]
    .map((line) => `${line}\n`)
    .join('');
}

/** Returns simulated hours per minute of CPU time. A failed seed adds its CPU time, but no simulated time. */
function hoursPerCoreMinute({ tally, cpuMs }: Summary): number {
  return cpuMs === 0 ? 0 : tally.simulatedHours / (cpuMs / 60_000);
}

function byCount(counts: ReadonlyMap<string, number>): readonly (readonly [string, number])[] {
  return [...counts].toSorted(([, a], [, b]) => b - a);
}

function section(title: string, rows: readonly (readonly string[])[]): readonly string[] {
  return rows.length === 0
    ? []
    : ['', title, ...table(rows.map(([name = '', ...rest]) => [`  ${name}`, ...rest]))];
}

function table(rows: readonly (readonly string[])[]): readonly string[] {
  const widths = columnWidths(rows);
  return rows.map((cells) => tableLine(cells, widths));
}

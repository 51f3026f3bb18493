/** Prints one drill, or the list of all drills and failovers. */

import type { DrillMeasurements, DrillRecord, FailoverRecord } from '../../../admin/event-log.ts';
import type { DrillRequest } from '../../../admin/faults.ts';
import { formatDuration } from '../../../base/format.ts';
import { toPrintableJson, toPrintableText } from '../../terminal/bytes-to-text.ts';
import { colorize } from '../../terminal/format-error.ts';
import type { Output, OutputRow } from '../../terminal/output.ts';
import { countFailedCalls, type DrillSummary, summarizeDrills } from './drill-records.ts';
import { computeReliability, outageDurationMs, type ReliabilityStats } from './failovers.ts';

/** Returns a phrase for the fault, such as `is paused for 3000 ms`. */
export function describeFault({ fault, forMs }: Pick<DrillRecord, 'fault' | 'forMs'> | DrillRequest): string {
  const effect = fault === 'leader-isolate' ? 'is isolated from its peers' : 'is paused';
  return `${effect} for ${forMs} ms`;
}

export async function printDrill(
  out: Output,
  record: DrillRecord & { readonly measured: DrillMeasurements },
): Promise<void> {
  if (out.format === 'json') return await out.writeText(`${toPrintableJson(record)}\n`);
  const rows = measurementRows(record.measured).map(([name, value]) => ({
    json: null,
    raw: `${name}\t${value}`,
    cells: [name, value],
  }));
  const columns = [record.fault.toUpperCase(), `${record.node} ${describeFault(record)}`];
  await out.printMany(columns, rows, Number.POSITIVE_INFINITY);
}

function measurementRows(measured: DrillMeasurements): readonly (readonly [string, string])[] {
  const { noticedMs, electedMs, leader, writes, reads, rtoMs, usualGapMs } = measured;
  const gapMs = Math.max(writes.gapMs, reads.gapMs);
  return [
    ['detected', formatDelay(noticedMs)],
    ['new leader', leader === null ? 'none' : `${leader}, ${formatDelay(electedMs)}`],
    ['first write', formatDelay(writes.firstMs)],
    ['RTO', `${rtoMs} ms (longest client wait)`],
    ['longest gap', `${gapMs} ms without a response; baseline ${usualGapMs} ms`],
    ['lost writes', `${measured.lostWrites} of ${measured.acknowledgedWrites} acknowledged (RPO)`],
    ['failed calls', formatFailedCalls(measured)],
    ...anomalyRows(measured),
  ];
}

function formatDelay(ms: number | null): string {
  return ms === null ? 'never' : `after ${ms} ms`;
}

function formatFailedCalls({ writes, reads }: DrillMeasurements): string {
  const kinds = [['writes', writes] as const, ['reads', reads] as const];
  const texts = kinds.flatMap(([kind, { failed }]) =>
    Object.entries(failed).map(([code, count]) => `${count} ${kind} with ${code}`),
  );
  return texts.length === 0 ? 'none' : texts.join(', ');
}

/**
 * Returns rows for duplicated writes, stale reads and pauses of this process, each only if there were any.
 */
function anomalyRows({
  doubleWrites,
  staleReads,
  pausedMs,
}: DrillMeasurements): readonly (readonly [string, string])[] {
  const rows: (readonly [string, string])[] = [];
  if (doubleWrites > 0) rows.push(['duplicate writes', `${doubleWrites} took effect more than once`]);
  if (staleReads > 0) rows.push(['stale reads', `${staleReads} missed a previously acknowledged write`]);
  if (pausedMs > MAX_PAUSED_MS) {
    rows.push(['unreliable', `this command stalled for ${pausedMs} ms, which may inflate the measurements`]);
  }
  return rows;
}

/**
 * If this process was paused for longer than this, the result is marked as unreliable. Shorter pauses are
 * normal.
 */
const MAX_PAUSED_MS = 100;

const COLUMNS = ['STARTED', 'FAULT', 'NODE', 'NEXT', 'RTO', 'LOST', 'FAILED'];

export interface FailureHistory {
  readonly drills: readonly DrillRecord[];
  /** The failovers that no drill caused. */
  readonly failovers: readonly FailoverRecord[];
}

export async function printFailureHistory(
  out: Output,
  { drills, failovers }: FailureHistory,
  now: number,
): Promise<void> {
  const sums = summarizeDrills(drills, now);
  const real = computeReliability(failovers, now);
  if (out.format === 'json') {
    return await out.writeText(`${toPrintableJson({ ...sums, drills, reliability: real, failovers })}\n`);
  }
  const lines = [
    ...drills.map((each) => ({ at: each.at, line: toDrillRow(each) })),
    ...failovers.map((each) => ({ at: each.at, line: toFailoverRow(each) })),
  ];
  const sorted = lines.toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at));
  await out.printMany(
    COLUMNS,
    sorted.map(({ line }) => line),
  );
  if (out.format !== 'table') return;
  for (const each of [formatDrillSummary(sums), formatReliability(real)]) {
    await out.writeText(`${colorize(out.color, 'bold', each)}\n`);
  }
}

function toFailoverRow(record: FailoverRecord): OutputRow {
  const { at, from, to, recovery } = record;
  const outageMs = outageDurationMs(record);
  const lasted = outageMs === null ? 'unknown' : formatOutage(outageMs);
  if (outageMs === null && recovery === undefined) {
    return toReportRow(at, ['restarted', '-', to, lasted, '-', '-']);
  }
  if (recovery === undefined) return toReportRow(at, ['leader-lost', from, to, lasted, '-', '-']);
  const { isLossless, completeUntilMs } = recovery;
  const after = completeUntilMs === null ? null : new Date(completeUntilMs).toJSON();
  const lost = isLossless ? 'none expected' : after === null ? 'unknown' : `writes after ${after}`;
  return toReportRow(at, ['quorum-lost', '-', to, lasted, lost, '-']);
}

function formatOutage(ms: number): string {
  return ms < 10_000 ? `${ms} ms` : `${Math.round(ms / 1_000)} s`;
}

/** Rounds down, to as many decimals as show two digits of the share without service: 97.9, 99.9987. */
function formatPercent(availability: number): string {
  if (availability >= 1) return '100';
  const decimals = Math.min(6, Math.max(0, 1 - Math.floor(Math.log10(100 * (1 - availability)))));
  return (Math.floor(availability * 10 ** (decimals + 2) + 1e-6) / 10 ** decimals).toFixed(decimals);
}

function formatReliability({ count, periodMs, mtbfMs, mttrMs, availability }: ReliabilityStats): string {
  if (periodMs === null) return 'no unplanned failovers recorded';
  const failovers = `${count} ${count === 1 ? 'failover' : 'failovers'} in ${formatDuration(periodMs)}`;
  if (mtbfMs === null || mttrMs === null || availability === null) {
    return `${failovers}; availability unknown: the start of an outage was not recorded`;
  }
  return `${failovers}; MTBF ${formatDuration(mtbfMs)}, MTTR ${formatOutage(mttrMs)}, availability ${formatPercent(availability)} %`;
}

function toDrillRow({ at, fault, node, measured }: DrillRecord): OutputRow {
  const seen =
    measured === null
      ? ['-', '-', '-', '-']
      : [
          measured.leader ?? '-',
          `${measured.rtoMs} ms`,
          String(measured.lostWrites),
          String(countFailedCalls(measured)),
        ];
  return toReportRow(at, [fault, node, ...seen]);
}

/**
 * Builds a table row from a drill or failover record. The text is escaped, because any client can write such
 * records.
 */
function toReportRow(at: string, rest: readonly string[]): OutputRow {
  const cells = [at.replace(/\.\d+Z$/u, 'Z'), ...rest].map(toPrintableText);
  return { json: null, raw: cells.join('\t'), cells };
}

function formatDrillSummary({
  count,
  measured,
  medianRtoMs,
  worstRtoMs,
  lostWrites,
  lastAgoMs,
}: DrillSummary): string {
  if (lastAgoMs === null) {
    return 'no drills recorded; check readiness with quorate drill leader-pause --dry-run';
  }
  const last = `most recent ${formatDuration(lastAgoMs)} ago`;
  const drills = `${count} ${count === 1 ? 'drill' : 'drills'}, ${last}`;
  if (measured === 0) return `${drills}, none measured`;
  return `${drills}; RTO ${medianRtoMs} ms (median), ${worstRtoMs} ms (worst); ${lostWrites} writes lost`;
}

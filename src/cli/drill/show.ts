/** Prints one drill, or the list of all drills and failovers. */
import { paint } from '../terminal/failure.ts';
import type { Output, Shown } from '../terminal/output.ts';
import { cellOf, jsonText } from '../terminal/bytes-text.ts';
import type { Order } from './fault-request.ts';
import { reliability } from './failovers.ts';
import type { FailoverRecord, Reliability } from './failovers.ts';
import { failedIn, summed } from './records.ts';
import type { DrillRecord, Measured, Sums } from './records.ts';

/** Returns a phrase for the fault, such as `is paused for 3000 ms`. */
export function deedOf({ fault, forMs }: Pick<DrillRecord, 'fault' | 'forMs'> | Order): string {
  const deed = fault === 'leader-isolate' ? 'is isolated from the others' : 'is paused';
  return `${deed} for ${forMs} ms`;
}

export async function showDrill(
  out: Output,
  record: DrillRecord & { readonly measured: Measured },
): Promise<void> {
  if (out.format === 'json') return await out.write(`${jsonText(record)}\n`);
  const rows = rowsOf(record.measured).map(([name, value]) => ({
    json: null,
    raw: `${name}\t${value}`,
    cells: [name, value],
  }));
  const columns = [record.fault.toUpperCase(), `${record.node} ${deedOf(record)}`];
  await out.many(columns, rows, Number.POSITIVE_INFINITY);
}

function rowsOf(measured: Measured): readonly (readonly [string, string])[] {
  const { noticedMs, electedMs, leader, writes, reads, rtoMs, usualGapMs } = measured;
  const gapMs = Math.max(writes.gapMs, reads.gapMs);
  return [
    ['noticed', after(noticedMs)],
    ['next leader', leader === null ? 'none' : `${leader}, ${after(electedMs)}`],
    ['first write', after(writes.firstMs)],
    ['RTO', `${rtoMs} ms: the longest wait of a client`],
    ['longest gap', `${gapMs} ms without any answer; before the fault ${usualGapMs} ms`],
    ['lost writes', `${measured.lostWrites} of ${measured.acknowledgedWrites} that were acknowledged (RPO)`],
    ['failed calls', failuresOf(measured)],
    ...wrongs(measured),
  ];
}

function after(ms: number | null): string {
  return ms === null ? 'never' : `after ${ms} ms`;
}

function failuresOf({ writes, reads }: Measured): string {
  const kinds = [['writes', writes] as const, ['reads', reads] as const];
  const told = kinds.flatMap(([kind, { failed }]) =>
    Object.entries(failed).map(([code, count]) => `${count} ${kind} with ${code}`),
  );
  return told.length === 0 ? 'none' : told.join(', ');
}

/** Returns rows for duplicated writes, stale reads and pauses of this process, each only if there were any. */
function wrongs({ doubleWrites, staleReads, pausedMs }: Measured): readonly (readonly [string, string])[] {
  const rows: (readonly [string, string])[] = [];
  if (doubleWrites > 0) rows.push(['double writes', `${doubleWrites} took effect more than once`]);
  if (staleReads > 0) rows.push(['stale reads', `${staleReads} missed a previously acknowledged write`]);
  if (pausedMs > PAUSED_MS_MAX)
    rows.push(['doubtful', `this command stalled for ${pausedMs} ms, which may be included in the times`]);
  return rows;
}

/** If this process was paused for longer than this, the result is marked as doubtful. Shorter pauses are normal. */
const PAUSED_MS_MAX = 100;

const COLUMNS = ['BEGUN', 'FAULT', 'NODE', 'NEXT', 'RTO', 'LOST', 'FAILED'];

export interface PastFailures {
  readonly drills: readonly DrillRecord[];
  /** The failovers that no drill caused. */
  readonly failovers: readonly FailoverRecord[];
}

export async function showReport(
  out: Output,
  { drills, failovers }: PastFailures,
  now: number,
): Promise<void> {
  const sums = summed(drills, now);
  const real = reliability(failovers, now);
  if (out.format === 'json')
    return await out.write(`${jsonText({ ...sums, drills, reliability: real, failovers })}\n`);
  const lines = [
    ...drills.map((each) => ({ at: each.at, line: lineOf(each) })),
    ...failovers.map((each) => ({ at: each.at, line: failoverLine(each) })),
  ];
  const sorted = lines.toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at));
  await out.many(
    COLUMNS,
    sorted.map(({ line }) => line),
  );
  if (out.format !== 'table') return;
  for (const each of [sentence(sums), reliabilityText(real)])
    await out.write(`${paint(out.color, 'bold', each)}\n`);
}

function failoverLine({ at, from, to, servedMs }: FailoverRecord): Shown {
  return shownLine(at, ['leader-lost', from, to, `${servedMs} ms`, '-', '-']);
}

function reliabilityText({ count, periodMs, mtbfMs, mttrMs, availability }: Reliability): string {
  if (periodMs === null || mtbfMs === null || mttrMs === null || availability === null)
    return 'no failover on record, apart from drills';
  const failovers = `${count} ${count === 1 ? 'failover' : 'failovers'} in ${agoOf(periodMs)}`;
  const percent = (Math.floor(availability * 10_000_000) / 100_000).toFixed(5);
  return `${failovers}; MTBF ${agoOf(mtbfMs)}, MTTR ${mttrMs} ms, availability ${percent} %`;
}

function lineOf({ at, fault, node, measured }: DrillRecord): Shown {
  const seen =
    measured === null
      ? ['-', '-', '-', '-']
      : [
          measured.leader ?? '-',
          `${measured.rtoMs} ms`,
          String(measured.lostWrites),
          String(failedIn(measured)),
        ];
  return shownLine(at, [fault, node, ...seen]);
}

/**
 * Builds a table row from a drill or failover record. The text is escaped, because any client can write such records.
 */
function shownLine(at: string, rest: readonly string[]): Shown {
  const cells = [at.replace(/\.\d+Z$/u, 'Z'), ...rest].map((text) => cellOf(Buffer.from(text)));
  return { json: null, raw: cells.join('\t'), cells };
}

function sentence({ count, measured, medianRtoMs, worstRtoMs, lostWrites, lastAgoMs }: Sums): string {
  if (lastAgoMs === null)
    return 'no drill yet: quorate drill leader-pause --dry-run shows whether one is possible';
  const last = `the last ${agoOf(lastAgoMs)} ago`;
  const drills = `${count} ${count === 1 ? 'drill' : 'drills'}, ${last}`;
  if (measured === 0) return `${drills}, none of them measured`;
  return `${drills}; RTO ${medianRtoMs} ms (median), ${worstRtoMs} ms (worst); ${lostWrites} writes lost`;
}

const UNITS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
  ['second', 1_000],
] as const;

/** Formats a duration, such as `90 seconds`. Uses the largest unit in which the number is at least 2. */
export function agoOf(ms: number): string {
  const [name, unitMs] = UNITS.find(([, each]) => ms >= 2 * each) ?? ['second', 1_000];
  const count = Math.floor(ms / unitMs);
  return `${count} ${name}${count === 1 ? '' : 's'}`;
}

/** Prepares the timeline of the last few minutes, which shows the leaders, the request rate and the latency. */
import { loadIn } from '../data/load.ts';
import type { Past } from '../data/past.ts';
import type { Reign } from '../data/leader-periods.ts';
import { el, type Tree, type TreeElement } from './tree.ts';

const STEPS = 150;
/**
 * The time axis ends this many milliseconds before now, because newer data is incomplete. A node reports each second's
 * requests only after that second is over, and the page polls only once a second.
 */
const LATE_MS = 3_000;

export interface Span {
  readonly from: number;
  readonly to: number;
}

const MINUTE = 60_000;
/** The possible lengths of the time axis, in minutes. The shorter ones are used for a cluster that has just started. */
const LOOKS_BACK = [1, 2, 5] as const;

/** Returns the length of the time axis in minutes. `knownSince` is the earliest start time of any node. */
export function minutesShown(knownSince: number, now: number): number {
  return LOOKS_BACK.find((minutes) => now - knownSince < minutes * MINUTE) ?? 5;
}

type Values = readonly (number | null)[];

/** The data of the charts. Times are `performance.now()` times, in milliseconds. */
export interface Timeline {
  readonly span: Span;
  /** The end time of each time step. Each series in `rates` and `latencies` has one value, or null, for each step. */
  readonly times: readonly number[];
  /** Two series: reads per second and writes per second. */
  readonly rates: readonly Values[];
  /** Two series: the median latency and the 99th percentile, in milliseconds. */
  readonly latencies: readonly Values[];
  /** The times at which a new leader took over. */
  readonly changes: readonly number[];
}

export function timelineOf(
  past: Pick<Past, 'load' | 'bucketsMs' | 'knownSince'>,
  reigns: readonly Reign[],
  now: number,
): Timeline {
  const length = minutesShown(past.knownSince, now) * MINUTE;
  const stepMs = length / STEPS;
  const to = Math.floor((now - LATE_MS) / stepMs) * stepMs;
  const span = { from: to - length, to };
  const times = Array.from({ length: STEPS }, (_, step) => span.from + (step + 1) * stepMs);
  const { reads, writes, p50, p99 } = loadIn(past.load, past.bucketsMs, { ...span, steps: STEPS });
  const known = (rates: Values): Values =>
    rates.map((rate, step) => ((times[step] ?? 0) < past.knownSince ? null : rate));
  return {
    span,
    times,
    rates: [known(reads), known(writes)],
    latencies: [p50, p99],
    changes: reigns.map(({ from }) => from),
  };
}

export function leadersView(reigns: readonly Reign[], now: number, span: Span): TreeElement {
  const blocks = reigns.flatMap(({ leader, term, from, to }, place) => {
    const next = reigns[place + 1]?.from ?? now;
    const name = [`${leader} `, el('small', {}, `term ${term}`)];
    const reign = block('reign', { from, to: to ?? next }, span, `${leader} led, term ${term}`, ...name);
    return to === null || to >= next
      ? [reign]
      : [reign, block('gap', { from: to, to: next }, span, 'no leader')];
  });
  return el(
    'figure',
    {},
    el('figcaption', {}, el('span', { class: 'title' }, 'Leader')),
    el('ol', { class: 'plot lane' }, ...blocks.filter((each) => each !== null)),
  );
}

/** Returns one bar of the leader timeline; null if its span lies outside the visible part of the time axis. */
function block(
  kind: string,
  { from, to }: Span,
  drawn: Span,
  title: string,
  ...children: readonly Tree[]
): TreeElement | null {
  const start = Math.max(from, drawn.from);
  const end = Math.min(to, drawn.to);
  if (end <= start) return null;
  const part = (ms: number): string => `${((100 * ms) / (drawn.to - drawn.from)).toFixed(2)}%`;
  return el(
    'li',
    { class: kind, title, style: `left: ${part(start - drawn.from)}; width: ${part(end - start)}` },
    ...children,
  );
}

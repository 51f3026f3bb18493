/**
 * Prepares the timeline of the last few minutes, which shows the leaders, request rate, latency and events.
 */

import type { VNode } from 'preact';

import { formatDuration } from '../../base/format.ts';
import { formatPairs } from '../../health/links.ts';
import type { EventHistory } from '../data/event-history.ts';
import type { ClusterEvent } from '../data/events.ts';
import type { LeaderPeriod } from '../data/leader-periods.ts';
import { toLoadSeries } from '../data/load-series.ts';
import { nodeClock } from '../data/node-clock.ts';
import type { PartitionPeriod } from '../data/partition-history.ts';

const STEPS = 150;
/**
 * The time axis ends this many milliseconds before now, because newer data is incomplete. A node reports each
 * second's requests only after that second is over, and the page polls only once a second.
 */
const AXIS_LAG_MS = 3_000;

export interface TimeSpan {
  readonly from: number;
  readonly to: number;
}

const MINUTE = 60_000;
/**
 * The possible lengths of the time axis, in minutes. The shorter ones are used for a cluster that has just
 * started.
 */
const WINDOW_MINUTES = [1, 2, 5] as const;

/** Returns the length of the time axis in minutes. `knownSince` is the earliest start time of any node. */
export function timeAxisMinutes(knownSince: number, now: number): number {
  return WINDOW_MINUTES.find((minutes) => now - knownSince < minutes * MINUTE) ?? 5;
}

type SeriesValues = readonly (number | null)[];

/** The data of the charts. Times are `performance.now()` times, in milliseconds. */
export interface TimelineData {
  readonly span: TimeSpan;
  /**
   * The end time of each time step. Each series in `rates` and `latencies` has one value, or null, for each
   * step.
   */
  readonly times: readonly number[];
  /** Two series: reads per second and writes per second. */
  readonly rates: readonly SeriesValues[];
  readonly errorsPerSecond: SeriesValues;
  /** Two series: the median latency and the 99th percentile, in milliseconds. */
  readonly latencies: readonly SeriesValues[];
  /** The times at which a new leader took over. */
  readonly changes: readonly number[];
}

export function buildTimeline(
  history: Pick<EventHistory, 'load' | 'bucketsMs' | 'knownSince'>,
  periods: readonly LeaderPeriod[],
  now: number,
): TimelineData {
  const length = timeAxisMinutes(history.knownSince, now) * MINUTE;
  const stepMs = length / STEPS;
  const to = Math.floor((now - AXIS_LAG_MS) / stepMs) * stepMs;
  const span = { from: to - length, to };
  const times = Array.from({ length: STEPS }, (_, step) => span.from + (step + 1) * stepMs);
  const { reads, writes, errors, p50, p99 } = toLoadSeries(history.load, history.bucketsMs, {
    ...span,
    steps: STEPS,
  });
  const known = (rates: SeriesValues): SeriesValues =>
    rates.map((rate, step) => ((times[step] ?? 0) < history.knownSince ? null : rate));
  return {
    span,
    times,
    rates: [known(reads), known(writes)],
    errorsPerSecond: known(errors),
    latencies: [p50, p99],
    changes: periods.map(({ from }) => from),
  };
}

interface LeadersProps {
  readonly periods: readonly LeaderPeriod[];
  readonly partitions: readonly PartitionPeriod[];
  readonly now: number;
  readonly span: TimeSpan;
}

export function LeaderTimeline({ periods, partitions, now, span }: LeadersProps): VNode {
  const blocks = periods.flatMap(({ leader, term, from, to, wasTransferred }, index) => {
    const next = periods[index + 1]?.from ?? now;
    const name = (
      <>
        {leader} <small>term {term}</small>
      </>
    );
    const bar = timelineBar('period', { from, to: to ?? next }, span, `Leader ${leader}, term ${term}`, name);
    return to === null || to >= next || wasTransferred
      ? [bar]
      : [bar, timelineBar('gap', { from: to, to: next }, span, 'no leader')];
  });
  const marks = partitions.flatMap(({ pairs, from, to }) => {
    const label = `Partition ${formatDuration(to - from)}`;
    return timelineBar('partition', { from, to }, span, `${label}, ${formatPairs(pairs)}`, label) ?? [];
  });
  return (
    <figure id="leaders">
      <figcaption>
        <span class="title">{marks.length > 0 ? 'Leader and network partitions' : 'Leader'}</span>
      </figcaption>
      <ol class="plot lane">{blocks}</ol>
      {marks.length > 0 && <ol class="plot lane">{marks}</ol>}
    </figure>
  );
}

/**
 * Returns one bar of the leader timeline; null if its span lies outside the visible part of the time axis.
 */
function timelineBar(
  kind: string,
  { from, to }: TimeSpan,
  drawn: TimeSpan,
  title: string,
  label?: VNode | string,
): VNode | null {
  const start = Math.max(from, drawn.from);
  const end = Math.min(to, drawn.to);
  if (end <= start) return null;
  const part = (ms: number): string => `${((100 * ms) / (drawn.to - drawn.from)).toFixed(2)}%`;
  return (
    <li class={kind} title={title} style={{ left: part(start - drawn.from), width: part(end - start) }}>
      {label}
    </li>
  );
}

export function EventList({ events }: { readonly events: readonly ClusterEvent[] }): VNode {
  return (
    <ol id="events" tabindex={0} aria-label="Events, newest first">
      {events.map(({ at, level, text }) => (
        <li class={level}>
          <time>{new Date(nodeClock.timeMs(at)).toLocaleTimeString()}</time>
          <span>{text}</span>
        </li>
      ))}
    </ol>
  );
}

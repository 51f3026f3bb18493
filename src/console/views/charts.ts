/**
 * Charts of request rate, error rate and latency. Dragging over a chart zooms in, and a double click resets
 * the zoom.
 */

import uPlot from 'uplot';

import { formatDuration } from '../../base/format.ts';
import { formatRate, roundUpToAxisLimit } from '../data/format.ts';
import { nodeClock } from '../data/node-clock.ts';
import type { TimelineData, TimeSpan } from './timeline-view.tsx';

const HEIGHT = 130;
/** The uPlot sync key. Charts with the same key share their cursor. */
const CURSOR = 'past';
/**
 * While the cursor is outside the chart, the legend shows the average of the last `NOW_STEPS` data points.
 */
const NOW_STEPS = 5;
/** The range of the logarithmic latency axis, in milliseconds. */
const LATENCY_MS = [1, 10_000] as const;

interface ChartSpec {
  readonly title: string;
  /** Maps the label of each line to its CSS color variable. */
  readonly lines: Readonly<Record<string, string>>;
  readonly text: (value: number) => string;
  readonly scale: uPlot.Scale;
  /** The values at which the y axis is labeled; uPlot chooses them by default. */
  readonly splits?: number[];
}

const RATES: ChartSpec = {
  title: 'Requests per second',
  lines: { reads: '--first', writes: '--second' },
  text: formatRate,
  scale: { range: (_, __, max) => [0, roundUpToAxisLimit(max)] },
};
const ERRORS: ChartSpec = { ...RATES, title: 'Errors per second', lines: { errors: '--bad' } };
const LATENCIES: ChartSpec = {
  title: 'Latency',
  lines: { p50: '--first', p99: '--second' },
  text: formatDuration,
  // `distr: 3` is a logarithmic scale. uPlot declares an enum for it, but does not export it at run time.
  // oxlint-disable-next-line typescript/no-unsafe-enum-assignment
  scale: { distr: 3, range: [...LATENCY_MS] },
  splits: [1, 10, 100, 1_000, 10_000],
};

export class Charts {
  readonly #allCharts: readonly uPlot[];
  readonly #changed: () => void;
  readonly #resizes: ResizeObserver;
  #changes: readonly number[] = [];
  /** The part of the time axis that the user has zoomed into; null if the whole axis is shown. */
  #zoom: TimeSpan | null = null;

  /** `changed` is called when the user zooms in or resets the zoom. */
  constructor(parent: HTMLElement, changed: () => void) {
    this.#changed = changed;
    this.#allCharts = [RATES, ERRORS, LATENCIES].map((spec) => this.#createChart(parent, spec));
    this.#resizes = new ResizeObserver(() => {
      for (const chart of this.#allCharts) chart.setSize({ width: parent.clientWidth, height: HEIGHT });
    });
    this.#resizes.observe(parent);
  }

  destroy(): void {
    this.#resizes.disconnect();
    for (const chart of this.#allCharts) chart.destroy();
  }

  /** Draws the timeline, and returns the part of the time axis that is visible. */
  drawTimeline({ span, times, rates, errorsPerSecond, latencies, changes }: TimelineData): TimeSpan {
    this.#changes = changes;
    if (this.#zoom !== null && this.#zoom.from < span.from) this.#zoom = null;
    const shown = this.#zoom ?? span;
    const seconds = times.map(toEpochSeconds);
    const most = LATENCY_MS[1];
    const drawn = latencies.map((line) => line.map((ms) => (ms === null ? null : Math.min(ms, most))));
    for (const [index, chart] of this.#allCharts.entries()) {
      const lines = [rates, [errorsPerSecond], drawn][index] ?? [];
      chart.batch(() => {
        chart.setData([seconds, ...lines.map((line) => [...line])], false);
        // Reset the legend. New data shifts the chart under a stationary cursor, so the legend would be
        // stale.
        chart.setLegend({ idxs: [] }, false);
        chart.setScale('x', { min: toEpochSeconds(shown.from), max: toEpochSeconds(shown.to) });
      });
    }
    return shown;
  }

  #createChart(parent: HTMLElement, { title, lines, text, scale, splits }: ChartSpec): uPlot {
    const axis = {
      stroke: cssColorGetter('--quiet'),
      grid: { stroke: cssColorGetter('--edge'), width: 1 },
      ticks: { show: false },
    };
    return new uPlot(
      {
        width: parent.clientWidth,
        height: HEIGHT,
        padding: [8, 0, 0, 0],
        scales: { x: { auto: false }, y: scale },
        axes: [
          {
            ...axis,
            size: 24,
            space: 110,
            incrs: [1, 5, 10, 30, 60],
            values: (_, seconds) => seconds.map(formatClockTime),
          },
          {
            ...axis,
            size: gutterPixels(),
            ...(splits === undefined ? {} : { splits: () => splits, filter: (_, values) => values }),
            values: (_, values) => values.map((value) => (value === null ? '' : text(value))),
          },
        ],
        series: [
          { label: title, value: (_, second) => (second === null ? 'now' : formatClockTime(second)) },
          ...Object.entries(lines).map(([label, color]) => ({
            label,
            stroke: cssColorGetter(color),
            width: 1.75,
            value: (chart: uPlot, value: number | null, series: number, step: number | null) =>
              formatLegendValue(step === null ? recentAverage(chart.data[series] ?? []) : value, text),
          })),
        ],
        cursor: {
          y: false,
          sync: { key: CURSOR },
          drag: { setScale: false },
          bind: { dblclick: () => () => this.#setZoom(null) },
        },
        hooks: {
          setSelect: [(chart) => this.#zoomToSelection(chart)],
          draw: [(chart) => this.#drawLeaderChanges(chart)],
        },
      },
      [[], [], []],
      parent,
    );
  }

  #zoomToSelection(chart: uPlot): void {
    const { left, width } = chart.select;
    if (width === 0) return;
    const [from, to] = [left, left + width].map(
      (position) => 1_000 * chart.posToVal(position, 'x') - nodeClock.timeMs(0),
    );
    for (const each of this.#allCharts) each.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
    if (from !== undefined && to !== undefined) this.#setZoom({ from, to });
  }

  #setZoom(zoom: TimeSpan | null): null {
    this.#zoom = zoom;
    this.#changed();
    return null;
  }

  /** Draws a dashed vertical line at each change of leader. */
  #drawLeaderChanges(chart: uPlot): void {
    const { ctx, bbox, scales } = chart;
    ctx.save();
    ctx.strokeStyle = cssColorGetter('--quiet')();
    ctx.setLineDash([4, 4]);
    ctx.beginPath();
    for (const second of this.#changes.map(toEpochSeconds)) {
      if (second <= (scales['x']?.min ?? 0) || second >= (scales['x']?.max ?? 0)) continue;
      const position = chart.valToPos(second, 'x', true);
      ctx.moveTo(position, bbox.top);
      ctx.lineTo(position, bbox.top + bbox.height);
    }
    ctx.stroke();
    ctx.restore();
  }
}

/** Converts a `performance.now()` time to seconds since 1970, the unit of the time axis. */
function toEpochSeconds(at: number): number {
  return nodeClock.timeMs(at) / 1_000;
}

function formatClockTime(second: number): string {
  return new Date(1_000 * second).toLocaleTimeString();
}

/**
 * Returns a getter for a CSS color variable. The value is not cached, because it changes with light and dark
 * mode.
 */
function cssColorGetter(name: string): () => string {
  return () => getComputedStyle(document.documentElement).getPropertyValue(name);
}

/** Returns the width of the charts' left margin in pixels, from the CSS variable `--gutter`. */
function gutterPixels(): number {
  const root = getComputedStyle(document.documentElement);
  return Number.parseFloat(root.getPropertyValue('--gutter')) * Number.parseFloat(root.fontSize);
}

export function recentAverage(values: ArrayLike<number | null | undefined>): number | null {
  const last = Array.from(values)
    .slice(-NOW_STEPS)
    .filter((value) => typeof value === 'number');
  return last.length === 0 ? null : last.reduce((sum, each) => sum + each, 0) / last.length;
}

function formatLegendValue(value: number | null | undefined, text: (value: number) => string): string {
  return typeof value === 'number' ? text(value) : '–';
}

/** The text format of Prometheus, version 0.0.4. */
import { BUCKETS_MS, type Histogram } from './histogram.ts';

export type Labels = Readonly<Record<string, string>>;

export interface MetricSample {
  readonly value: number;
  readonly labels?: Labels;
  /** The suffix of a histogram's samples: `_bucket`, `_sum` or `_count`. */
  readonly part?: string;
}

export interface MetricFamily {
  /** The metric's name. It ends with the base unit, such as `_seconds`, and with `_total` for a counter. */
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
  readonly samples: readonly MetricSample[];
}

export const CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

export function formatMetrics(families: readonly MetricFamily[]): string {
  return families.map(formatFamily).join('');
}

function formatFamily({ name, type, help, samples }: MetricFamily): string {
  if (samples.length === 0) return '';
  const lines = samples.map(
    ({ part = '', labels = {}, value }) => `${name}${part}${formatLabels(labels)} ${value}`,
  );
  return [`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`, ...lines, ''].join('\n');
}

function formatLabels(labels: Labels): string {
  const pairs = Object.entries(labels).map(([name, value]) => `${name}="${escapeLabelValue(value)}"`);
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`;
}

function escapeLabelValue(value: string): string {
  return value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
}

/** Converts a histogram of milliseconds into Prometheus samples, which are in seconds. */
export function histogramSamples(histogram: Histogram, labels: Labels = {}): readonly MetricSample[] {
  const { count, sumMs, cumulative } = histogram;
  const buckets = cumulative.map((value, at) => {
    const le = String((BUCKETS_MS[at] ?? 0) / 1_000);
    return { part: '_bucket', labels: { ...labels, le }, value };
  });
  return [
    ...buckets,
    { part: '_bucket', labels: { ...labels, le: '+Inf' }, value: count },
    { part: '_sum', labels, value: sumMs / 1_000 },
    { part: '_count', labels, value: count },
  ];
}

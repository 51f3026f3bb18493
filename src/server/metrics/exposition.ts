/** The text format of Prometheus, version 0.0.4. */
import { BUCKETS_MS, type Histogram } from './histogram.ts';

export type Labels = Readonly<Record<string, string>>;

export interface Sample {
  readonly value: number;
  readonly labels?: Labels;
  /** The suffix of a histogram's samples: `_bucket`, `_sum` or `_count`. */
  readonly part?: string;
}

export interface Family {
  /** The metric's name. It ends with the base unit, such as `_seconds`, and with `_total` for a counter. */
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
  readonly samples: readonly Sample[];
}

export const CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

export function expose(families: readonly Family[]): string {
  return families.map(familyText).join('');
}

function familyText({ name, type, help, samples }: Family): string {
  if (samples.length === 0) return '';
  const lines = samples.map(
    ({ part = '', labels = {}, value }) => `${name}${part}${labelText(labels)} ${value}`,
  );
  return [`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`, ...lines, ''].join('\n');
}

function labelText(labels: Labels): string {
  const pairs = Object.entries(labels).map(([name, value]) => `${name}="${escaped(value)}"`);
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`;
}

function escaped(value: string): string {
  return value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
}

/** Converts a histogram of milliseconds into Prometheus samples, which are in seconds. */
export function histogramSamples(histogram: Histogram, labels: Labels = {}): readonly Sample[] {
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

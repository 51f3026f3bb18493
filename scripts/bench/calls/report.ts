/** Formats the latencies of calls as a Markdown table, with the worst row first. */
import { figure, table } from '../../../test/support/trials/figures.ts';
import type { Latency } from './rounds.ts';
import type { Row } from './rows.ts';

export interface Measured extends Pick<Row, 'name' | 'needs'> {
  /** By the name of the contender. */
  readonly latencies: Readonly<Record<string, Latency>>;
}

/** `contenders` are names. The first one determines the order. */
export function report(rows: readonly Measured[], contenders: readonly string[]): string {
  const [first = ''] = contenders;
  const ratioOf = ({ latencies }: Measured, name: string) =>
    Number(latencies[name]?.callMs) / Number(latencies[name]?.needsMs);
  const cellsOf = (row: Measured, name: string) => {
    const ms = Number(row.latencies[name]?.callMs);
    const ratio = name === 'etcd' ? Number(row.latencies[first]?.callMs) / ms : ratioOf(row, name);
    return [figure(ms), figure(ratio)];
  };
  const head = contenders.flatMap((name) => [`${name}, ms`, name === 'etcd' ? `${first} / etcd` : '/ needs']);
  const body = rows
    .toSorted((a, b) => ratioOf(b, first) - ratioOf(a, first))
    .map((row) => [row.name, row.needs.join(' + '), ...contenders.flatMap((name) => cellsOf(row, name))]);
  return table([['call', 'needs', ...head], ...body]);
}

/** The results of zones.ts, and their table. */
import { median, table } from '../../../test/support/trials/figures.ts';

/** The median latency of one call for the client of one zone. */
export interface ZoneMedian {
  readonly contender: string;
  readonly roundTripMs: number;
  /** The role of the node in the client's zone. */
  readonly beside: 'leader' | 'follower';
  readonly call: string;
  readonly ms: number;
}

export interface ZoneRun {
  readonly date: string;
  readonly commit: string;
  /** The description of each contender, with its version, by name. */
  readonly contenders: Readonly<Record<string, string>>;
  /** How often each client made each call. */
  readonly rounds: number;
  readonly medians: ZoneMedian[];
}

/** Returns Markdown. A row for followers has the mean of their two zones. */
export function zoneReport({ contenders, medians }: ZoneRun): string {
  const columns = [...new Set(medians.map(columnOf))];
  const rows = (['follower', 'leader'] as const).flatMap((role) => {
    const ofRole = medians.filter(({ beside }) => beside === role);
    return [...Map.groupBy(ofRole, ({ call }) => call)].map(([call, ofCall]) => [
      role,
      call,
      ...columns.map((column) => roundTripsOf(ofCall.filter((each) => columnOf(each) === column))),
    ]);
  });
  const about = Object.entries(contenders).map(([name, text]) => `* **${name}**: ${text}`);
  return `${about.join('\n')}\n\n${table([['client beside', 'call', ...columns], ...rows])}`;
}

function columnOf({ roundTripMs, contender }: ZoneMedian): string {
  return `${roundTripMs} ms: ${contender}`;
}

function roundTripsOf(medians: readonly ZoneMedian[]): string {
  return median(medians.map(({ ms, roundTripMs }) => ms / roundTripMs)).toFixed(2);
}

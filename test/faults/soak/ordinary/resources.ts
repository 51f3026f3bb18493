/** Checks whether the processes of the long run need more and more. */
import { median } from '../../../support/trials/figures.ts';

/** The default of `historyRetentionRevisions`. Until the history is this long, a node grows by design. */
export const RETAINED_REVISIONS = 1_000_000;

/**
 * `slack` is growth that counts as noise, beside `NOISE_SHARE`. A resource with `cycles` rises and falls by
 * itself.
 */
export const RESOURCES = {
  memory: { title: 'resident memory, MiB', slack: 64, cycles: true },
  heap: { title: 'live heap, MiB', slack: 4, cycles: true },
  disk: { title: 'disk, MiB', slack: 16, cycles: true },
  descriptors: { title: 'descriptors', slack: 8, cycles: false },
  keys: { title: 'keys', slack: 0, cycles: false },
} as const;
const NOISE_SHARE = 0.1;
/** Until then a program may still be opening its connections, which can take 20 s on a busy machine. */
const WARM_UP_MS = 60_000;

export type Resource = keyof typeof RESOURCES;

export interface Point {
  readonly atMs: number;
  readonly value: number;
  /** What docs/reference/limits.md allows for the data of that moment. */
  readonly bound?: number | undefined;
}

export interface Series {
  readonly process: string;
  readonly resource: Resource;
  readonly points: Point[];
}

export interface Evaluation {
  /** `undecided`: samples are missing, or the history was still growing. */
  readonly verdict: 'level' | 'within the bound' | 'undecided' | 'grows';
  readonly middleMedian: number;
  readonly lastMedian: number;
  readonly peak: number;
}

/**
 * Compares the last third of the run with the middle one. `historyFullAtMs` is null if the history is not
 * full.
 */
export function evaluate(
  { resource, points }: Series,
  durationMs: number,
  historyFullAtMs: number | null,
): Evaluation {
  const third = (nth: number) => points.filter(({ atMs }) => Math.floor((3 * atMs) / durationMs) === nth);
  const middle = third(1);
  const last = third(2);
  const figures = { middleMedian: medianOf(middle), lastMedian: medianOf(last), peak: peakOf(points) };
  if (middle.length === 0 || last.length === 0) return { ...figures, verdict: 'undecided' };

  const { slack, cycles } = RESOURCES[resource];
  const stays = (of: typeof peakOf) => of(last) <= of(middle) * (1 + NOISE_SHARE) + slack;
  if (stays(medianOf) || (cycles && stays(peakOf))) return { ...figures, verdict: 'level' };
  if (last.every(({ value, bound }) => bound !== undefined && value <= bound)) {
    return { ...figures, verdict: 'within the bound' };
  }
  // The median of the middle third is that of a full history only if it was full well before half-time.
  const isSettled = historyFullAtMs !== null && historyFullAtMs <= 0.4 * durationMs;
  const areConnectionsOpen = resource === 'descriptors' && durationMs / 3 >= WARM_UP_MS;
  const isDecided = isSettled || areConnectionsOpen || last.some(({ bound }) => bound !== undefined);
  return { ...figures, verdict: isDecided ? 'grows' : 'undecided' };
}

export function peakOf(points: readonly Point[]): number {
  return points.reduce((peak, { value }) => Math.max(peak, value), 0);
}

function medianOf(points: readonly Point[]): number {
  return points.length === 0 ? Number.NaN : median(points.map(({ value }) => value));
}

/**
 * Decides whether an opened log contains everything that was acknowledged. The first rule in `RULES` that matches gives
 * the reason to refuse the log.
 *
 * Two records say how many batches were written and where the log ended:
 *
 * - The state record is part of every LevelDB batch, so it is exact.
 * - The watermark is a separate file that lags a few batches behind. It reveals batches that LevelDB lost entirely.
 *
 * Neither record is ever ahead of the durable log. So if either record shows more than the log has, data was lost. The
 * node must not start with such a log, because it could vote twice or contradict an acknowledgement.
 *
 * The node also refuses a log with damage beyond the end that the state record names. Batches are atomic, so such
 * damage cannot be a torn write. It means that a later batch was lost, perhaps with a vote.
 *
 * If the watermark points to an entry that was compacted since, only its batch count is compared. The same applies
 * after the log was reset to a snapshot.
 */
import type { QuorateError } from '../../wire/errors.ts';
import { type ChainPoint, samePoint } from '../contract/chain.ts';
import type { LogScan } from './log-scan.ts';
import { corrupt, recovering } from '../contract/refusals.ts';
import type { DecodedState, StateRecord } from './state-record.ts';
import type { ReadSlots, Watermark } from './watermark-slots.ts';

export interface Evidence {
  /** The parsed watermark file, which records how far the log was durable; null if the file is missing. */
  readonly slots: ReadSlots | null;
  readonly state: DecodedState;
  readonly scan: LogScan;
  /** The start of this directory's hash chain (`chainStart`). A log from another directory has a different start. */
  readonly start: ChainPoint;
}

interface Facts extends Evidence {
  /** How far the log was durable according to the watermark file; null if the file is missing or unreadable. */
  readonly watermark: Watermark | null;
  readonly record: StateRecord | null;
  readonly vouched: number;
}

interface Rule {
  readonly holds: (facts: Facts) => boolean;
  readonly refusal: (facts: Facts) => QuorateError;
}

const RULES: readonly Rule[] = [
  {
    holds: ({ watermark }) => watermark === null,
    refusal: ({ slots }) =>
      recovering(
        slots === null ? 'the watermark file is missing' : 'both slots of the watermark file are unreadable',
      ),
  },
  {
    holds: ({ state }) => state.kind === 'damaged',
    refusal: () => corrupt('the record of term and vote fails its checks'),
  },
  {
    // The log has entries but does not end with a state record (term, vote and log bounds). Every batch ends with such
    // a record, so data was lost.
    holds: ({ state, scan }) => state.kind === 'absent' && (scan.end.index > 0 || scan.stop.kind !== 'end'),
    refusal: () => recovering('the record of term and vote is missing'),
  },
  {
    // The watermark file has counted more durable batches than the database has. So LevelDB has lost whole batches,
    // perhaps with a vote.
    holds: ({ watermark, record }) => (record?.writes ?? 0) < (watermark?.writes ?? 0),
    refusal: ({ watermark, record }) =>
      recovering(`the log has ${record?.writes ?? 0} writes, but at least ${watermark?.writes} were made`),
  },
  {
    holds: ({ scan }) => scan.stop.kind === 'damaged',
    refusal: ({ scan }) => corrupt(`the log is damaged: ${detailOf(scan)}`),
  },
  {
    holds: ({ scan, vouched }) => scan.end.index < vouched || scan.stop.kind === 'gap',
    refusal: ({ scan, vouched }) =>
      recovering(`log ends at index ${scan.end.index}, but must reach ${vouched}${gapOf(scan)}`),
  },
  {
    holds: ({ scan, watermark, record }) => !isOnChain(scan, watermark?.end) || !isOnChain(scan, record?.end),
    refusal: ({ vouched }) =>
      corrupt(`the log up to index ${vouched} differs from the one that was written here`),
  },
  {
    holds: ({ start, record }) => record !== null && Buffer.compare(record.origin, start.hash) !== 0,
    refusal: () => corrupt('the log belongs to another directory'),
  },
  {
    holds: ({ scan, record }) => scan.end.term > (record?.hardState.term ?? 0),
    refusal: ({ scan, record }) =>
      corrupt(`the log reaches term ${scan.end.term}, but the saved term is ${record?.hardState.term}`),
  },
];

/** Returns why the node must not start with this log; null if the log is complete and intact. */
export function refusalOf(evidence: Evidence): QuorateError | null {
  const watermark = evidence.slots?.newest ?? null;
  const record = evidence.state.kind === 'sound' ? evidence.state.state : null;
  const vouched = Math.max(watermark?.end.index ?? 0, record?.end.index ?? 0);
  const facts: Facts = { ...evidence, watermark, record, vouched };
  return RULES.find((rule) => rule.holds(facts))?.refusal(facts) ?? null;
}

function isOnChain(scan: LogScan, point: ChainPoint | undefined): boolean {
  if (point === undefined || point.index < scan.base.index) return true;
  const found = scan.points.get(point.index);
  return found !== undefined && samePoint(found, point);
}

function detailOf(scan: LogScan): string {
  return scan.stop.kind === 'end' ? 'nothing' : scan.stop.detail;
}

function gapOf(scan: LogScan): string {
  return scan.stop.kind === 'gap' ? ` (${scan.stop.detail})` : '';
}

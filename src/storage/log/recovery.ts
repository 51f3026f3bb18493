/**
 * Decides whether an opened log contains everything that was acknowledged. The first rule in `RULES` that matches gives
 * the reason to refuse the log.
 *
 * Two records say what the log must contain. The watermark is outside LevelDB and a few batches behind. The state
 * record is inside LevelDB and exact, since every batch contains one. Neither is ever ahead of what was durable. So if
 * either record shows more than the log has, data was lost. The node must then not start with this log, because it
 * could vote twice or contradict an acknowledgement.
 *
 * The node also does not start if there is damage after the end that the state record names. That is no torn write,
 * because a batch is stored as a whole or not at all. It means that a later batch was lost, perhaps with a vote.
 *
 * Entries below the base cannot be checked any more. If the watermark's end is below the base, only its write count is
 * compared. That happens when a batch after the watermark compacted the log, or when the log was reset to a snapshot.
 */
import type { QuorateError } from '../../wire/errors.ts';
import { type ChainPoint, samePoint } from '../contract/chain.ts';
import type { LogScan } from './log-scan.ts';
import { corrupt, recovering } from '../contract/refusals.ts';
import type { DecodedState, StateRecord } from './state-record.ts';
import type { ReadSlots, Watermark } from './watermark-slots.ts';

export interface Evidence {
  /** null if the watermark file is missing. */
  readonly slots: ReadSlots | null;
  readonly state: DecodedState;
  readonly scan: LogScan;
  /** The chain point before the first entry, derived from this directory's incarnation (`chainStart`). */
  readonly start: ChainPoint;
}

interface Facts extends Evidence {
  /** null if the watermark file is missing or unreadable. */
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
    // Blocks without a state record mean data loss: every batch with blocks ends with a state record.
    holds: ({ state, scan }) => state.kind === 'absent' && (scan.end.index > 0 || scan.stop.kind !== 'end'),
    refusal: () => recovering('the record of term and vote is missing'),
  },
  {
    // The watermark has counted more batches than the database has: LevelDB lost whole batches, perhaps with a vote.
    holds: ({ watermark, record }) => (record?.writes ?? 0) < (watermark?.writes ?? 0),
    refusal: ({ watermark, record }) =>
      recovering(`the log's database is at write ${record?.writes ?? 0} of at least ${watermark?.writes}`),
  },
  {
    holds: ({ scan }) => scan.stop.kind === 'damaged',
    refusal: ({ scan }) => corrupt(`the log is damaged: ${detailOf(scan)}`),
  },
  {
    holds: ({ scan, vouched }) => scan.end.index < vouched || scan.stop.kind === 'gap',
    refusal: ({ scan, vouched }) =>
      recovering(`the log ends at index ${scan.end.index} of at least ${vouched}${gapOf(scan)}`),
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
      corrupt(`the log has entries of term ${scan.end.term}, above the term ${record?.hardState.term}`),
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

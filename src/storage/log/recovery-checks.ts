/**
 * Decides whether an opened log contains everything that was acknowledged. The first rule in `RULES` that
 * matches gives the reason to reject the log.
 *
 * Two records say how many batches were written and where the log ended:
 *
 * - The state record is part of every LevelDB batch, so it is exact.
 * - The watermark is a separate file that lags a few batches behind. It reveals batches that LevelDB lost
 *   entirely.
 *
 * Neither record is ever ahead of the durable log. So if either record shows more than the log has, data was
 * lost. The node must not start with such a log, because it could vote twice or contradict an
 * acknowledgement.
 *
 * The node also rejects a log with corruption beyond the end that the state record names. Batches are atomic,
 * so such corruption cannot be a torn write. It means that a later batch was lost, perhaps with a vote.
 *
 * If the watermark points to an entry that was compacted since, only its batch count is compared. The same
 * applies after the log was reset to a snapshot.
 */
import type { QuorateError } from '../../wire/errors.ts';
import { corruptError, dataLossError } from '../contract/errors.ts';
import { type ChainPoint, isSameChainPoint } from '../contract/hash-chain.ts';
import type { LogScan } from './log-scan.ts';
import type { DecodedState, StateRecord } from './state-record.ts';
import type { Watermark, WatermarkSlots } from './watermark-slots.ts';

export interface RecoveryInput {
  /** The parsed watermark file, which records how far the log was durable; null if the file is missing. */
  readonly slots: WatermarkSlots | null;
  readonly state: DecodedState;
  readonly scan: LogScan;
  /** The start of this directory's hash chain. A log from another directory has a different start. */
  readonly start: ChainPoint;
}

interface RecoveryFacts extends RecoveryInput {
  /**
   * How far the log was durable according to the watermark file; null if the file is missing or unreadable.
   */
  readonly watermark: Watermark | null;
  readonly record: StateRecord | null;
  readonly requiredIndex: number;
}

interface RecoveryRule {
  readonly matches: (facts: RecoveryFacts) => boolean;
  readonly rejection: (facts: RecoveryFacts) => QuorateError;
}

const RULES: readonly RecoveryRule[] = [
  {
    matches: ({ watermark }) => watermark === null,
    rejection: ({ slots }) =>
      dataLossError(
        slots === null ? 'the watermark file is missing' : 'both slots of the watermark file are unreadable',
      ),
  },
  {
    matches: ({ state }) => state.kind === 'corrupt',
    rejection: () => corruptError('the hard state record failed verification'),
  },
  {
    // The log has entries but does not end with a state record (term, vote and log bounds). Every batch ends
    // with such a record, so data was lost.
    matches: ({ state, scan }) => state.kind === 'absent' && (scan.end.index > 0 || scan.stop.kind !== 'end'),
    rejection: () => dataLossError('the hard state record is missing'),
  },
  {
    // The watermark file has counted more durable batches than the database has. So LevelDB has lost whole
    // batches, perhaps with a vote.
    matches: ({ watermark, record }) => (record?.writes ?? 0) < (watermark?.writes ?? 0),
    rejection: ({ watermark, record }) =>
      dataLossError(
        `the log is truncated: it has ${record?.writes ?? 0} of at least ${watermark?.writes} write batches`,
      ),
  },
  {
    matches: ({ scan }) => scan.stop.kind === 'corrupt',
    rejection: ({ scan }) => corruptError(`the log is corrupt: ${describeScanStop(scan)}`),
  },
  {
    matches: ({ scan, requiredIndex }) => scan.end.index < requiredIndex || scan.stop.kind === 'gap',
    rejection: ({ scan, requiredIndex }) =>
      dataLossError(
        `log ends at index ${scan.end.index}, expected at least ${requiredIndex}${describeGap(scan)}`,
      ),
  },
  {
    matches: ({ scan, watermark, record }) =>
      !matchesScannedHashChain(scan, watermark?.end) || !matchesScannedHashChain(scan, record?.end),
    rejection: ({ requiredIndex }) =>
      corruptError(`the log up to index ${requiredIndex} does not match the stored hash`),
  },
  {
    matches: ({ start, record }) => record !== null && Buffer.compare(record.origin, start.hash) !== 0,
    rejection: () => corruptError('the log belongs to another directory'),
  },
  {
    matches: ({ scan, record }) => scan.end.term > (record?.hardState.term ?? 0),
    rejection: ({ scan, record }) =>
      corruptError(`last log term ${scan.end.term} exceeds the persisted term ${record?.hardState.term}`),
  },
];

/** Returns why the node must not start with this log; null if the log is complete and intact. */
export function findRecoveryError(evidence: RecoveryInput): QuorateError | null {
  const watermark = evidence.slots?.newest ?? null;
  const record = evidence.state.kind === 'valid' ? evidence.state.state : null;
  const requiredIndex = Math.max(watermark?.end.index ?? 0, record?.end.index ?? 0);
  const facts: RecoveryFacts = { ...evidence, watermark, record, requiredIndex };
  return RULES.find((rule) => rule.matches(facts))?.rejection(facts) ?? null;
}

function matchesScannedHashChain(scan: LogScan, point: ChainPoint | undefined): boolean {
  if (point === undefined || point.index < scan.base.index) return true;
  const found = scan.points.get(point.index);
  return found !== undefined && isSameChainPoint(found, point);
}

function describeScanStop(scan: LogScan): string {
  return scan.stop.kind === 'end' ? 'nothing' : scan.stop.detail;
}

function describeGap(scan: LogScan): string {
  return scan.stop.kind === 'gap' ? ` (${scan.stop.detail})` : '';
}

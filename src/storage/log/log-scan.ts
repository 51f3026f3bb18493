/**
 * Reads the whole log once at startup, a page at a time. Verifies each record's checksum, its key and its
 * link in the hash chain, and stops at the first record that fails. recovery-checks.ts then decides whether
 * the node may start.
 */
import type { Entry } from '../../raft/contract/entry.ts';
import type { MembershipAt } from '../../raft/contract/membership.ts';
import type { LogIndex, TermRun } from '../../raft/contract/types.ts';
import { getUint53, UINT53_BYTES } from '../../wire/bytes/uint53.ts';
import { isEnvelopeFormat } from '../../wire/log/envelope.ts';
import { unsupportedFormatError } from '../contract/errors.ts';
import { type ChainPoint, isSameChainPoint } from '../contract/hash-chain.ts';
import type { EngineRecord, KeyValueEngine } from '../contract/interfaces.ts';
import { readAhead } from '../contract/read-ahead.ts';
import { BLOCK_VERSION, decodeBlock, type LogBlock } from './block-codec.ts';
import { blockKey, firstIndexOf, keyAfter, LAST_KEY } from './keys.ts';
import { decodeStateRecord } from './log-records.ts';
import { STATE_VERSION } from './state-record.ts';

const PAGE_BYTES = 1024 * 1024;

/** Why the scan stopped. `detail` becomes part of a message for the operator. */
export type ScanStopReason =
  | { readonly kind: 'end' }
  /** Some entries are missing, but later records exist. */
  | { readonly kind: 'gap'; readonly detail: string }
  | { readonly kind: 'corrupt'; readonly detail: string };

export interface LogScan {
  /** Where the scan began: the last compacted entry. */
  readonly base: ChainPoint;
  /** The index, term and hash up to which the log is intact. */
  readonly end: ChainPoint;
  readonly stop: ScanStopReason;
  /**
   * The log's term and hash at each index that was passed to `scanLog` in `wantedIndexes`. The log has a hash
   * only at the last entry of each stored block, so any other index is missing from the map.
   */
  readonly points: ReadonlyMap<LogIndex, ChainPoint>;
  readonly terms: readonly TermRun[];
  readonly memberships: readonly MembershipAt[];
  readonly clusterTimeMs: number;
}

export async function scanLog(
  engine: KeyValueEngine,
  base: ChainPoint,
  membership: MembershipAt,
  wantedIndexes: readonly LogIndex[],
): Promise<LogScan> {
  const findings = new LogScanner(base, membership, wantedIndexes);
  let from = blockKey(base.index + 1);
  const pages = readAhead(1, async () => {
    const page = await engine.page(from, LAST_KEY, PAGE_BYTES);
    const last = page.at(-1);
    if (last === undefined) return null;
    from = keyAfter(last.key);
    return page;
  });
  for await (const page of pages) {
    for (const record of page) {
      const stop = findings.scanRecord(record);
      if (stop !== null) return findings.result(stop);
    }
  }
  return findings.result({ kind: 'end' });
}

class LogScanner {
  end: ChainPoint;
  readonly #base: ChainPoint;
  readonly #wantedIndexes: ReadonlySet<LogIndex>;
  readonly #points = new Map<LogIndex, ChainPoint>();
  readonly #terms: TermRun[] = [];
  readonly #memberships: MembershipAt[];
  #clusterTimeMs = 0;
  #writes = 0;

  constructor(base: ChainPoint, membership: MembershipAt, wantedIndexes: readonly LogIndex[]) {
    this.end = base;
    this.#base = base;
    this.#wantedIndexes = new Set(wantedIndexes);
    this.#memberships = [membership];
    this.#recordChainPoint();
  }

  scanRecord(record: EngineRecord): ScanStopReason | null {
    const first = firstIndexOf(record.key);
    return first < 0 ? this.#scanStateRecord(record) : this.#scanBlock(first, record.value);
  }

  /**
   * Verifies a state record (term, vote, log bounds and write count). Each write puts its state record after
   * all other records, so write counts must increase in key order. A count that fails to increase belongs to
   * an old record: a truncation deleted it, but LevelDB has lost the deletion.
   */
  #scanStateRecord(record: EngineRecord): ScanStopReason | null {
    const found = decodeStateRecord(record);
    if (found.kind === 'unsupported') {
      throw unsupportedFormatError('the hard state record', found.version, STATE_VERSION);
    }
    if (found.kind !== 'valid') {
      return corruptionStopReason(`the hard state record after index ${this.end.index} failed verification`);
    }
    const { writes, end } = found.state;
    if (end.index > this.end.index) return this.#missingEntriesReason(end.index);
    if (!isSameChainPoint(end, this.end)) {
      return corruptionStopReason(`the log up to index ${end.index} has a hash mismatch`);
    }
    if (writes <= this.#writes) {
      return {
        kind: 'gap',
        detail: `write ${this.#writes} truncated the log, but the removed entries reappeared`,
      };
    }
    this.#writes = writes;
    return null;
  }

  #scanBlock(first: LogIndex, value: Uint8Array): ScanStopReason | null {
    const decoded = decodeBlock(value);
    if (decoded.kind === 'unsupported') {
      throw unsupportedFormatError('a log block', decoded.version, BLOCK_VERSION);
    }
    if (decoded.kind === 'corrupt') {
      return corruptionStopReason(`the block at index ${first} failed verification`);
    }
    const { block } = decoded;
    if (block.previous.index + 1 !== first) {
      return corruptionStopReason(`the block at index ${first} is out of order`);
    }
    if (first > this.end.index + 1) return this.#missingEntriesReason(first - 1);
    if (!isSameChainPoint(block.previous, this.end)) {
      return corruptionStopReason(`the block at index ${first} breaks the hash chain`);
    }
    this.#recordVerifiedBlock(block);
    return null;
  }

  #missingEntriesReason(last: LogIndex): ScanStopReason {
    return { kind: 'gap', detail: `entries ${this.end.index + 1} to ${last} are missing` };
  }

  result(stop: ScanStopReason): LogScan {
    return {
      base: this.#base,
      end: this.end,
      stop,
      points: this.#points,
      terms: this.#terms,
      memberships: this.#memberships,
      clusterTimeMs: this.#clusterTimeMs,
    };
  }

  #recordVerifiedBlock(block: LogBlock): void {
    for (const entry of block.entries) this.#recordEntryMetadata(entry);
    this.end = block.end;
    this.#recordChainPoint();
  }

  #recordEntryMetadata(entry: Entry): void {
    if (entry.term !== this.#terms.at(-1)?.term) {
      this.#terms.push({ from: entry.index, term: entry.term, id: entry.kind === 'noop' ? entry.termId : 0 });
    }
    if (entry.kind === 'membership') {
      this.#memberships.push({ index: entry.index, membership: entry.membership });
    }
    if (entry.kind === 'command') {
      this.#clusterTimeMs = Math.max(this.#clusterTimeMs, clusterTimeOf(entry.data));
    }
  }

  #recordChainPoint(): void {
    if (this.#wantedIndexes.has(this.end.index)) this.#points.set(this.end.index, this.end);
  }
}

function corruptionStopReason(detail: string): ScanStopReason {
  return { kind: 'corrupt', detail };
}

/** Offset of the cluster time, the leader's timestamp, in each command's header (wire/log/envelope.ts). */
const TIME_AT = 2;

/**
 * Returns the leader's timestamp from an encoded command, without decoding the rest; 0 if the header is
 * invalid.
 */
export function clusterTimeOf(data: Uint8Array): number {
  if (data.length < TIME_AT + UINT53_BYTES || !isEnvelopeFormat(data[0] ?? 0)) return 0;
  return Math.max(0, getUint53(new DataView(data.buffer, data.byteOffset, data.byteLength), TIME_AT));
}

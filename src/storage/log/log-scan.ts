/**
 * Reads the whole log once at startup, a page at a time. Verifies each record's checksum, its key and its link in the
 * hash chain, and stops at the first record that fails. recovery.ts then decides whether the node may start.
 */
import type { Entry } from '../../raft/contract/entry.ts';
import type { MembershipAt } from '../../raft/contract/membership.ts';
import type { LogIndex, TermRun } from '../../raft/contract/types.ts';
import { BLOCK_VERSION, type Block, decodeBlock } from './block-codec.ts';
import { type ChainPoint, samePoint } from '../contract/chain.ts';
import { clusterTimeOf } from '../contract/cluster-time.ts';
import type { EngineRecord, KeyValueEngine } from '../contract/interfaces.ts';
import { blockKey, firstIndexOf, keyBehind, LAST_KEY } from './keys.ts';
import { stateOf } from './log-records.ts';
import { unsupported } from '../contract/refusals.ts';
import { STATE_VERSION } from './state-record.ts';

const PAGE_BYTES = 256 * 1024;

/** Why the scan stopped. `detail` becomes part of a message for the operator. */
export type ScanStop =
  | { readonly kind: 'end' }
  /** Some entries are missing, but later records exist. */
  | { readonly kind: 'gap'; readonly detail: string }
  | { readonly kind: 'damaged'; readonly detail: string };

export interface LogScan {
  /** Where the scan began: the last compacted entry. */
  readonly base: ChainPoint;
  /** The index, term and hash up to which the log is intact. */
  readonly end: ChainPoint;
  readonly stop: ScanStop;
  /**
   * The log's term and hash at each index that was passed to `scanLog` in `ask`. The log has a hash only at the last
   * entry of each stored block, so any other index is missing from the map.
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
  ask: readonly LogIndex[],
): Promise<LogScan> {
  const findings = new Findings(base, membership, ask);
  for (let from = blockKey(base.index + 1); ; ) {
    const page = await engine.page(from, LAST_KEY, PAGE_BYTES);
    for (const record of page) {
      const stop = findings.take(record);
      if (stop !== null) return findings.result(stop);
    }
    const last = page.at(-1);
    if (last === undefined) return findings.result({ kind: 'end' });
    from = keyBehind(last.key);
  }
}

class Findings {
  end: ChainPoint;
  readonly #base: ChainPoint;
  readonly #ask: ReadonlySet<LogIndex>;
  readonly #points = new Map<LogIndex, ChainPoint>();
  readonly #terms: TermRun[] = [];
  readonly #memberships: MembershipAt[];
  #clusterTimeMs = 0;
  #writes = 0;

  constructor(base: ChainPoint, membership: MembershipAt, ask: readonly LogIndex[]) {
    this.end = base;
    this.#base = base;
    this.#ask = new Set(ask);
    this.#memberships = [membership];
    this.#keepPoint();
  }

  take(record: EngineRecord): ScanStop | null {
    const first = firstIndexOf(record.key);
    return first < 0 ? this.#takeState(record) : this.#takeBlock(first, record.value);
  }

  /**
   * Verifies a state record (term, vote, log bounds and write count). Each write puts its state record after all other
   * records, so write counts must increase in key order. A count that fails to increase belongs to an old record: a
   * truncation deleted it, but LevelDB has lost the deletion.
   */
  #takeState(record: EngineRecord): ScanStop | null {
    const found = stateOf(record);
    if (found.kind === 'unsupported')
      throw unsupported('the record of term and vote', found.version, STATE_VERSION);
    if (found.kind !== 'sound') {
      return damaged(`the record of term and vote behind index ${this.end.index} fails its checks`);
    }
    const { writes, end } = found.state;
    if (end.index > this.end.index) return this.#missing(end.index);
    if (!samePoint(end, this.end))
      return damaged(`the log up to index ${end.index} differs from what was written`);
    if (writes <= this.#writes) {
      return {
        kind: 'gap',
        detail: `write ${this.#writes} truncated the log, and the removed entries are back`,
      };
    }
    this.#writes = writes;
    return null;
  }

  #takeBlock(first: LogIndex, value: Uint8Array): ScanStop | null {
    const decoded = decodeBlock(value);
    if (decoded.kind === 'unsupported')
      throw unsupported('a block of the log', decoded.version, BLOCK_VERSION);
    if (decoded.kind === 'damaged') return damaged(`the block at index ${first} fails its checks`);
    const { block } = decoded;
    if (block.previous.index + 1 !== first) return damaged(`the block at index ${first} is out of place`);
    if (first > this.end.index + 1) return this.#missing(first - 1);
    if (!samePoint(block.previous, this.end)) {
      return damaged(`the block at index ${first} does not continue the log before it`);
    }
    this.#accept(block);
    return null;
  }

  #missing(last: LogIndex): ScanStop {
    return { kind: 'gap', detail: `entries ${this.end.index + 1} to ${last} are missing` };
  }

  result(stop: ScanStop): LogScan {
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

  #accept(block: Block): void {
    for (const entry of block.entries) this.#readEntry(entry);
    this.end = block.end;
    this.#keepPoint();
  }

  #readEntry(entry: Entry): void {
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

  #keepPoint(): void {
    if (this.#ask.has(this.end.index)) this.#points.set(this.end.index, this.end);
  }
}

function damaged(detail: string): ScanStop {
  return { kind: 'damaged', detail };
}

/**
 * Opens the log in these steps. Nothing is written until step 2 has accepted the log.
 *
 * 1. Read the two records of how far the log was durable: the state record in LevelDB and the watermark file.
 * 2. Scan the log, and refuse it if anything is damaged or missing (recovery.ts).
 * 3. Reset the log if it does not continue from the newest snapshot (log-joining.ts).
 * 4. Record the log's current end in the watermark file.
 */
import type { DurableState } from '../../raft/contract/io.ts';
import type { Membership, MembershipAt } from '../../raft/contract/membership.ts';
import type { HardState, LogIndex, TermRun } from '../../raft/contract/types.ts';
import { type ChainPoint, chainStart } from '../contract/chain.ts';
import type { FileEngine, KeyValueEngine } from '../contract/interfaces.ts';
import { snapshotAhead } from './log-joining.ts';
import { readState } from './log-records.ts';
import { beginAnew, type FoundLog, recordEnd } from './log-repair.ts';
import { type LogScan, scanLog } from './log-scan.ts';
import { BLOCK_BYTES_MAX, CACHE_BYTES_MAX, DurableLog } from './log-store.ts';
import { refusalOf } from './recovery.ts';
import { unsupported } from '../contract/refusals.ts';
import type { SnapshotManifest } from '../snapshots/interfaces.ts';
import type { SnapshotFiles } from '../snapshots/snapshot-files.ts';
import { STATE_VERSION, type StateRecord } from './state-record.ts';
import { DurableWatermark, type Schedule } from './watermark.ts';
import { type ReadSlots, readSlots, WATERMARK_FILE, WATERMARK_VERSION } from './watermark-slots.ts';

export interface OpenLogOptions {
  readonly engine: KeyValueEngine;
  readonly files: FileEngine;
  readonly snapshots: SnapshotFiles;
  /**
   * The directory's random id, as 32 hex digits. It seeds the log's hash chain, so that a log copied from another
   * directory is rejected.
   */
  readonly incarnation: string;
  readonly genesisMembership: Membership;
  readonly schedule: Schedule;
  /** Called with a warning about each damaged file that does not prevent the log from opening. */
  readonly warn: (message: string) => void;
  /** @default BLOCK_BYTES_MAX */
  readonly blockBytesMax?: number;
  /** @default CACHE_BYTES_MAX */
  readonly cacheBytesMax?: number;
}

const NO_TERM: HardState = { term: 0, votedFor: null };

export async function openLog(options: OpenLogOptions): Promise<DurableLog> {
  const { engine, files, snapshots } = options;
  const start = chainStart(options.incarnation);
  const slots = await findSlots(files);
  const found = await readState(engine);
  if (found.kind === 'unsupported')
    throw unsupported('the record of term and vote', found.version, STATE_VERSION);
  const stored = found.kind === 'sound' ? found.state : freshState(start);
  await snapshots.load(stored.base.index > 0);
  const ask = [slots?.newest?.end.index ?? 0, stored.end.index];
  const scan = await scanLog(engine, stored.base, membershipAt(stored.base.index, options), ask);

  const refusal = refusalOf({ slots, state: found, scan, start });
  if (refusal !== null) throw refusal;
  if (slots?.unreadable === 1)
    options.warn('one slot of the watermark file is unreadable; the other one is used');

  const log: FoundLog = { engine, files, watermark: slots?.newest ?? null, state: stateAt(scan, stored) };
  const snapshot = await snapshotAhead(scan, log.state.commitHint, snapshots, options.warn);
  if (snapshot !== null) {
    await beginAnew(log, snapshot, options.incarnation);
    // The log is now empty. Open it again from the beginning, exactly as a restart at this point would.
    return openLog(options);
  }
  const { state } = log;
  const written = await recordEnd(files, log.watermark, state);
  return new DurableLog({
    engine,
    recovered: recoveredOf({ ...scan, terms: termsOf(scan, snapshots.manifests[0]) }, state),
    clusterTimeMs: Math.max(scan.clusterTimeMs, ...snapshots.manifests.map((each) => each.clusterTimeMs)),
    state,
    blockBytesMax: options.blockBytesMax ?? BLOCK_BYTES_MAX,
    cacheBytesMax: options.cacheBytesMax ?? CACHE_BYTES_MAX,
    schedule: options.schedule,
    watermark: (onFailure) => new DurableWatermark({ files, schedule: options.schedule, written, onFailure }),
  });
}

async function findSlots(files: FileEngine): Promise<ReadSlots | null> {
  const file = await files.read(WATERMARK_FILE);
  if (file === null) return null;
  const slots = readSlots(file);
  if (slots.unsupported !== null)
    throw unsupported('the watermark file', slots.unsupported, WATERMARK_VERSION);
  return slots;
}

function freshState(start: ChainPoint): StateRecord {
  return { writes: 0, hardState: NO_TERM, commitHint: 0, base: start, end: start, origin: start.hash };
}

/**
 * Returns the membership to assume at the start of the log. That is the cluster's initial membership if the log was
 * never compacted, and otherwise the newest snapshot's membership. Membership entries in the log override it.
 */
function membershipAt(base: LogIndex, { snapshots, genesisMembership }: OpenLogOptions): MembershipAt {
  const newest = base === 0 ? undefined : snapshots.manifests[0];
  if (newest === undefined) return { index: base, membership: genesisMembership };
  return { index: Math.min(base, newest.membershipIndex), membership: newest.membership };
}

/** Returns the term runs of the log, preceded by those of compacted entries that the newest snapshot has stored. */
function termsOf({ base, terms }: LogScan, newest: SnapshotManifest | undefined): readonly TermRun[] {
  const earlier = newest?.terms.filter(({ from }) => from <= base.index) ?? [];
  if (earlier.at(-1)?.term !== base.term) return terms;
  return [...earlier, ...terms.filter(({ term }) => term > base.term)];
}

/** Returns a copy of `record` with the log end that the scan found, and with the commit index clamped to the log. */
function stateAt(scan: LogScan, record: StateRecord): StateRecord {
  const commitHint = Math.max(scan.base.index, Math.min(record.commitHint, scan.end.index));
  return { ...record, end: scan.end, commitHint };
}

function recoveredOf({ base, end, terms, memberships }: LogScan, state: StateRecord): DurableState {
  return {
    hardState: state.hardState,
    base: { index: base.index, term: base.term },
    last: { index: end.index, term: end.term },
    terms,
    memberships,
    commitHint: state.commitHint,
  };
}

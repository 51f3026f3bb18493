/** Rebuilds the state of a lost directory, and finds the revision from which it differs from a running cluster. */
import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import type { StateMachine } from '../../../kv/index.ts';
import type { KeyChange } from '../../../kv/records/change-log.ts';
import type { KvRecord, Revision } from '../../../ops/records.ts';
import type { LogIndex } from '../../../raft/contract/types.ts';
import { readState } from '../../../storage/log/log-records.ts';
import { decodeWatermarkFile, WATERMARK_FILE } from '../../../storage/log/watermark-slots.ts';
import { decodeIdentity, IDENTITY_FILE } from '../../../storage/directory/identity.ts';
import { lastSharedIndex, inheritedLogFrom } from '../../../storage/directory/lost-directories.ts';
import { type IdentityRecord, isDataLoss } from '../../../storage/index.ts';
import type { OfflineDirectory } from '../../../storage/offline/offline-directory.ts';
import type { InheritedLog } from '../../../wire/messages/peer-protocol.ts';
import { latestGenesisOf } from '../../cluster/members/genesis-members.ts';
import { openLatestData, readIdentity } from './offline-directory.ts';
import { replayDirectory } from './replay.ts';

const PAGE = { maxPageRecords: 1_000, maxPageBytes: 1024 * 1024 };

export type LostRecord = KvRecord;

export interface Divergence {
  /** The last revision that the directory and the cluster have in common; null if it is unknown. */
  readonly sharedRevision: Revision | null;
  /** The revision that a recovery has taken over from the directory's cluster; null if none is known. */
  readonly takenRevision: Revision | null;
}

export interface LostState extends Divergence, Disposable {
  /** The ID of the original cluster, or `unknown`. */
  readonly clusterId: string;
  readonly revision: Revision;
  readonly clusterTimeMs: number;
  /** The Unix time at which the node last wrote its log; undefined if unknown. */
  readonly stateAtMs: number | undefined;
  /** Describes each reason for which the state may be incomplete or wrong. */
  readonly corruption: readonly string[];
  /** Yields the records in key order. One with a lease has the time that the lease had left. */
  records(prefix: Uint8Array): Generator<LostRecord, undefined>;
  /** Returns one of those records by its key, given as a latin1 string. */
  get(text: string): LostRecord | null;
  /** Returns the changes of each revision after `sharedRevision`; null if that is unknown, or some were compacted. */
  lostRevisions(): Iterable<readonly KeyChange[]> | null;
}

/** Applies the whole log, because any entry may have been acknowledged. Rejects as `replayDirectory` and `openLatestData` do. */
export async function readLostState(dir: string, clusterId: string | null): Promise<LostState> {
  await using directory = await openLatestData(dir);
  const former = await readIdentity(directory).catch(() => null);
  const taken = former === null ? null : await findTakenOver(directory, former, clusterId);
  const shared = former === null ? null : sharedIndexOf(former, taken, clusterId);
  const sharedRevision = shared === taken?.lastIndex ? taken.revision : await revisionAt(directory, shared);
  const { machine, corruption, lastIndex } = await replayDirectory(directory, true);
  const isShort = corruption.length === 0 && machine.appliedIndex < lastIndex;
  const written = await stat(path.join(directory.path, WATERMARK_FILE)).catch(() => null);
  return {
    sharedRevision,
    takenRevision: taken?.revision ?? null,
    clusterId: former?.genesis?.clusterId ?? 'unknown',
    revision: machine.revision,
    clusterTimeMs: machine.clusterTimeMs,
    stateAtMs: written === null ? undefined : Math.ceil(written.mtimeMs),
    corruption: [
      ...corruption,
      ...(isShort ? [`the log ends at index ${machine.appliedIndex} instead of ${lastIndex}`] : []),
      ...((await isLogTruncated(directory)) ? ['the end of the log is missing'] : []),
      ...(await directory.findLogCorruption()).map(({ file, what }) => `${file}: ${what}`),
      ...[former?.distrusted ?? []].flat(),
    ],
    records: (prefix) => recordsOf(machine, prefix),
    get: (text) => recordOf(machine, Buffer.from(text, 'latin1')),
    lostRevisions: () => (sharedRevision === null ? null : revisionsAfter(machine, sharedRevision)),
    [Symbol.dispose]: () => machine.close(),
  };
}

/** Compares the log with the watermark. A truncated log has valid checksums, so the replay does not notice it. */
async function isLogTruncated(directory: OfflineDirectory): Promise<boolean> {
  const file = await directory.files.read(WATERMARK_FILE);
  const found = await readState(await directory.openCorruptLog());
  const writes = found.kind === 'valid' ? found.state.writes : 0;
  return file !== null && writes < (decodeWatermarkFile(file).newest?.writes ?? 0);
}

/** Looks for the genesis record of `clusterId` in the directory, and in the data directory around it. */
async function findTakenOver(
  directory: OfflineDirectory,
  { genesis, retired }: IdentityRecord,
  clusterId: string | null,
): Promise<InheritedLog | null> {
  const parent = path.dirname(directory.path);
  const around = await readFile(path.join(parent, IDENTITY_FILE))
    .then((record) => latestGenesisOf(decodeIdentity(record, parent)))
    .catch(() => null);
  const known = [around ?? [], retired?.kind === 'superseded' ? retired.recoveredCluster : []].flat();
  const recoveredCluster = known.find((each) => each.clusterId === clusterId);
  return genesis === null ? null : inheritedLogFrom(genesis.clusterId, recoveredCluster);
}

function sharedIndexOf(
  { genesis, retired, forked }: IdentityRecord,
  taken: InheritedLog | null,
  clusterId: string | null,
): LogIndex | null {
  if (forked !== null && genesis?.clusterId === clusterId) return forked.index - 1;
  const log = retired?.kind === 'superseded' ? retired.log : null;
  return log === null || taken === null ? null : lastSharedIndex(log, taken);
}

/** Returns the revision after entry `index`; null if that part of the log is compacted or corrupt. */
async function revisionAt(directory: OfflineDirectory, index: LogIndex | null): Promise<Revision | null> {
  if (index === null) return null;
  try {
    const { machine } = await replayDirectory(directory, true, index);
    const { appliedIndex, revision } = machine;
    machine.close();
    return appliedIndex === index ? revision : null;
  } catch (error) {
    if (!isDataLoss(error)) throw error;
    return null;
  }
}

function revisionsAfter(
  { changes, revision: last }: StateMachine,
  shared: Revision,
): Iterable<readonly KeyChange[]> | null {
  function changesAt(revision: Revision): readonly KeyChange[] {
    const [start, end] = [changes.positionOf(revision), changes.positionOf(revision + 1)];
    return changes.read(
      Array.from({ length: end - start }, (_, at) => start + at),
      end,
    );
  }
  function* revisions(): Generator<readonly KeyChange[]> {
    for (let revision = shared + 1; revision <= last; revision += 1) yield changesAt(revision);
  }
  // A replay frees no history, so only a compaction before the snapshot has removed changes.
  return shared < last && changesAt(shared + 1).length === 0 ? null : revisions();
}

function recordOf(machine: StateMachine, key: Uint8Array): LostRecord | null {
  const result = machine.query({ type: 'get', keys: [key] }, PAGE);
  if (result.type !== 'get') throw new Error(`unexpected get result: ${result.type}`);
  const [record = null] = result.records;
  return record && withLeaseTime(machine, record);
}

function* recordsOf(machine: StateMachine, prefix: Uint8Array): Generator<LostRecord, undefined> {
  const scan = { type: 'scan', limit: 0, reverse: false, keysOnly: false, countOnly: false } as const;
  for (let start = prefix; ; ) {
    const page = machine.query({ ...scan, range: { start, end: new Uint8Array(0) } }, PAGE);
    if (page.type !== 'scan') throw new Error(`unexpected scan result: ${page.type}`);
    for (const record of page.records) {
      if (Buffer.compare(record.key.subarray(0, prefix.length), prefix) !== 0) return;
      yield withLeaseTime(machine, record);
      start = Buffer.concat([record.key, Uint8Array.of(0)]);
    }
    if (!page.more) return;
  }
}

function withLeaseTime(machine: StateMachine, record: KvRecord): LostRecord {
  const id = record.lease;
  if (id === 0n) return record;
  const result = machine.query({ type: 'leaseInspect', id, after: null }, { ...PAGE, maxPageRecords: 1 });
  return { ...record, remainingMs: result.type === 'leaseInspect' ? (result.lease?.remainingMs ?? 0) : 0 };
}

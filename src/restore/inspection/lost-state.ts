/**
 * Rebuilds the state of a lost directory, and finds the revision from which it differs from a running
 * cluster.
 */
import { readFile } from 'node:fs/promises';
import path from 'node:path';

import type { StateMachine } from '../../kv/index.ts';
import type { KeyChange } from '../../kv/records/change-log.ts';
import type { KvRecord, Revision } from '../../ops/records.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import { latestGenesisOf } from '../../server/cluster/members/genesis-members.ts';
import { decodeIdentity, IDENTITY_FILE } from '../../storage/directory/identity.ts';
import { inheritedLogFrom, lastSharedIndex } from '../../storage/directory/lost-directories.ts';
import { type IdentityRecord, isDataLoss } from '../../storage/index.ts';
import { readState } from '../../storage/log/log-records.ts';
import { decodeWatermarkFile, WATERMARK_FILE } from '../../storage/log/watermark-slots.ts';
import type { OfflineDirectory } from '../../storage/offline/offline-directory.ts';
import type { InheritedLog } from '../../wire/messages/peer-protocol.ts';
import { openLatestData, readIdentity } from './offline-directory.ts';
import { replayDirectory } from './replay.ts';

const PAGE = { maxPageRecords: 1_000, maxPageBytes: 1024 * 1024 };

export type LostRecord = KvRecord;

export interface LostState extends Disposable {
  /** The last revision that the directory and the cluster have in common; null if it is unknown. */
  readonly sharedRevision: Revision | null;
  /** The revision that a recovery has taken over from the directory's cluster; null if none is known. */
  readonly takenRevision: Revision | null;
  /** The ID of the original cluster, or `unknown`. */
  readonly clusterId: string;
  readonly revision: Revision;
  /** Describes each reason for which the state may be incomplete or wrong. */
  readonly corruption: readonly string[];
  /** False if `sharedRevision` is unknown, or if some of the later revisions were compacted. */
  readonly hasAllChanges: boolean;
  /** Returns the TTL that a record had left at the end; undefined if it has none. */
  remainingMsOf(record: LostRecord): number | undefined;
  /** Yields the records in key order. */
  records(): Iterable<LostRecord>;
  /** Returns one of those records by its key, given as a latin1 string. */
  get(text: string): LostRecord | null;
  /**
   * Returns the changes after `sharedRevision` that are still in the history, in order; none if that is
   * unknown.
   */
  changes(): readonly KeyChange[];
}

/**
 * Applies the whole log, because any entry may have been acknowledged. Rejects as `replayDirectory` and
 * `openLatestData` do.
 */
export async function readLostState(dir: string, clusterId: string | null): Promise<LostState> {
  await using directory = await openLatestData(dir);
  const former = await readIdentity(directory).catch(() => null);
  const taken = former === null ? null : await findTakenOver(directory, former, clusterId);
  const shared = former === null ? null : sharedIndexOf(former, taken, clusterId);
  const sharedRevision = shared === taken?.lastIndex ? taken.revision : await revisionAt(directory, shared);
  const { machine, corruption, lastIndex } = await replayDirectory(directory, true);
  const isShort = corruption.length === 0 && machine.appliedIndex < lastIndex;
  // A replay frees no history, so only a compaction before the snapshot has removed changes.
  const { changes, revision } = machine;
  const { end } = changes;
  const start = changes.positionOf((sharedRevision ?? revision) + 1);
  return {
    sharedRevision,
    takenRevision: taken?.revision ?? null,
    clusterId: former?.genesis?.clusterId ?? 'unknown',
    revision,
    corruption: [
      ...corruption,
      ...(isShort ? [`the log ends at index ${machine.appliedIndex} instead of ${lastIndex}`] : []),
      ...((await isLogTruncated(directory)) ? ['the end of the log is missing'] : []),
      ...(await directory.findLogCorruption()).map(({ file, what }) => `${file}: ${what}`),
      ...[former?.distrusted ?? []].flat(),
    ],
    hasAllChanges:
      sharedRevision !== null &&
      (sharedRevision >= revision || start < changes.positionOf(sharedRevision + 2)),
    remainingMsOf: (record) =>
      record.remainingMs ?? machine.clocks.withRemainingMs(record, machine.clusterTimeMs).remainingMs,
    records: () => recordsOf(machine),
    get: (text) => recordOf(machine, Buffer.from(text, 'latin1')),
    changes: () =>
      changes.read(
        Array.from({ length: end - start }, (_, at) => start + at),
        end,
      ),
    [Symbol.dispose]: () => machine.close(),
  };
}

/**
 * Compares the log with the watermark. A truncated log has valid checksums, so the replay does not notice it.
 */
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
    const { machine } = await replayDirectory(directory, true, { through: index });
    const { appliedIndex, revision } = machine;
    machine.close();
    return appliedIndex === index ? revision : null;
  } catch (error) {
    if (!isDataLoss(error)) throw error;
    return null;
  }
}

function recordOf(machine: StateMachine, key: Uint8Array): LostRecord | null {
  const result = machine.query({ type: 'get', keys: [key] }, PAGE);
  if (result.type !== 'get') throw new Error(`unexpected get result: ${result.type}`);
  return result.records[0] ?? null;
}

function* recordsOf(machine: StateMachine): Generator<LostRecord> {
  const scan = { type: 'scan', limit: 0, reverse: false, keysOnly: false, countOnly: false } as const;
  for (let start = new Uint8Array(0); ;) {
    const page = machine.query({ ...scan, range: { start, end: new Uint8Array(0) } }, PAGE);
    if (page.type !== 'scan') throw new Error(`unexpected scan result: ${page.type}`);
    for (const record of page.records) {
      yield record;
      start = Buffer.concat([record.key, Uint8Array.of(0)]);
    }
    if (!page.more) return;
  }
}

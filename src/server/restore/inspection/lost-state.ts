/** Rebuilds the state of a lost folder, and finds the revision from which it differs from a running cluster. */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import type { StateMachine } from '../../../kv/index.ts';
import type { KvRecord, Revision } from '../../../ops/records.ts';
import type { LogIndex } from '../../../raft/contract/types.ts';
import { decodeIdentity, IDENTITY_FILE } from '../../../storage/directory/identity.ts';
import { lastSharedIndex, takenOverFrom } from '../../../storage/directory/lost-folders.ts';
import { type IdentityRecord, isDataLoss } from '../../../storage/index.ts';
import type { OfflineDirectory } from '../../../storage/offline/offline-directory.ts';
import type { TakenOver } from '../../../wire/messages/peer-protocol.ts';
import { newestGenesisOf } from '../../cluster/members/genesis-members.ts';
import { openLatestData, readIdentity } from './offline-directory.ts';
import { replay } from './replay.ts';

const PAGE = { maxPageRecords: 1_000, maxPageBytes: 1024 * 1024 };

export type LostRecord = KvRecord;

export interface Divergence {
  /** The last revision that the folder and the cluster have in common; null if it is unknown. */
  readonly sharedRevision: Revision | null;
  /** The revision that a recovery has taken over from the folder's cluster; null if none is known. */
  readonly takenRevision: Revision | null;
}

export interface LostState extends Divergence, Disposable {
  readonly revision: Revision;
  /** Describes each reason for which the state may be incomplete or wrong. */
  readonly damage: readonly string[];
  /** Yields the records in key order. One with a lease has the time that the lease had left. */
  records(prefix: Uint8Array): Generator<LostRecord, undefined>;
}

/** Applies the whole log, because any entry may have been acknowledged. Rejects as `replay` and `openLatestData` do. */
export async function readLostState(folder: string, clusterId: string | null): Promise<LostState> {
  await using directory = await openLatestData(folder);
  const former = await readIdentity(directory).catch(() => null);
  const taken = former === null ? null : await findTakenOver(directory, former, clusterId);
  const shared = former === null ? null : sharedIndexOf(former, taken, clusterId);
  const sharedRevision = shared === taken?.lastIndex ? taken.revision : await revisionAt(directory, shared);
  const { machine, damage, lastIndex } = await replay(directory, true);
  const isShort = damage.length === 0 && machine.appliedIndex < lastIndex;
  return {
    sharedRevision,
    takenRevision: taken?.revision ?? null,
    revision: machine.revision,
    damage: [
      ...damage,
      ...(isShort ? [`the log ends at index ${machine.appliedIndex} instead of ${lastIndex}`] : []),
      ...(await directory.findLogDamage()).map(({ file, what }) => `${file}: ${what}`),
      ...[former?.distrusted ?? []].flat(),
    ],
    records: (prefix) => recordsOf(machine, prefix),
    [Symbol.dispose]: () => machine.close(),
  };
}

/** Looks for the genesis record of `clusterId` in the folder, and in the data directory around it. */
async function findTakenOver(
  directory: OfflineDirectory,
  { genesis, retired }: IdentityRecord,
  clusterId: string | null,
): Promise<TakenOver | null> {
  const parent = path.dirname(directory.path);
  const around = await readFile(path.join(parent, IDENTITY_FILE))
    .then((record) => newestGenesisOf(decodeIdentity(record, parent)))
    .catch(() => null);
  const known = [around ?? [], retired?.kind === 'succeeded' ? retired.successor : []].flat();
  const successor = known.find((each) => each.clusterId === clusterId);
  return genesis === null ? null : takenOverFrom(genesis.clusterId, successor);
}

function sharedIndexOf(
  { genesis, retired, forked }: IdentityRecord,
  taken: TakenOver | null,
  clusterId: string | null,
): LogIndex | null {
  if (forked !== null && genesis?.clusterId === clusterId) return forked.index - 1;
  const log = retired?.kind === 'succeeded' ? retired.log : null;
  return log === null || taken === null ? null : lastSharedIndex(log, taken);
}

/** Returns the revision after entry `index`; null if that part of the log is compacted or damaged. */
async function revisionAt(directory: OfflineDirectory, index: LogIndex | null): Promise<Revision | null> {
  if (index === null) return null;
  try {
    const { machine } = await replay(directory, true, index);
    const { appliedIndex, revision } = machine;
    machine.close();
    return appliedIndex === index ? revision : null;
  } catch (error) {
    if (!isDataLoss(error)) throw error;
    return null;
  }
}

function* recordsOf(machine: StateMachine, prefix: Uint8Array): Generator<LostRecord, undefined> {
  const scan = { type: 'scan', limit: 0, reverse: false, keysOnly: false, countOnly: false } as const;
  for (let start = prefix; ; ) {
    const page = machine.query({ ...scan, range: { start, end: new Uint8Array(0) } }, PAGE);
    if (page.type !== 'scan') throw new Error(`a scan has returned ${page.type}`);
    for (const record of page.records) {
      if (Buffer.compare(record.key.subarray(0, prefix.length), prefix) !== 0) return;
      yield record.lease === 0n ? record : { ...record, remainingMs: remainingMsOf(machine, record.lease) };
      start = Buffer.concat([record.key, Uint8Array.of(0)]);
    }
    if (!page.more) return;
  }
}

function remainingMsOf(machine: StateMachine, id: bigint): number {
  const result = machine.query({ type: 'leaseInspect', id, after: null }, { ...PAGE, maxPageRecords: 1 });
  return result.type === 'leaseInspect' ? (result.lease?.remainingMs ?? 0) : 0;
}

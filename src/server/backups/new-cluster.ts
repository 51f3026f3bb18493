/**
 * Creates the data directories of a new cluster from a backup:
 *
 *   1  check every chunk and the digest of the backup, and load the state
 *   2  change the state into that of a new cluster (kv/state/new-cluster.ts), and write a snapshot of it
 *   3  create a directory for each member, with a random directory id, the genesis record (cluster id and first
 *      voters), the snapshot, and a log that begins after the snapshot
 */
import { randomBytes } from 'node:crypto';
import path from 'node:path';
import type { StateMachine } from '../../kv/index.ts';
import type { MemberRecord, Membership } from '../../raft/contract/membership.ts';
import type { Term } from '../../raft/contract/types.ts';
import { type DataDirectory, openDataDirectory, SNAPSHOT_CHUNK_BYTES } from '../../storage/index.ts';
import type { SnapshotManifest, SnapshotWriter } from '../../storage/index.ts';
import { type PeerAddress, systemClock } from '../../transport/index.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import { memberId } from '../../wire/names/member-id.ts';
import type { Genesis } from '../../wire/messages/peer-protocol.ts';
import { genesisMembership } from '../contract/genesis-members.ts';
import { chunksOf, StateFromChunks } from '../snapshots/chunks.ts';
import { besideOffline } from '../inspection/offline-state.ts';
import { NewPlace } from './staging-folder.ts';
import { openBackup } from './read-backup.ts';
import type { StateOptions } from '../snapshots/chunks.ts';

export type { SnapshotManifest };

export interface NewClusterOptions {
  readonly backup: string;
  /** The directory of member `n1` will be `<output>/n1`. */
  readonly output: string;
  readonly clusterName: string;
  /**
   * The members of the new cluster: at least one, with distinct names. Their addresses are stored in the membership, so
   * the nodes find each other even if their settings list fewer peers.
   */
  readonly members: readonly PeerAddress[];
  /** Aborting this signal stops the restore and deletes everything that it has created. */
  readonly interrupt?: AbortSignal;
}

export interface NewCluster {
  readonly genesis: Genesis;
  /** The manifest of the backup. */
  readonly backup: SnapshotManifest;
  /** The manifest of the new cluster's first snapshot. */
  readonly start: SnapshotManifest;
  /** The paths of the new data directories, in the order of `members`. */
  readonly directories: readonly string[];
}

/**
 * Restores a backup into new data directories. Never overwrites existing files. Rejects with CORRUPT,
 * FORMAT_UNSUPPORTED, INVALID_ARGUMENT, DATA_DIR_UNUSABLE or IO_FAILED, and then leaves nothing behind.
 */
export async function makeNewCluster(options: NewClusterOptions): Promise<NewCluster> {
  const { output, members } = options;
  const ids = members.map(({ id }) => id);
  await NewPlace.assertFree(output, ids);
  return await besideOffline(output, (state) => makeOf(options, state));
}

async function makeOf(options: NewClusterOptions, state: StateOptions): Promise<NewCluster> {
  const { backup, output, members, interrupt } = options;
  await using place = await NewPlace.make(output);
  const { machine, manifest } = await readState(backup, state, interrupt);
  try {
    machine.beginNewCluster();
    const made = await makeDirectories(place.folder, options, machine, manifest);
    interrupt?.throwIfAborted();
    const ids = members.map(({ id }) => id);
    await place.appear(ids);
    return { ...made, backup: manifest, directories: ids.map((id) => path.join(output, id)) };
  } finally {
    machine.close();
  }
}

/**
 * Loads the state from a backup file. Rejects with CORRUPT if a chunk is damaged, or if the digest of the state differs
 * from the one in the manifest.
 */
export async function readState(
  file: string,
  options: StateOptions,
  interrupt?: AbortSignal,
): Promise<{
  readonly machine: StateMachine;
  readonly manifest: SnapshotManifest;
}> {
  await using backup = await openBackup(file);
  const { manifest } = backup;
  const state = new StateFromChunks(manifest, options);
  await backup.check((chunk) => {
    interrupt?.throwIfAborted();
    state.add(chunk);
  });
  return { machine: state.finish(), manifest };
}

type Made = Pick<NewCluster, 'genesis' | 'start'>;

async function makeDirectories(
  folder: string,
  { members, clusterName, interrupt }: NewClusterOptions,
  machine: StateMachine,
  { last: { term }, membership: { level } }: SnapshotManifest,
): Promise<Made> {
  const directories: DataDirectory[] = [];
  try {
    for (const { id: nodeId } of members) {
      const options = {
        path: path.join(folder, nodeId),
        nodeId,
        randomBytes,
        schedule: systemClock.schedule,
      };
      directories.push(await openDataDirectory(options));
    }
    const voters = directories.map(({ identity: { nodeId, incarnation } }) => ({ id: nodeId, incarnation }));
    const clusterId = randomBytes(16).toString('hex');
    const genesis = { clusterId, clusterName, voters: voters.toSorted((a, b) => (a.id < b.id ? -1 : 1)) };
    const membership = {
      ...genesisMembership(genesis).membership,
      roster: rosterOf(members, genesis),
      // The new cluster keeps the backup's feature level (format version). A lower level would admit older versions of
      // Quorate, which may not understand the restored data.
      ...(level === undefined ? {} : { level }),
    };
    return { genesis, start: await fill(directories, genesis, membership, { machine, term }, interrupt) };
  } finally {
    await Promise.all(directories.map((directory) => directory.close()));
  }
}

/**
 * Writes the genesis record (cluster id and first voters), the snapshot and an empty log to each directory. Each log is
 * opened twice. The first open creates the log. The second open finds the snapshot and moves the start of the log past
 * the snapshot's last entry.
 */
async function fill(
  directories: readonly DataDirectory[],
  genesis: Genesis,
  membership: Membership,
  { machine, term }: { readonly machine: StateMachine; readonly term: Term },
  interrupt: AbortSignal | undefined,
): Promise<SnapshotManifest> {
  for (const directory of directories) {
    await directory.saveGenesis(genesis);
    await (await directory.openLog(membership)).close();
  }
  const last = { index: machine.appliedIndex, term };
  const name = `${last.index}-${randomBytes(4).toString('hex')}`;
  const writers = directories.map(({ snapshots }) => snapshots.begin(name));
  const capture = machine.capture();
  for (const chunk of chunksOf(capture.pages(), SNAPSHOT_CHUNK_BYTES)) {
    interrupt?.throwIfAborted();
    if (chunk !== null) await Promise.all(writers.map((writer) => written(writer, chunk)));
  }
  const { clusterTimeMs, revision, floor, digest } = capture;
  const facts = {
    clusterId: genesis.clusterId,
    last,
    term,
    membership,
    clusterTimeMs,
    revision,
    floor,
    digest,
  };
  const [start] = await Promise.all(writers.map((writer) => writer.finish(facts)));
  for (const directory of directories) {
    const { baseIndex } = await directory.openLog(membership);
    if (baseIndex !== last.index)
      throw new Error(`a log begins at ${baseIndex} and not behind ${last.index}`);
    await directory.saveMembership({ index: last.index, membership });
  }
  if (start === undefined) throw new Error('a cluster has members');
  return start;
}

function rosterOf(members: readonly PeerAddress[], { voters }: Genesis): readonly MemberRecord[] {
  const addresses = new Map(members.map(({ id, address }) => [id, formatEndpoint(address)]));
  return voters.map(({ id, incarnation }) => ({
    id: memberId(id, incarnation),
    address: addresses.get(id) ?? '',
  }));
}

async function written(writer: SnapshotWriter, chunk: Uint8Array): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    writer.write(chunk, (error) => (error === null ? resolve() : reject(error)));
  });
}

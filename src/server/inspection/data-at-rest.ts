/**
 * Examines the data directory of a stopped node, without modifying it: reads the node's identity, and checks whether
 * the node could start.
 */
import { randomBytes } from 'node:crypto';
import { stat } from 'node:fs/promises';
import path from 'node:path';
import type { Membership } from '../../raft/contract/membership.ts';
import { PlaceAtRest } from '../../storage/at-rest/place-at-rest.ts';
import { LOST_FOLDER } from '../../storage/directory/folder.ts';
import { decodeIdentity, IDENTITY_FILE } from '../../storage/directory/identity.ts';
import { assertLevel, type Identity, openDataDirectory } from '../../storage/index.ts';
import { systemClock } from '../../transport/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import { LEVELS } from '../../wire/versions.ts';
import { genesisMembership } from '../contract/genesis-members.ts';

export type { Identity };

/** Whether a node could start from the directory, as decided by the checks in recovery.ts and log-joining.ts. */
export type Verdict =
  | { readonly verdict: 'sound' }
  /** The node would start, after repairing the damage that `how` describes, such as a damaged snapshot. */
  | { readonly verdict: 'repaired'; readonly how: readonly string[] }
  | { readonly verdict: 'refused'; readonly error: QuorateError };

/** Rejects with DATA_LOCKED while a node uses the directory, or DATA_DIR_UNUSABLE if it is not a data directory. */
export async function enterDirectory(folder: string): Promise<PlaceAtRest> {
  if ((await stat(folder).catch(() => null))?.isDirectory() === false) throw noDataDirectory(folder);
  const place = await PlaceAtRest.enter(folder);
  const names = await place.list().catch(async (error: unknown) => {
    await place[Symbol.asyncDispose]();
    throw error;
  });
  // A damaged directory may lack some files, so any `quorate.*` file or the `log` folder is enough to identify it.
  if (names?.some((name) => name.startsWith('quorate.') || name === 'log') === true) return place;
  await place[Symbol.asyncDispose]();
  throw noDataDirectory(folder);
}

function noDataDirectory(folder: string): QuorateError {
  const details = { hint: 'Name the folder that a node was started with (--data).' };
  return new QuorateError('DATA_DIR_UNUSABLE', `${folder} is not a data directory of Quorate`, { details });
}

/**
 * Opens the data directory of a stopped node, like `enterDirectory`. A node that finds its data unusable moves the data
 * aside and rejoins its cluster (storage/directory/replacement.ts). If the node has not rejoined yet, this function
 * opens the moved data instead, because that may be the last copy in the cluster.
 */
export async function enterLastData(folder: string): Promise<PlaceAtRest> {
  const place = await enterDirectory(folder);
  const identity = await readIdentity(place).catch(() => null);
  if ((identity?.replaces ?? null) === null) return place;
  await place[Symbol.asyncDispose]();
  return await enterDirectory(path.join(folder, LOST_FOLDER));
}

/** Reads the identity file of the directory. Rejects with CORRUPT or FORMAT_UNSUPPORTED. */
export async function readIdentity({ files, path: folder }: PlaceAtRest): Promise<Identity> {
  const record = await files.read(IDENTITY_FILE);
  if (record !== null) {
    const identity = decodeIdentity(record, folder);
    assertLevel(identity.membership?.membership ?? {}, LEVELS, folder);
    return identity;
  }
  throw new QuorateError('CORRUPT', `${folder} has lost its file ${IDENTITY_FILE}`);
}

/**
 * Returns a RECOVERING error if the node has lost its data and has not rejoined its cluster yet; otherwise null. The
 * log of such a node is empty.
 */
export function lossOf({ nodeId, replaces }: Identity): QuorateError | null {
  if (replaces === null) return null;
  return new QuorateError(
    'RECOVERING',
    `${nodeId} has no data: it is waiting to join its cluster again, because ${replaces.reason}`,
  );
}

/** The empty membership, used to open the log of a directory whose cluster was never founded. */
const NOBODY: Membership = { voters: [], outgoing: [], learners: [] };

/** Runs the checks of a real start on the directory, and returns whether the node would start. */
export async function judgeStart(place: PlaceAtRest): Promise<Verdict> {
  try {
    const identity = await readIdentity(place);
    const loss = lossOf(identity);
    if (loss !== null) throw loss;
    const { nodeId, genesis } = identity;
    const directory = await openDataDirectory({
      path: place.path,
      nodeId,
      randomBytes,
      schedule: systemClock.schedule,
      disk: { at: () => place },
    });
    try {
      await directory.openLog(genesis === null ? NOBODY : genesisMembership(genesis).membership);
    } finally {
      await directory.close();
    }
    const how = directory.warnings;
    return how.length === 0 ? { verdict: 'sound' } : { verdict: 'repaired', how };
  } catch (error) {
    if (QuorateError.is(error)) return { verdict: 'refused', error };
    throw error;
  }
}

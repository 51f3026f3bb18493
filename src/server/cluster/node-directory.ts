/** Opens the data directory of this node, and checks that its cluster is the one in the settings. */

import type { IdentityRecord } from '../../storage/index.ts';
import { errorWithHint, type QuorateError } from '../../wire/errors.ts';
import type { Genesis } from '../../wire/messages/peer-protocol.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { NodeDirectory, NodeHost } from '../host/node-host.ts';
import { checkStandaloneDirectory } from './members/standalone.ts';

/**
 * Opens the data directory and checks it against the settings. Rejects with the errors of
 * `openDataDirectory`, and with WRONG_CLUSTER, CONFIG_INVALID or INVALID_ARGUMENT. After a rejection the
 * directory is closed.
 */
export async function openNodeDirectory(host: NodeHost, settings: NodeSettings): Promise<NodeDirectory> {
  const directory = await host.openDirectory(settings);
  const rejection = checkSettingsMatchDirectory(settings, directory.identity);
  if (rejection === null) return directory;
  await directory.close();
  throw rejection;
}

/** Returns the error with which a node with these settings rejects the directory, or null. */
export function checkSettingsMatchDirectory(
  settings: NodeSettings,
  identity: IdentityRecord,
): QuorateError | null {
  const { genesis } = identity;
  return (
    checkStandaloneDirectory(settings, identity) ??
    (genesis === null
      ? null
      : (checkClusterName(settings, genesis) ?? checkPeerAddresses(settings, identity)))
  );
}

/**
 * Returns an error if the cluster name in the settings differs from the stored one. All other nodes would
 * reject such a node, and it would wait forever.
 */
function checkClusterName({ clusterName, dataDir }: NodeSettings, genesis: Genesis): QuorateError | null {
  if (clusterName === genesis.clusterName) return null;
  const message = `${dataDir} belongs to cluster "${genesis.clusterName}", not to "${clusterName}"`;
  const hint = `Start it with the cluster name "${genesis.clusterName}", or specify the data directory for "${clusterName}".`;
  return errorWithHint('WRONG_CLUSTER', message, hint);
}

/**
 * Returns an error if this node has no address for one of the cluster's first voters. That is allowed if
 * `peers` also names a new node, because it may then list the members after a change that this node has missed.
 */
function checkPeerAddresses(
  { peers }: NodeSettings,
  { genesis, membership }: IdentityRecord,
): QuorateError | null {
  // After the first membership change, the stored membership has a roster with the addresses of all members.
  if (genesis === null || (membership?.membership.roster ?? []).length > 0) return null;
  const given = peers.map(({ id }) => id);
  const initial = genesis.voters.map(({ id }) => id);
  const missing = initial.filter((id) => !given.includes(id));
  if (missing.length === 0 || given.some((id) => !initial.includes(id))) return null;
  const message = `setting "peers" is missing cluster members: ${missing.join(', ')} (configured: ${given.join(', ')})`;
  const hint =
    'editing peers does not change membership: add the missing addresses, even if those nodes were removed ' +
    'while this one was down; to change membership, see quorate member --help';
  return errorWithHint('CONFIG_INVALID', message, hint);
}

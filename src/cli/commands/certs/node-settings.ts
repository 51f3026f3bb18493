/**
 * Decides what `node.json` of each node contains. The directories that have this file are the members of the
 * cluster.
 */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';

import { readSettingsFile, resolveSettings } from '../../../server/config/resolve.ts';
import type { HostPort, PeerAddress } from '../../../server/config/setting-kinds.ts';
import { name, peers as peersKind } from '../../../server/config/setting-kinds.ts';
import type { NodeSettings } from '../../../server/config/settings.ts';
import { invalidArgumentError } from '../../../wire/errors.ts';
import { formatEndpoint } from '../../../wire/names/endpoints.ts';
import { parseFlagValue } from '../../arguments/commander-setup.ts';
import { listDirectories } from './file-io.ts';
import type { CertsFlags } from './owners.ts';

export const SETTINGS_FILE = 'node.json';
/** The directories of cluster/systemd/quorate.service. */
const SERVICE_DIRECTORIES = { data: '/var/lib/quorate', tls: '/etc/quorate' };
/** Only the node's own host can tell whether it already runs with a misleading value. */
const ON_OTHER_HOST = { isInUse: () => true };

type SettingsJson = Readonly<Record<string, unknown>>;

export interface PlannedNode {
  readonly id: string;
  /** The address that clients use. */
  readonly endpoint: string;
  /** The new content of its file; null if the file stays as it is. */
  readonly content: SettingsJson | null;
}

interface ExistingNode {
  readonly content: SettingsJson;
  readonly settings: NodeSettings;
}

/**
 * Returns all members, or none if the directory is only for certificates. `--peers` adds members or changes
 * their addresses, and all other settings stay. Changes no file.
 */
export async function planNodes(flags: CertsFlags): Promise<readonly PlannedNode[]> {
  const existing = await readNodes(flags.dir);
  const cluster = clusterNameOf(flags, existing);
  if (cluster === undefined) return [];
  const given = flags.peers === undefined ? [] : parseFlagValue('--peers', peersKind, flags.peers);
  const kept = existing.flatMap(ownPeer).filter(({ id }) => !given.some((each) => each.id === id));
  // Parsed again, because a new node may have the address of an existing one.
  const members = parseFlagValue('--peers', peersKind, peersKind.show([...kept, ...given]));
  const peers = Object.fromEntries(members.map(({ id, address }) => [id, formatEndpoint(address)]));
  return members.map(({ id, address }) => {
    const node = existing.find(({ settings }) => settings.id === id);
    const content = {
      ...(node?.content ?? { id, cluster, ...SERVICE_DIRECTORIES }),
      ...((node === undefined || hasDefaultClient(node)) && { client: defaultClient(address) }),
      ...(given.length > 0 && { peers }),
    };
    const settings = resolveSettings({
      ...ON_OTHER_HOST,
      file: { path: path.join(flags.dir, id, SETTINGS_FILE), content },
    });
    const endpoint = formatEndpoint(settings.clientAdvertise);
    return { id, endpoint, content: isDeepStrictEqual(content, node?.content) ? null : content };
  });
}

async function readNodes(output: string): Promise<readonly ExistingNode[]> {
  const nodes: ExistingNode[] = [];
  for (const dir of await listDirectories(output)) {
    const filePath = path.join(output, dir, SETTINGS_FILE);
    if (!existsSync(filePath)) continue;
    const file = await readSettingsFile(filePath);
    const settings = resolveSettings({ ...ON_OTHER_HOST, file });
    if (settings.id !== dir) {
      const hint = `correct the ID, or move that directory out of ${output}`;
      throw invalidArgumentError(`${filePath} has node ID ${settings.id}, expected ${dir}`, hint);
    }
    nodes.push({ content: Object(file.content), settings });
  }
  return nodes;
}

function clusterNameOf(
  { cluster, dir, peers }: CertsFlags,
  existing: readonly ExistingNode[],
): string | undefined {
  if (cluster === undefined) return existing[0]?.settings.clusterName;
  if (peers === undefined && existing.length === 0) throw invalidArgumentError('--cluster requires --peers');
  const other = existing.find(({ settings }) => settings.clusterName !== cluster)?.settings;
  if (other === undefined) return parseFlagValue('--cluster', name, cluster);
  const message = `${path.join(dir, other.id)} belongs to cluster ${other.clusterName}, not ${cluster}`;
  throw invalidArgumentError(message, 'use a separate --dir for each cluster');
}

function ownPeer({ settings }: ExistingNode): readonly PeerAddress[] {
  return settings.peers.filter(({ id }) => id === settings.id);
}

function hasDefaultClient(node: ExistingNode): boolean {
  return ownPeer(node).some(({ address }) => node.content['client'] === defaultClient(address));
}

/** Clients use the port below the peer port, as with 7400 and 7401. */
function defaultClient({ host, port }: HostPort): string {
  return formatEndpoint({ host, port: port - 1 });
}

import { readdir } from 'node:fs/promises';
import { expect, test } from 'vitest';

import { readSettingsFile, resolveSettings } from '../../../src/server/config/resolve.ts';
import type { NodeSettings } from '../../../src/server/config/settings.ts';

const CLUSTER = new URL('../../../cluster/', import.meta.url);

async function settingsIn(dir: string): Promise<readonly NodeSettings[]> {
  const names = (await readdir(new URL(dir, CLUSTER))).toSorted();
  const files = await Promise.all(
    names.map((name) => readSettingsFile(new URL(dir + name, CLUSTER).pathname)),
  );
  return files.map((file) => resolveSettings({ file }));
}

test.each([
  ['three-node/', 3],
  ['five-node/', 5],
])(
  'the files in cluster/%s describe one cluster on loopback without conflicting ports',
  async (dir, count) => {
    const nodes = await settingsIn(dir);
    expect(nodes).toHaveLength(count);
    const [first] = nodes;
    for (const node of nodes) {
      expect(node.peers).toEqual(first?.peers);
      expect(node.clusterName).toBe(first?.clusterName);
      expect(node.insecure).toBe(false);
      expect(node.peers.find(({ id }) => id === node.id)?.address).toEqual(node.peerListen);
    }
    const places = nodes.flatMap(({ clientListen, peerListen, dataDir }) => [
      clientListen.port,
      peerListen.port,
      dataDir,
    ]);
    expect(new Set(places).size).toBe(3 * count);
  },
);

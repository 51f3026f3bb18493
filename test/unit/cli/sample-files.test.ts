import { readdir, readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { readSettingsFile, resolveSettings } from '../../../src/server/config/resolve.ts';
import type { NodeSettings } from '../../../src/server/config/settings.ts';

const CLUSTER = new URL('../../../cluster/', import.meta.url);

async function settingsIn(dir: string): Promise<readonly NodeSettings[]> {
  const names = (await readdir(new URL(dir, CLUSTER))).toSorted();
  const files = await Promise.all(
    names.map((name) => readSettingsFile(new URL(dir + name, CLUSTER).pathname)),
  );
  return files.map((file) => resolveSettings({ file }).settings);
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

test.each([
  ['quorate-1', ['quorate-0', 'quorate-1', 'quorate-2']],
  ['quorate-3', ['quorate-0', 'quorate-1', 'quorate-2', 'quorate-3']],
])('all pods have the same list of members, in which %s finds itself', async (id, members) => {
  const text = await readFile(new URL('kubernetes/quorate.yaml', CLUSTER), 'utf8');
  const [, list = ''] = /name: QUORATE_PEERS\n +value: >-\n((?: +quorate-.*\n| +\$.*\n)+)/u.exec(text) ?? [];
  const env = { QUORATE_ID: id, QUORATE_DATA: '/data', QUORATE_CLUSTER: 'kubernetes', QUORATE_TLS: '/certs' };
  const { settings } = resolveSettings({
    env: { ...env, QUORATE_PEERS: list.replaceAll('$(QUORATE_ID)', id) },
  });
  expect(settings.peers.map((peer) => peer.id)).toEqual(members);
});

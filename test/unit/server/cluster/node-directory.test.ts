import { expect, test } from 'vitest';

import { genesisMembership } from '../../../../src/server/cluster/members/genesis-members.ts';
import { openNodeDirectory } from '../../../../src/server/cluster/node-directory.ts';
import { resolveSettings } from '../../../../src/server/config/resolve.ts';
import type { NodeHost } from '../../../../src/server/host/node-host.ts';
import { newIdentity } from '../../../../src/storage/directory/identity.ts';

const genesis = {
  clusterId: 'c'.repeat(32),
  clusterName: 'test',
  voters: ['1', '2', '3'].map((digit) => ({ id: `n${digit}`, incarnation: digit.repeat(32) })),
};

function openWith(peers: string): Promise<unknown> {
  const identity = { ...newIdentity('n3', () => Buffer.alloc(16, 0x33)), genesis };
  const directory = { identity: { ...identity, membership: genesisMembership(genesis) }, close: () => {} };
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the code under test uses nothing else
  const host = { openDirectory: () => Promise.resolve(directory) } as unknown as NodeHost;
  const flags = { id: 'n3', data: '/nowhere', cluster: 'test', peers };
  const settings = resolveSettings({
    flags: { ...flags, client: 'localhost:7400', peer: 'localhost:7401' },
  });
  return openNodeDirectory(host, settings);
}

test('an initial member does not open its data directory if --peers omits another one', async () => {
  await expect(openWith('n2=n2:7401,n3=n3:7401')).rejects.toMatchObject({ code: 'CONFIG_INVALID' });
});

test('an initial member accepts --peers with new nodes, which may follow a change that it has missed', async () => {
  await expect(openWith('n3=n3:7401,n4=n4:7401,n5=n5:7401')).resolves.toBeDefined();
});

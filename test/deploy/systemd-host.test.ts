/**
 * One host with real systemd: listen addresses, and priorities in the journal. The tests run in their order.
 * @module-tag long
 * @module-tag docker
 * @module-tag systemd
 */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';

import { waitFor } from '../support/harness/wait-for.ts';
import { SystemdSite } from './support/systemd-site.ts';

const HOST = '10.0.0.1';
const TIMEOUT_MS = 600_000;
vi.setConfig({ testTimeout: TIMEOUT_MS, hookTimeout: TIMEOUT_MS });

let site: SystemdSite;
beforeAll(async () => {
  site = await SystemdSite.start();
  await site.addMachine(HOST);
  await site.type('tar -xzf quorate-server-*.tar.gz; ln -s $PWD/quorate-*/bin/quorate /usr/local/bin');
  await site.on(HOST, 'echo 127.0.1.1 db1 >>/etc/hosts');
});
afterAll(() => site?.[Symbol.asyncDispose]());

function waitForLog(filter: string, pattern: string): Promise<string> {
  return waitFor(pattern, () => site.on(HOST, `journalctl ${filter} --output cat | grep '${pattern}'`));
}

test.each([
  ['an address behind NAT', '203.0.113.1', '0.0.0.0'],
  ['a name that resolves to loopback on its host', 'db1', '0.0.0.0'],
  ['an address of its host', HOST, HOST],
])('a node with %s is reachable', async (_what, peer, listen) => {
  await site.on(HOST, 'systemctl stop quorate || true');
  await site.type(`quorate certs --dir certs --cluster prod --peers n1=${peer}:7401 --clients root,backup
    certs/n1/install.sh root@${HOST} quorate-server-*.tar.gz`);
  await waitFor('both ports', () => site.type(`: </dev/tcp/${HOST}/7400; : </dev/tcp/${HOST}/7401`));
  expect(await site.on(HOST, 'cat /etc/quorate/node.json')).toContain(`"client": "${listen}:7400"`);
});

test('the journal has the level of each line as its priority', async () => {
  await site.type(
    `quorate init --endpoints ${HOST}:7400 --tls certs/root; certs/backup/install.sh root@${HOST}`,
  );
  await waitForLog('--unit quorate PRIORITY=6', '^{.*"tls":"on"');
  await waitForLog('--unit quorate PRIORITY=6', '^{.*"event":"ready".*"pid"');
  await waitForLog('--unit quorate-backup PRIORITY=6', '^{.*snapshot saved');

  await site.on(HOST, 'systemctl stop quorate; rm /var/lib/quorate/log/*.log; systemctl start quorate');
  await waitForLog('--unit quorate --priority warning', '^{.*the log is truncated');
  await waitForLog('--unit quorate-backup --priority err', '^{.*"code"');

  await site.on(HOST, 'sed -i s/cluster/clutser/ /etc/quorate/node.json; systemctl restart quorate');
  await waitForLog('--unit quorate --priority err', '^error.CONFIG_INVALID');
  expect(await site.on(HOST, 'journalctl --priority warning')).not.toContain('"level":"info"');
});

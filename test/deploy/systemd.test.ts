/**
 * @module-tag long
 * @module-tag docker
 * @module-tag systemd
 */
import { expect, test } from 'vitest';

import { waitFor } from '../support/harness/wait-for.mjs';
import { EXIT } from '../../src/cli/terminal/exit-codes.ts';
import { commandsIn } from './support/readme-commands.ts';
import { SystemdMachine } from './support/systemd-machine.ts';

const PAGE = 'cluster/systemd/README.md';
const SETTINGS = {
  id: 'n1',
  data: '/var/lib/quorate',
  cluster: 'prod',
  tls: '/etc/quorate',
  peers: { n1: '127.0.0.1:7401' },
};
const CLIENT = 'QUORATE_TLS=/tmp/certs/ops QUORATE_ENDPOINTS=127.0.0.1:7400';

test('a node runs as a systemd service, and is restarted unless only an operator can repair it', async () => {
  await using machine = await SystemdMachine.start();
  await machine.run('quorate certs --dir certs --clients ops,backup,drill --peers n1=127.0.0.1:7401');
  await machine.run(`echo '${JSON.stringify(SETTINGS)}' >node.json`);
  await machine.run(commandsIn(PAGE, 'Install'));
  expect(await machine.run('systemd-analyze verify quorate.service 2>&1')).toBe('');
  await machine.run(`${CLIENT} quorate init --tls /tmp/certs/root`);
  await machine.run(`${CLIENT} quorate put kept yes --timeout 30s`);
  const pid = await machine.property('MainPID');
  // The limit for open files must not exceed that of this container.
  const maxFiles = Math.min(65_536, Number(await machine.run('ulimit -H -n')));
  expect(await machine.run(`grep 'open files' /proc/${pid}/limits`)).toContain(` ${maxFiles} `);
  expect(await machine.run(`stat --format %U /proc/${pid}`)).toBe('quorate\n');

  await machine.run('systemctl kill --signal KILL quorate');
  await waitFor('another process', async () => {
    const next = await machine.property('MainPID');
    return next === pid || next === '0' ? undefined : next;
  });
  expect(await machine.run(`${CLIENT} quorate get kept --timeout 30s`)).toContain('yes');

  // The address of the only node, instead of those on the page.
  await machine.run(commandsIn(PAGE, 'Back up by schedule').replace(/=10\.0\.0\.1.*'/u, "=127.0.0.1:7400'"));
  expect(await machine.run('systemd-analyze verify quorate-backup.service 2>&1')).toBe('');
  const backups = '/var/lib/quorate-backup';
  const saved = await waitFor('a backup', async () => {
    const names = await machine.run(`ls ${backups}`);
    return /^\S+\.snapshot$/mu.exec(names)?.[0];
  });
  await machine.run(`quorate snapshot verify ${backups}/${saved}`);
  await waitFor('a log file', async () => /\.log/u.exec(await machine.run(`ls ${backups}`))?.[0]);
  await machine.run('systemctl stop quorate-backup');
  await machine.run(`quorate snapshot verify ${backups}`);
  expect(await machine.run('systemctl show quorate-backup --value --property Result')).toBe('success\n');

  await machine.run('systemctl restart quorate');
  await machine.run('systemctl stop quorate');
  expect(await machine.property('Result')).toBe('success');

  // Replaces the node by a program that ends with each of its exit codes.
  const outcomes: Record<string, string> = {};
  for (const code of [EXIT.failed, EXIT.usage, EXIT.conflict, EXIT.unhealthy]) {
    const folder = '/run/systemd/system/quorate.service.d';
    await machine.run(`mkdir -p ${folder}
      printf '[Service]\\nExecStart=\\nExecStart=sh -c "exit ${code}"\\n' >${folder}/code.conf
      systemctl daemon-reload; systemctl start quorate || true`);
    outcomes[code] = await waitFor(`the end with ${code}`, async () => {
      const state = await machine.property('SubState');
      return state === 'failed' || state === 'auto-restart' ? state : undefined;
    });
    await machine.run('systemctl stop quorate');
  }
  expect(outcomes).toEqual({ 1: 'auto-restart', 2: 'failed', 4: 'failed', 7: 'auto-restart' });
});

test('a timer runs a drill, whose service fails while the cluster cannot have one', {
  timeout: 300_000,
}, async () => {
  await using machine = await SystemdMachine.start();
  const peers = 'n1=127.0.0.1:7401,n2=127.0.0.1:7411,n3=127.0.0.1:7421';
  await machine.run(`quorate certs --dir certs --clients ops,backup,drill --peers ${peers}`);
  // The other nodes are found through the first.
  await machine.run(commandsIn(PAGE, 'Drill every month').replace(/=10\.0\.0\.1.*'/u, "=127.0.0.1:7400'"));
  expect(await machine.run('systemd-analyze verify quorate-drill.timer quorate-drill.service 2>&1')).toBe('');
  const next = await machine.run(
    'systemctl show quorate-drill.timer --value --property NextElapseUSecRealtime',
  );
  expect(next).toMatch(/^Tue \d{4}-\d\d-0[1-7] 10:00:00/u);
  await expect(machine.run('systemctl start quorate-drill')).rejects.toThrow('quorate-drill.service failed');

  for (const [at, id] of ['n1', 'n2', 'n3'].entries()) {
    const own = `--id ${id} --data /tmp/${id} --tls /tmp/certs/${id} --client 127.0.0.1:74${at}0`;
    await machine.run(
      `systemd-run --unit ${id} quorate start ${own} --cluster prod --peers ${peers} --drills`,
    );
  }
  await machine.run(`${CLIENT} quorate init --tls /tmp/certs/root --timeout 30s`);
  await waitFor('a drill is possible', () => machine.run(`${CLIENT} quorate drill leader-pause --dry-run`));
  await machine.run('systemctl start quorate-drill || { journalctl --unit quorate-drill >&2; false; }');
  expect(await machine.run('journalctl --unit quorate-drill')).toMatch(/lost writes +0 of /u);
  expect(await machine.run(`${CLIENT} quorate report`)).toContain('leader-pause');
});

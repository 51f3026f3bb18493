/**
 * An operator pastes every block of a procedure from docs/operate, although one of its steps fails. No copy
 * of the data may be destroyed, and no further node may be stopped.
 * @module-tag long
 * @module-tag linux
 */
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { codeBelow } from './page.ts';
import { Site } from './site.ts';

const PAGES = [
  'install',
  'maintain',
  'upgrades',
  'troubleshoot',
  'backup',
  'disaster-recovery',
  'monitoring',
].map((name) => `docs/operate/${name}.md`);
const ADDRESSES = ['10.0.0.1', '10.0.0.2', '10.0.0.3'] as const;
const [N1, N2, N3] = ADDRESSES;
const TIMEOUT_MS = 300_000;

/** The operator presses Ctrl-C when a loop begins to wait, but not during the pause between nodes. */
const CTRL_C = 'sleep() { [ $1 = 20 ] || exit 130; }';
/** Every write to a file fails. */
const DISK_FULL = 'ulimit -f 0';
/** The connection breaks at the end of a copy, so the files look plausible. */
const BROKEN_COPY = `scp() { command scp "$@"; return 1; }; ssh() { command ssh "$@" && [ "$2" != runuser ]; }`;

async function install(): Promise<Site> {
  const site = await Site.create();
  for (const address of [...ADDRESSES, '10.0.0.9']) await site.newMachine(address);
  await site.type('touch variables');
  await site.type(codeBelow(PAGES, 'Install', 'sh').slice(0, 6).join(''));
  await site.type('quorate put app/cache/a kept; until quorate status --check; do sleep 1; done');
  return site;
}

/**
 * Runs each block whatever became of the previous one, with `fault` in effect. Variables stay, as in a
 * terminal.
 */
async function paste(site: Site, steps: readonly string[], fault = ''): Promise<string> {
  let out = '';
  for (const code of steps) {
    out += await site.type(`set +e; (set -a; . ./variables; ${fault}
      { ${code} } 2>&1; export -p >variables); true`);
  }
  return out;
}

function blocks(heading: string): readonly string[] {
  return codeBelow(PAGES, heading, 'sh');
}

/** Returns the process ID of a node, or an empty string if it is stopped. */
async function processOf(site: Site, address: string): Promise<string> {
  const isActive = await site.type(
    `ssh root@${address} systemctl is-active --quiet quorate && echo yes || true`,
  );
  return isActive === '' ? '' : await readFile(path.join(site.rootOf(address), 'pid'), 'utf8');
}

function kill(site: Site, address: string): Promise<string> {
  return site.type(`ssh root@${address} systemctl kill --signal KILL quorate`);
}

test('maintenance deletes nothing and stops no node after a failed step', {
  timeout: TIMEOUT_MS,
}, async () => {
  const site = await install();
  await paste(site, blocks('A disk is full').slice(1, 3), DISK_FULL);
  expect.soft(await site.type('quorate scan app/cache/ --count'), 'a failed export').toBe('1\n');

  await site.type('mv access-rules elsewhere');
  await paste(site, blocks('Set up Prometheus').slice(0, 1), 'quorate() { command quorate "$@" --yes; }');
  expect
    .soft(await site.type('quorate access export --tls certs/root'), 'a missing rules file')
    .toContain('user ops');
  await site.type('quorate access apply elsewhere --yes --tls certs/root');

  const expectNoRestart = async (what: string, heading: string, fault: string): Promise<void> => {
    const before = await processOf(site, N3);
    await paste(site, blocks(heading), `${CTRL_C}; ${fault}`);
    expect.soft(await processOf(site, N3), what).toBe(before);
  };
  const failedBackup = 'quorate() { [ $1 != snapshot ] && command quorate "$@"; }';
  await expectNoRestart('an upgrade without a backup', 'Rolling upgrade', failedBackup);
  const brokenUpload = 'ssh() { head --bytes=-9 | command ssh "$@"; }';
  await expectNoRestart('an upgrade with a truncated archive', 'Rolling upgrade', brokenUpload);
  await kill(site, N2);
  await expectNoRestart('an upgrade while a node is down', 'Rolling upgrade', '');
  await expectNoRestart('a rollback while a node is down', 'Rollback', '');
  await expectNoRestart('a restart while a node is down', 'Restart a node', '');
  await expectNoRestart('a new disk while a node is down', 'Replace a disk', '');
  await expectNoRestart('a larger heap while a node is down', 'Memory is full', '');

  // Without n3, the remaining members would have no quorum.
  const removal = blocks('Remove a node').map((code) => code.replaceAll('n4', 'n3').replace('10.0.0.5', N3));
  expect(await paste(site, removal)).toContain('quorum');
  expect.soft(await site.type('ls certs'), 'a rejected removal').toContain('n3');
  expect(await site.type('quorate get app/cache/a')).toBe('kept');
});

test('a failed backup, copy or restore leaves every earlier copy intact', {
  timeout: TIMEOUT_MS,
}, async () => {
  const site = await install();
  const checksums = (files: string): Promise<string> => site.type(`cksum ${files}`);
  await paste(site, blocks('Create a backup'));
  const backups = await checksums('*.snapshot *.snapshot.gz');

  await site.type(
    `ssh root@${N2} 'mkdir /var/lib/quorate/lost; echo writes >/var/lib/quorate/lost/evidence'`,
  );
  await paste(site, blocks('Review lost writes'), 'ssh() { return 1; }');
  expect.soft(await site.type(`find ${site.rootOf(N2)} -name evidence`), 'lost/ without a copy').not.toBe('');

  // An earlier exercise has left a copy of the backups, and restored directories.
  const fetched = `${site.rootOf('10.0.0.9')}/var/lib/quorate-backup`;
  await site.type(`mkdir quorate-backup; cp backup*.snapshot quorate-backup/quorate-2026-01-01T00-00-00-000Z.snapshot
    cp -r quorate-backup ${fetched}
    quorate snapshot restore backup*.snapshot --dir restored --cluster prod --peers n1=${N1}:7401,n2=${N2}:7401,n3=${N3}:7401`);
  await site.type('quorate put app/newer "than the backup"');
  const dataDirectories = ADDRESSES.map((address) => `${site.rootOf(address)}/var/lib/quorate`);
  const clusterIds = (): Promise<string> =>
    site.type(
      `grep -ahoE '"clusterId":"\\w+"' ${dataDirectories.map((dir) => `${dir}/quorate.identity`).join(' ')}`,
    );
  const original = await clusterIds();

  const confirmed = blocks('Restore with systemd').map((code) =>
    code.replace(/restore\.sh .*/u, '$& <<<prod'),
  );
  await paste(site, confirmed, BROKEN_COPY);
  expect.soft(await clusterIds(), 'a restore after an incomplete fetch').toBe(original);

  const skipsAFile = '#!/bin/sh\n/bin/tar "$@" && [ "$1" != -cf ]\n';
  await site.type('mkdir broken');
  await writeFile(path.join(site.home, 'broken/tar'), skipsAFile, { mode: 0o755 });
  const report = await paste(site, ['PATH=$PWD/broken:$PATH certs/restore.sh backup*.snapshot <<<prod\n']);
  expect.soft(report, 'a restore with an incomplete copy').toContain('no node was stopped');

  const byHand = blocks('Restore without systemd');
  await paste(
    site,
    byHand.map((code) => code.replace('backup.snapshot', 'missing.snapshot')),
  );
  const copied = await paste(
    site,
    byHand.map((code) => code.replace('backup.snapshot', 'backup*.snapshot')),
    BROKEN_COPY,
  );
  expect.soft(copied).not.toContain('All hosts');
  expect.soft(await clusterIds(), 'a failed restore by hand').toBe(original);
  expect.soft(await site.type('quorate get app/newer')).toBe('than the backup');

  expect
    .soft(await paste(site, confirmed), 'the same steps without a fault')
    .toContain('restored and healthy');

  for (const address of [N2, N3]) await kill(site, address);
  await paste(site, blocks('Create a backup'), 'QUORATE_TIMEOUT=1s');
  expect.soft(await checksums('*.snapshot *.snapshot.gz'), 'a backup without quorum').toBe(backups);
});

/**
 * Runs the commands of the installation, a renewal and a restore as the pages have them, with real systemd
 * and ssh. The tests share one cluster, and run in their order.
 * @module-tag long
 * @module-tag docker
 * @module-tag systemd
 */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';

import { EXIT } from '../../src/cli/terminal/exit-codes.ts';
import { blocksOf, codeBelow } from '../process/cli/operations/page.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { SystemdSite } from './support/systemd-site.ts';

const PAGES = ['docs/operate/security.md', 'docs/operate/disaster-recovery.md', 'cluster/systemd/README.md'];
const NODES = ['10.0.0.1', '10.0.0.2', '10.0.0.3'] as const;
const [N1, N2, N3] = NODES;
const JOBS = '10.0.0.9';
const BACKUPS = '/var/lib/quorate-backup';
const INSTALLATION = blocksOf('docs/operate/install.md')
  .flatMap(({ language, code }) => (language === 'sh' ? code : []))
  .join('');
/** Not a guarantee, only a timeout: the archive is unpacked on five machines. */
const TIMEOUT_MS = 600_000;
vi.setConfig({ testTimeout: TIMEOUT_MS, hookTimeout: TIMEOUT_MS });

let site: SystemdSite;
beforeAll(async () => {
  site = await SystemdSite.start();
  for (const address of [...NODES, JOBS]) await site.addMachine(address);
  // One node has a disk of its own.
  await site.on(N2, 'mkdir /disk /var/lib/quorate; mount --bind /disk /var/lib/quorate');
  await site.type(INSTALLATION);
});
afterAll(() => site?.[Symbol.asyncDispose]());

async function follow(heading: string): Promise<string> {
  let out = '';
  for (const code of codeBelow(PAGES, heading, 'sh')) out += await site.type(code);
  return out;
}

/**
 * Fetches the backups, and returns the command that restores them. The two blocks run in separate shells,
 * because the ssh of the first would read the confirmation that is meant for the second.
 */
async function fetchBackups(): Promise<string> {
  const [fetch = '', restore = ''] = codeBelow(PAGES, 'Restore with systemd', 'sh');
  const backups = (await site.type(`${fetch}echo $backups`)).trim();
  return `backups=${backups}; ${restore.trim()}`;
}

async function property(address: string, name: string, unit = 'quorate'): Promise<string> {
  return (await site.on(address, `systemctl show ${unit} --value --property ${name}`)).trim();
}

function processIds(): Promise<readonly string[]> {
  return Promise.all(NODES.map((address) => property(address, 'MainPID')));
}

async function listBackups(): Promise<readonly string[]> {
  return (await site.on(JOBS, `ls ${BACKUPS}`)).match(/^\S+\.snapshot$/gmu) ?? [];
}

/** Writes a key, and waits until the archive has its revision. */
async function putAndArchive(key: string, value: string): Promise<number> {
  const { revision } = JSON.parse(await site.type(`quorate put ${key} ${value} -o json --timeout 30s`));
  await waitFor(`revision ${revision} in the archive`, () =>
    site.on(JOBS, `quorate snapshot verify ${BACKUPS} -o json | grep '"toRevision":${revision},'`),
  );
  return revision;
}

test('the installation gives a cluster that enforces its rules, is backed up, and starts with its hosts', async () => {
  await site.type('quorate put app/kept yes --tls certs/app');
  await expect(site.type('quorate put other no --tls certs/app')).rejects.toThrow('PERMISSION_DENIED');
  expect(await listBackups()).toHaveLength(1);
  await putAndArchive('app/archived', 'yes');
  for (const [address, unit] of [
    [N1, 'quorate'],
    [JOBS, 'quorate-backup'],
  ] as const) {
    expect(await site.on(address, `systemd-analyze verify ${unit}.service 2>&1`)).toBe('');
    expect(await property(address, 'UnitFileState', unit)).toBe('enabled');
    expect(await site.on(address, `stat --format '%a %U %G' /etc/${unit}/tls.key`)).toBe(
      `640 root ${unit}\n`,
    );
  }
  const pid = await property(N1, 'MainPID');
  // The limit for open files must not exceed that of this container.
  const maxFiles = Math.min(65_536, Number(await site.on(N1, 'ulimit -H -n')));
  expect(await site.on(N1, `grep 'open files' /proc/${pid}/limits`)).toContain(` ${maxFiles} `);
  expect(await site.on(N1, `stat --format %U /proc/${pid}`)).toBe('quorate\n');
});

test('a repeated installation and a renewal keep edited settings, restart no node, and leave it only its own key', async () => {
  const before = await processIds();
  const allowDrills = `sed -i '1a "drills": true,'`;
  await site.type(`${allowDrills} certs/n[12]/node.json; cp certs/ca.key certs/n1`);
  await site.on(N3, `${allowDrills} /etc/quorate/node.json`);
  await site.type(INSTALLATION);
  await follow('Renew certificates');
  for (const [at, address] of NODES.entries()) {
    expect(await site.on(address, 'cat /etc/quorate/node.json')).toContain('"drills": true');
    expect(await site.on(address, 'cat /etc/quorate/tls.crt')).toBe(
      await site.type(`cat certs/n${at + 1}/tls.crt`),
    );
    expect(await site.on(address, 'grep -rl "^-----BEGIN PRIVATE KEY-----$" /etc /root /tmp /var/lib')).toBe(
      '/etc/quorate/tls.key\n',
    );
  }
  expect(await processIds()).toEqual(before);
  await putAndArchive('app/renewed', 'yes');
});

test('the directory of another node, with another CA, or with invalid settings changes nothing on a host', async () => {
  const before = await site.on(N1, 'cksum /etc/quorate/*');
  const install = (dir: string): Promise<string> => site.type(`${dir}/install.sh root@${N1}`);
  await expect(install('certs/n2')).rejects.toThrow('has node n1 of prod, not node n2');
  await site.type(`quorate certs --dir other --cluster prod --peers n1=${N1}:7401`);
  await expect(install('other/n1')).rejects.toThrow('trusts a different CA');
  await site.type(`cp -r certs/n1 misspelled; sed -i s/drills/drils/ misspelled/node.json`);
  await expect(install('misspelled')).rejects.toThrow('CONFIG_INVALID');
  expect(await site.on(N1, 'cksum /etc/quorate/*')).toBe(before);
});

test('a restore stops no node without a valid backup, all hosts, and the name of the cluster', async () => {
  const before = await processIds();
  await site.type('quorate snapshot save whole.snapshot; head --bytes=-9 whole.snapshot >cut.snapshot');
  await expect(site.type('certs/restore.sh cut.snapshot', 'prod\n')).rejects.toThrow(
    /CORRUPT.*no node was stopped/su,
  );
  await expect(site.type('certs/restore.sh whole.snapshot', 'yes\n')).rejects.toThrow(
    /need --tls\.\nThis replaces.*no node was stopped/su,
  );
  await site.type('cp -r certs more; quorate certs --dir more --peers n4=10.0.0.5:7401');
  await expect(site.type('more/restore.sh whole.snapshot', 'prod\n')).rejects.toThrow(
    /10\.0\.0\.5.*no node was stopped/su,
  );
  expect(await processIds()).toEqual(before);
});

test('a restore brings back the last write after all disks are lost, and the backup job follows', async () => {
  await putAndArchive('app/last', 'yes');
  for (const address of NODES) await site.on(address, 'systemctl stop quorate; rm -r /var/lib/quorate/*');
  await site.type(await fetchBackups(), 'prod\n');
  expect(await site.type('quorate get app/last --tls certs/app')).toBe('yes');
  await expect(site.type('quorate put other no --tls certs/app')).rejects.toThrow('PERMISSION_DENIED');
  await putAndArchive('app/restored', 'yes');
});

test('a restore of an earlier revision that fails halfway can be repeated, and keeps the old data', async () => {
  const revision = await putAndArchive('app/config', 'right');
  await putAndArchive('app/config', 'wrong');
  await waitFor('the write on n1', () => site.on(N1, 'grep -r wrong /var/lib/quorate'));
  const earlier = `${await fetchBackups()} --revision ${revision}`;
  await site.on(N2, 'systemctl stop quorate; mount -o remount,bind,ro /var/lib/quorate');
  await expect(site.type(`${earlier} >printed`, 'prod\n')).rejects.toThrow('The restore is incomplete');
  await site.on(N2, 'mount -o remount,bind,rw /var/lib/quorate');
  await site.type(earlier, 'prod\n');
  expect(await site.type('quorate get app/config')).toBe('right');

  const old = /of n1 goes to (\S+)/u.exec(await site.type('cat printed'))?.[1];
  const [save = ''] = codeBelow(PAGES, 'Save the data of a stopped node', 'sh');
  await site.type(save.replace('--data /var/lib/quorate', `--data ${old}`));
  await site.type('certs/restore.sh rescued-n1-*.snapshot', 'prod\n');
  expect(await site.type('quorate get app/config')).toBe('wrong');
});

test("fetching the backups does not follow the service user's link to a private file", async () => {
  const link = '/var/lib/quorate-backup/planted';
  await site.on(JOBS, `(umask 077; echo private >/etc/private); ln -s /etc/private ${link}`);
  const [fetch = ''] = codeBelow(PAGES, 'Restore with systemd', 'sh');
  const printed = await site.type(`set +e; ${fetch}echo "backups=$backups"; cat $copy/*/planted; true`);
  await site.on(JOBS, `rm ${link}`);
  expect(printed.trim()).toBe('backups=');
});

test('a timer runs a drill, whose service fails while the cluster cannot have one', async () => {
  await follow('Drill every month');
  expect(await site.on(JOBS, 'systemd-analyze verify quorate-drill.timer quorate-drill.service 2>&1')).toBe(
    '',
  );
  expect(await property(JOBS, 'NextElapseUSecRealtime', 'quorate-drill.timer')).toMatch(
    /^Tue \d{4}-\d\d-0[1-7] 10:00:00/u,
  );
  await site.on(N3, 'systemctl stop quorate');
  await expect(site.on(JOBS, 'systemctl start quorate-drill')).rejects.toThrow(
    'quorate-drill.service failed',
  );

  await site.on(N3, 'systemctl start quorate');
  await waitFor('ready for a drill', () => site.type('quorate drill leader-pause --dry-run'));
  await site.on(
    JOBS,
    'systemctl start quorate-drill || { journalctl --unit quorate-drill --reverse -o cat >&2; false; }',
  );
  expect(await site.on(JOBS, 'journalctl --unit quorate-drill')).toMatch(/lost writes +0 of /u);
  expect(await site.type('quorate report')).toContain('leader-pause');
});

test('a job that may not save fails its installation; later, doctor reports it, and its backups stay', async () => {
  const install = `certs/backup/install.sh root@${JOBS}`;
  const forbid = 'sed s/snapshot/observe/ access-rules >fewer-rules; quorate access apply fewer-rules';
  await site.on(JOBS, `systemctl stop quorate-backup; rm ${BACKUPS}/*`);
  expect(await property(JOBS, 'Result', 'quorate-backup')).toBe('success');
  await site.type(`${forbid}; sed -i 's/6h --keep 28/2s --keep 2/' certs/backup/quorate-backup.service`);
  await expect(site.type(install)).rejects.toThrow(/PERMISSION_DENIED.*no backup was saved/su);

  await site.type(`quorate access apply access-rules; ${install}`);
  const [first] = await listBackups();
  await waitFor('the deletion of the oldest backup', () => site.on(JOBS, `test ! -e ${BACKUPS}/${first}`));
  await site.type(forbid);
  await waitFor('the finding', () => site.type('quorate doctor -o json | grep backup-stopped'));
  expect(await listBackups()).toHaveLength(2);
  await site.on(JOBS, `systemctl stop quorate-backup; quorate snapshot verify ${BACKUPS}`);
});

test('systemd-analyze verify reports an invalid drop-in', async () => {
  const dir = '/etc/systemd/system/quorate.service.d';
  await site.on(N3, `mkdir -p ${dir}; cat >${dir}/edit.conf`, '[Service]\nExecStart=quorate start\n');
  await expect(site.on(N3, 'systemd-analyze verify quorate.service')).rejects.toThrow(
    'more than one ExecStart',
  );
  await site.on(N3, `rm -r ${dir}`);
});

test('a drop-in with a path that only the next process can use passes the check, and the node starts', async () => {
  const dir = '/etc/systemd/system/quorate.service.d';
  const dropIn = '[Service]\nLogsDirectory=trail\nEnvironment=QUORATE_AUDIT_FILE=/var/log/trail/audit.log\n';
  await site.on(N3, `mkdir ${dir}; cat >${dir}/audit.conf; systemctl daemon-reload`, dropIn);
  await waitFor('a healthy cluster', () => site.type('quorate status --check'));
  await site.on(N3, 'systemctl restart quorate');
  await waitFor('a healthy cluster', () => site.type('quorate status --check'));
  await site.on(N3, 'test -e /var/log/trail/audit.log');
});

test('a node is restarted unless only an operator can repair it', async () => {
  const pid = await property(N1, 'MainPID');
  await site.on(N1, 'systemctl kill --signal KILL quorate');
  await waitFor('another process', async () => {
    const next = await property(N1, 'MainPID');
    return next === pid || next === '0' ? undefined : next;
  });
  await waitFor('n1 serves', () => site.type(`quorate get app/kept --endpoints ${N1}:7400 --tls certs/app`));
  await site.on(N1, 'systemctl restart quorate; systemctl stop quorate');
  expect(await property(N1, 'Result')).toBe('success');

  // Replaces the node by a program that ends with each of its exit codes.
  const outcomes: Record<string, string> = {};
  for (const code of [EXIT.failed, EXIT.unhealthy, EXIT.usage, EXIT.conflict]) {
    const dir = '/run/systemd/system/quorate.service.d';
    await site.on(
      N1,
      `mkdir -p ${dir}
      printf '[Service]\\nExecStart=\\nExecStart=sh -c "exit ${code}"\\n' >${dir}/code.conf
      systemctl daemon-reload; systemctl start quorate || true`,
    );
    outcomes[code] = await waitFor(`the end with ${code}`, async () => {
      const state = await property(N1, 'SubState');
      return state === 'failed' || state === 'auto-restart' ? state : undefined;
    });
    await site.on(N1, 'systemctl stop quorate');
  }
  expect(outcomes).toEqual({ 1: 'auto-restart', 2: 'failed', 4: 'failed', 7: 'auto-restart' });
  await expect(site.type(`certs/n1/install.sh root@${N1}`)).rejects.toThrow('the node has exited');
});

/**
 * Follows the off-site backups of docs/operate/backup.md with real systemd, rclone and MinIO. The tests share
 * one bucket, and run in their order.
 * @module-tag long
 * @module-tag docker
 * @module-tag systemd
 * @module-tag object-storage
 */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';

import { codeBelow } from '../process/cli/operations/page.ts';
import { linesOf } from '../support/engine/command.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { OBJECT_STORAGE, provideFromConda } from '../support/programs/conda-programs.ts';
import { createBucketScript, createKeyScript } from '../support/programs/object-storage.ts';
import { SystemdSite } from './support/systemd-site.ts';

const JOBS = '10.0.0.9';
const HOSTS = ['10.0.0.1', '10.0.0.2', '10.0.0.3', JOBS];
const STORAGE = '10.0.0.20';
const ENDPOINT = `http://${STORAGE}:9000`;
const BACKUPS = '/var/lib/quorate-backup';
const CONFIG = '/etc/quorate-backup/rclone.conf';
const INSTALLATION = codeBelow(['docs/operate/install.md'], 'Install', 'sh');
/** Not a guarantee, only a timeout: the archive is unpacked on five machines. */
const TIMEOUT_MS = 1_200_000;
const WAIT_TIMEOUT_MS = 120_000;
vi.setConfig({ testTimeout: TIMEOUT_MS, hookTimeout: TIMEOUT_MS });

let site: SystemdSite;
/** A time at which app/config was "right", and whose local files the tests destroy. */
let timeBeforeMistake: string;

beforeAll(async () => {
  site = await SystemdSite.start();
  for (const address of [...HOSTS, STORAGE]) await site.addMachine(address);
  await copyProgram(STORAGE, 'minio');
  await copyProgram(STORAGE, 'mc');
  await site.on(STORAGE, 'systemd-run --unit minio --setenv HOME=/root minio server /var/lib/minio');
  await waitFor('the bucket', () => site.on(STORAGE, createBucketScript(ENDPOINT)), WAIT_TIMEOUT_MS);
  await site.type(INSTALLATION.join(''));
  await site.type(stepsOf('Configure the bucket').replace('https://s3.example.com', ENDPOINT));
  await site.type(stepsOf('Upload with systemd'));
  timeBeforeMistake = await putAndArchive('right');
  await putAndArchive('wrong');
});
afterAll(() => site?.[Symbol.asyncDispose]());

test('the units are valid, the password is private, and a repeated step does not replace it', async () => {
  expect(await site.on(JOBS, 'systemd-analyze verify quorate-upload.{timer,service} 2>&1')).toBe('');
  expect(await site.on(JOBS, `stat --format '%a %U' ${CONFIG}`)).toBe('600 quorate-backup\n');
  await expect(site.type(stepsOf('Configure the bucket'))).rejects.toThrow('cannot overwrite');
});

describe.each(['Debian', 'conda-forge'])('with rclone from %s', (origin) => {
  beforeAll(async () => {
    if (origin === 'conda-forge') await copyProgram(JOBS, 'rclone');
  });

  test('a corrupt, truncated, emptied or reinitialized directory changes no object', async () => {
    await closeLogAndUpload();
    const before = await listVersions();
    for (const damage of [
      'cp -p $file /tmp/old; printf XXXX | dd of=$file bs=1 seek=40 conv=notrunc; touch -r /tmp/old $file',
      'touch $file',
      'truncate --size 9 $file',
      'rm $file',
    ]) {
      await site.on(JOBS, `for file in ${BACKUPS}/quorate-*; do ${damage}; done`);
      await upload();
      expect(await listVersions(), damage).toEqual(before);
    }

    await site.on(JOBS, 'systemctl start quorate-backup');
    await putAndArchive('newest');
    await upload();

    const after = await listVersions();
    expect(after).toEqual(expect.arrayContaining(before));
    expect(after.length).toBeGreaterThan(before.length);
  });

  test.each([
    ['a wrong key', 's/SECRET_KEY/WRONG_KEY/'],
    ['a wrong bucket', 's/quorate-backups/other/'],
    ['a remote without encryption', 's/crypt/alias/; /^password/d'],
  ])('%s fails the unit, even without new files', async (_what, edit) => {
    await site.on(JOBS, `sed --in-place=.good '${edit}' ${CONFIG}`);
    await expect(upload()).rejects.toThrow('quorate-upload.service failed');
    await site.on(JOBS, `mv ${CONFIG}.good ${CONFIG}`);
    await upload();
  });
});

test('a hanging upload fails the unit, and the timer retries it', async () => {
  const units = '/etc/systemd/system/quorate-upload';
  await site.on(STORAGE, 'systemctl kill --signal STOP minio');
  await site.on(JOBS, `sed -i s/=30min/=3s/ ${units}.service; systemctl daemon-reload`);
  await expect(upload()).rejects.toThrow('timeout was exceeded');
  await site.on(JOBS, 'systemctl is-failed quorate-upload');

  await site.on(STORAGE, 'systemctl kill --signal CONT minio');
  await site.on(JOBS, `sed -i 's/=3s/=30min/; s/=5min/=5s/' ${units}.*; systemctl daemon-reload`);
  await waitFor(
    'a successful upload',
    () => site.on(JOBS, 'systemctl is-active quorate-upload | grep -x inactive'),
    WAIT_TIMEOUT_MS,
  );
  await site.on(JOBS, 'systemctl stop quorate-upload.{timer,service}');
});

test('the bucket reveals neither names nor contents, and a wrong password finds no backup', async () => {
  expect((await listVersions()).join()).not.toMatch(/snapshot|\.log/u);
  const contents = await site.on(STORAGE, 'mc cat $(mc find s3/quorate-backups/prod/)');
  expect(contents).toContain('RCLONE');
  expect(contents).not.toMatch(/app\/config|quorate snapshot/u);
  const wrongPassword = 'export RCLONE_CONFIG_OFFSITE_PASSWORD=$(rclone obscure wrong)\n';
  await expect(site.type(wrongPassword + stepsOf('Download the backups'))).rejects.toThrow('has no snapshot');
});

test('the bucket and the stored keys restore a point in time after all hosts are lost, and uploads resume', async () => {
  await closeLogAndUpload();
  // Files that are corrupted before their upload do reach the bucket.
  await site.on(JOBS, `echo garbage | tee ${BACKUPS}/quorate-$(date -u +%FT%H-%M-%S-999Z).{snapshot,log}`);
  await upload();
  for (const address of HOSTS) await site.removeMachine(address);
  await site.type('rm -r .config backups.*');
  for (const address of HOSTS) await site.addMachine(address);
  const atTime = (heading: string): string =>
    `. ./session; ${stepsOf(heading).replace(/(?<=--time )\S+/u, timeBeforeMistake)}`;
  // Prints both streams and continues after a failure, like an interactive shell.
  const download = `set +e; exec 2>&1; ${stepsOf('Download the backups')}declare -p backups >session`;

  expect(await site.type(download)).toContain('the printed ranges can still be restored');
  await site.type(installationSteps(3, 5));
  await site.type(atTime('Rebuild the site with systemd'), 'prod\n');

  expect(await site.type('quorate get app/config --tls certs/app')).toBe('right');
  await expect(site.type('quorate put other no --tls certs/app')).rejects.toThrow('PERMISSION_DENIED');

  // The file for Kubernetes has the same state.
  await site.type('quorate put app/config replaced');
  await site.type(atTime('Rebuild the site on Kubernetes'));
  await site.type('certs/restore.sh restored.*/offsite.snapshot --preserve-ttls', 'prod\n');
  expect(await site.type('quorate get app/config --tls certs/app')).toBe('right');

  await site.type(installationSteps(7) + stepsOf('Upload with systemd'));
  expect(new Set((await site.type(download)).match(/\b[0-9a-f]{32}\b/gu)).size, 'clusters').toBe(2);
});

test('earlier versions replace overwritten and deleted objects, and later uploads are downloaded too', async () => {
  const download = (steps: string): Promise<string> =>
    site.type(`set +e; { ${steps} } >&2; cd "\${backups:?incomplete}" && sha256sum *`);
  await closeLogAndUpload();
  const objects = linesOf(await site.on(STORAGE, 'mc find s3/quorate-backups/prod/'));
  const timeBeforeAttack = new Date().toISOString();
  await site.on(JOBS, 'systemctl start quorate-backup');
  await putAndArchive('later');
  await closeLogAndUpload();
  const intact = await download(stepsOf('Download the backups'));
  expect(linesOf(intact).length).toBeGreaterThan(objects.length);

  await site.on(STORAGE, `head --bytes 999 /dev/zero >junk; mc cp junk ${objects[0]}; mc rm ${objects[1]}`);
  await expect(download(stepsOf('Download the backups'))).rejects.toThrow('incomplete');

  const permissions = ['s3:ListBucket', 's3:GetObject', 's3:ListBucketVersions', 's3:GetObjectVersion'];
  await site.on(STORAGE, createKeyScript('RESTORE_KEY', permissions));
  await site.type('sed --in-place s/ACCESS_KEY/RESTORE_KEY/ rclone.conf');
  const steps = stepsOf('Download earlier versions').replace(/(?<=--s3-version-at )\S+/u, timeBeforeAttack);
  expect(await download(steps)).toBe(intact);
});

function stepsOf(heading: string): string {
  return codeBelow(['docs/operate/backup.md'], heading, 'sh').join('');
}

function installationSteps(...numbers: readonly number[]): string {
  return numbers.map((number) => INSTALLATION[number - 1]).join('');
}

/** Installs a program from conda-forge. It takes precedence over Debian's. */
async function copyProgram(address: string, name: string): Promise<void> {
  const program = await readFile(path.join(await provideFromConda(OBJECT_STORAGE), name));
  await site.on(address, `cd /usr/local/bin; cat >${name}; chmod 755 ${name}`, program);
}

/** Writes app/config, and returns a time at which the archive has the value. */
async function putAndArchive(value: string): Promise<string> {
  const { revision } = JSON.parse(await site.type(`quorate put app/config ${value} -o json --timeout 30s`));
  const findRange = `quorate snapshot verify ${BACKUPS} -o json | grep '"toRevision":${revision},"fromTime":"'`;
  return JSON.parse(await waitFor(`revision ${revision}`, () => site.on(JOBS, findRange), WAIT_TIMEOUT_MS))
    .toTime;
}

/** Resets the unit first, because systemd limits how often it can start. */
async function upload(): Promise<void> {
  await site.on(JOBS, 'systemctl reset-failed; systemctl start quorate-upload');
}

/** Also stops an upload of the timer, which may have listed the directory already. */
async function closeLogAndUpload(): Promise<void> {
  await site.on(JOBS, 'systemctl stop quorate-backup; systemctl stop quorate-upload');
  await upload();
}

/** Returns a line for each object version, so that a replaced or deleted object adds a line. */
async function listVersions(): Promise<string[]> {
  return linesOf(await site.on(STORAGE, 'mc ls --recursive --versions s3/quorate-backups'));
}

/**
 * Follows the installation, an upgrade and both kinds of rollback on hosts without npm or a registry. The next
 * version is this build with a higher feature level and changed units. The tests run in their order.
 * @module-tag long
 * @module-tag docker
 * @module-tag systemd
 */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';

import { FEATURE_LEVELS, releaseForFeatureLevel } from '../../src/wire/versions.ts';
import { codeBelow, NEW_VERSION as NEW, OLD_VERSION as OLD } from '../process/cli/operations/page.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { SystemdSite } from './support/systemd-site.ts';

const PAGES = ['install', 'upgrades'].map((name) => `docs/operate/${name}.md`);
const NODES = ['10.0.0.1', '10.0.0.2', '10.0.0.3'] as const;
const [N1, N2, N3] = NODES;
const JOBS = '10.0.0.9';
const NEW_ARCHIVE = `quorate-server-${NEW}.tar.gz`;
const NEW_LEVEL = FEATURE_LEVELS.max + 1;
const VERSIONS = '/opt/quorate/versions.sh';
const TIMEOUT_MS = 1_200_000;
const STEP_TIMEOUT_MS = 120_000;
vi.setConfig({ testTimeout: TIMEOUT_MS, hookTimeout: TIMEOUT_MS });

const MAKE_NEW_VERSION = String.raw`mkdir next; cp -a quorate-${OLD} next/quorate-${NEW}; cd next
  sed -i '/"version"/s/${OLD}/${NEW}/' */package.json
  sed -i -E 's/(FEATURE_LEVELS = .*max: )[0-9]+/\1${NEW_LEVEL}/' */dist/bin/*js
  sed -i 's/^Description=.*/& ${NEW}/' */cluster/systemd/*.service
  tar -c * | gzip -1 >../${NEW_ARCHIVE}`;

/** Writes and reads with the SDK's default options, until the file `stop` exists. */
const LOAD = `import { existsSync } from 'node:fs';
  import { setTimeout } from 'node:timers/promises';
  import { connect } from './quorate-${OLD}/dist/client/index.js';
  const db = await connect('quorates://${NODES.map((host) => `${host}:7400`).join()}', { tls: 'certs/app' });
  const failures = [];
  let writes = 0;
  await Promise.all(Array.from({ length: 4 }, async () => {
    while (!existsSync('stop')) {
      writes += 1;
      const key = 'app/load/' + writes;
      try {
        await db.put(key, key);
        if ((await db.get(key))?.text() !== key) failures.push('stale read of ' + key);
      } catch (error) {
        failures.push(String(error));
      }
      await setTimeout(50);
    }
  }));
  console.log(JSON.stringify({ failures, writes, stored: await db.count({ prefix: 'app/load/' }) }));
  await db.close();`;

let site: SystemdSite;
beforeAll(async () => {
  site = await SystemdSite.start();
  for (const address of [...NODES, JOBS]) await site.addMachine(address);
  await site.on(N3, 'mkdir /opt; mount --types tmpfs --options size=200m,mode=755 none /opt');
  await site.type(codeBelow(PAGES, 'Install', 'sh').join(''));
  await site.type(`certs/drill/install.sh root@${JOBS}; ${MAKE_NEW_VERSION}`);
});
afterAll(() => site?.[Symbol.asyncDispose]());

test.each([
  ['is truncated', `head --bytes=-4 ${NEW_ARCHIVE}`, 'cannot unpack'],
  [
    'is the npm package',
    'tar -cz -C next --exclude node_modules --exclude bin/quorate $(ls next)',
    'not a server archive',
  ],
  [
    'lacks the LevelDB binding',
    'tar -c -C next --exclude prebuilds $(ls next) | gzip -1',
    'cannot run on this host',
  ],
  [
    'requires a later Node.js',
    `cp -a next later; sed -i 's/"node": ">=.*"/"node": ">=99"/' later/*/package.json; tar -c -C later $(ls later) | gzip -1`,
    'Node.js 99 or later is required',
  ],
  [
    'has the running version with other files',
    `tar -c --exclude docs quorate-${OLD} | gzip -1`,
    'with different files',
  ],
])('an archive that %s is rejected, and leaves no files', async (_what, source, error) => {
  await expectRejected(source, error);
});

test('a full disk, or settings that the service user cannot read, prevent the upgrade', async () => {
  await site.on(N3, 'fallocate --length 120m /opt/filler');
  await expectRejected(`cat ${NEW_ARCHIVE}`, 'is full');
  await site.on(N3, 'rm /opt/filler; chmod g-r /etc/quorate/node.json');
  await expectRejected(`cat ${NEW_ARCHIVE}`, 'rejects /etc/quorate/node.json');
  await site.on(N3, 'chmod g+r /etc/quorate/node.json');
});

test.each(['ln -s /etc/quorate/private', 'ln -s /dev/zero', 'mkfifo'])(
  'an identity file that was replaced with `%s` prevents the selection of a version',
  async (replace) => {
    const identity = '/var/lib/quorate/quorate.identity';
    // The node is paused, because it would exit if it noticed the replacement.
    await site.on(
      N3,
      `systemctl kill --signal STOP quorate; install --mode=600 ${identity} /etc/quorate/private`,
    );
    await site.on(N3, `mv ${identity} ${identity}.good; ${replace} ${identity}`);
    try {
      await expect(site.on(N3, `${VERSIONS} use ${OLD}`)).rejects.toThrow('Check who replaced it');
    } finally {
      await site.on(N3, `mv ${identity}.good ${identity}; systemctl kill --signal CONT quorate`);
    }
    await expectOnlyOldVersion();
  },
);

test('no call fails while two nodes are upgraded and rolled back, and then all are upgraded', async () => {
  await site.on(N1, 'echo "# edited" >>/etc/systemd/system/quorate.service');
  const load = site.type('node --input-type=module', LOAD);
  try {
    await Promise.race([upgradeRollBackAndUpgrade(), load]);
  } finally {
    await site.type('touch stop');
  }
  const report = await load;
  process.stdout.write(report);
  const { failures, writes, stored } = JSON.parse(report);
  expect(failures).toEqual([]);
  expect(writes).toBeGreaterThan(1_000);
  expect(stored).toBe(writes);
});

test('the jobs, the workstation and all unedited units have the new version', async () => {
  expect(await site.type('quorate --version')).toBe(`${NEW}\n`);
  expect(await site.on(N1, 'systemctl cat quorate')).toContain('# edited');
  for (const [address, unit] of [
    [N3, 'quorate'],
    [JOBS, 'quorate-backup'],
    [JOBS, 'quorate-drill'],
  ] as const) {
    expect(await site.on(address, `systemctl show --property Description ${unit}`)).toContain(NEW);
  }
  expect(await site.on(JOBS, 'journalctl --unit quorate-backup')).toMatch(
    new RegExp(`Started .*${NEW}`, 'u'),
  );
  await expectArchiving();
});

test('rerunning install.sh with the old archive keeps the new version and its unit', async () => {
  await site.type(`certs/n3/install.sh root@${N3} quorate-server-${OLD}.tar.gz`);
  expect(await site.on(N3, 'quorate --version')).toBe(`${NEW}\n`);
  expect(await site.on(N3, 'systemctl cat quorate')).toContain(NEW);
});

test('after the feature level has risen, a rollback stops no node, and a restore returns to the old version', async () => {
  await expect(site.type(block('Rollback', 0))).rejects.toThrow("cannot read this node's data format");
  expect(await statusField('version')).toEqual([NEW, NEW, NEW]);

  // A host that was added after the upgrade lacks the old version too.
  await site.type(block('Remove an old version', 0));
  for (const at of [0, 1]) await site.type(block('Restore the previous version', at), 'prod\n');
  expect(await statusField('version')).toEqual([OLD, OLD, OLD]);
  await expectArchiving();
});

test('only a version that is neither selected nor running can be removed', async () => {
  const remove = block('Remove an old version', 0);
  await expect(site.type(remove)).rejects.toThrow('is selected');
  await site.on(N3, `${VERSIONS} use ${NEW}`);
  await expect(site.type(remove)).rejects.toThrow('is still running');
  await site.on(N3, `${VERSIONS} use ${OLD}`);
  await site.type(remove.replace(OLD, NEW));
  await expectOnlyOldVersion();
});

async function upgradeRollBackAndUpgrade(): Promise<void> {
  await follow('Rolling upgrade', [0, 1]);
  for (const node of [N3, N2]) await follow('Rolling upgrade', [2, 3], node);
  expect(await statusField('version')).toEqual([OLD, NEW, NEW]);

  await waitFor('a leader of the new version', () => site.type('quorate transfer --to n3'));
  for (const node of [N3, N2]) await follow('Rollback', [0, 1], node);
  await follow('Rollback', [2]);
  expect(await statusField('version')).toEqual([OLD, OLD, OLD]);
  expect(await site.on(N3, 'systemctl cat quorate')).not.toContain(NEW);

  await follow('Rolling upgrade', [1]);
  for (const node of NODES) await follow('Rolling upgrade', [2, 3], node);
  await follow('Rolling upgrade', [4]);
  await expect
    .poll(() => statusField('level'), { timeout: STEP_TIMEOUT_MS, interval: 1_000 })
    .toEqual(NODES.map(() => releaseForFeatureLevel(NEW_LEVEL)));
}

/** Returns a block of the guide, counted from 0, with `node` in the place of n3. */
function block(heading: string, at: number, node: string = N3): string {
  const code = codeBelow(PAGES, heading, 'sh')[at] ?? expect.unreachable(`no block ${at} in ${heading}`);
  return code.replaceAll(N3, node).replace('--without n3', `--without n${node.at(-1)}`);
}

/** Repeats a step that fails, as the guide says. A health check fails during an election. */
async function follow(heading: string, blocks: readonly number[], node?: string): Promise<void> {
  for (const at of blocks) await waitFor(heading, () => site.type(block(heading, at, node)), STEP_TIMEOUT_MS);
}

function statusField(name: string): Promise<unknown[]> {
  const curl = 'curl -fsS --cacert certs/ca.crt --cert certs/ops/tls.crt --key certs/ops/tls.key';
  return Promise.all(
    NODES.map(async (node) => JSON.parse(await site.type(`${curl} https://${node}:7400/v1/status`))[name]),
  );
}

async function expectRejected(source: string, error: string): Promise<void> {
  await expect(site.type(`${source} | ssh root@${N3} ${VERSIONS} add`)).rejects.toThrow(error);
  await expectOnlyOldVersion();
}

async function expectOnlyOldVersion(): Promise<void> {
  expect(await site.on(N3, 'ls -A /opt/quorate')).toBe(`.lock\n${OLD}\ncurrent\nversions.sh\n`);
}

async function expectArchiving(): Promise<void> {
  const { revision } = JSON.parse(await site.type('quorate put app/archived yes -o json --timeout 30s'));
  await waitFor(`revision ${revision} in the backups`, () =>
    site.on(
      JOBS,
      `quorate snapshot verify /var/lib/quorate-backup -o json | grep '"toRevision":${revision},'`,
    ),
  );
}

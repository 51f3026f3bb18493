/**
 * Follows the pages of docs/operate with the commands that it extracts from them. programs.ts lists what is
 * not real here.
 * @module-tag long
 * @module-tag linux
 * @module-tag curl
 */
import { X509Certificate } from 'node:crypto';
import dns from 'node:dns';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { connect as connectTls } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';

import { connect } from '../../../../src/client/index.ts';
import { waitFor } from '../../../support/harness/wait-for.ts';
import { SteadyWriter } from '../../../support/trials/steady-writer.ts';
import { readText } from '../../../tidy/repository.ts';
import { blocksOf, codeBelow, OLD_VERSION } from './page.ts';
import { IMITATED, NOT_RUN } from './programs.ts';
import { Site } from './site.ts';

/** Every command that these pages name is in a block. */
const RUNBOOKS = ['install', 'maintain', 'upgrades', 'development-builds', 'troubleshoot'].map(
  (name) => `docs/operate/${name}.md`,
);
/** Every block of these pages is run. */
const PAGES = [
  ...RUNBOOKS,
  'docs/operate/backup.md',
  'docs/operate/disaster-recovery.md',
  'docs/operate/security.md',
];
/** The commands for the backup job need systemd. test/deploy/systemd.test.ts runs them. */
const BACKUP_JOB = /^.*root@10\.0\.0\.9(?! journalctl).*$/gmu;
/** test/deploy/offsite-backup.test.ts and the chart test run the blocks below these headings. */
const OFF_SITE = /^(?:Configure the bucket|Upload (?:with|on) |Download |Rebuild the site )/u;
const TEN_LINES = 'Try it in ten lines';
/** This is not routine: like every restore, it stops all nodes. */
const RESTORE_PREVIOUS = 'Restore the previous version';
/** test/deploy/systemd-upgrade.test.ts runs these. */
const AFTER_UPGRADE = [RESTORE_PREVIOUS, 'Remove an old version'];
/** These need old builds. test/process/upgrade/other-formats.test.ts runs them with a recorded scan. */
const OLD_FORMATS = 'Formats 1, 4 and 5';
const TESTED_SEPARATELY = new Set([TEN_LINES, 'Enable TLS', OLD_FORMATS, ...AFTER_UPGRADE]);
const ADDRESSES = ['10.0.0.1', '10.0.0.2', '10.0.0.3'] as const;
const [N1, N2, N3] = ADDRESSES;
const UNTIL_HEALTHY = 'until quorate status --check; do sleep 1; done';
/** Not a guarantee, only a timeout: the test starts some sixty processes, one after the other. */
const TIMEOUT_MS = 600_000;
const PATIENT = { timeoutMs: 30_000 };

interface Choices {
  readonly pages?: readonly string[];
  /** The only block to run, counted from 0. */
  readonly step?: number;
  /** The address that takes the place of n3. */
  readonly node?: string;
  /** Replaces the example values of a block. */
  readonly adapt?: (code: string) => string;
}

/** A reader of the page, who remembers which commands were used. */
class Operator {
  readonly site: Site;
  readonly unused = new Set(
    PAGES.flatMap(blocksOf).flatMap(({ heading, language, code }) =>
      language === 'sh' && !TESTED_SEPARATELY.has(heading) && !OFF_SITE.test(heading) ? [code] : [],
    ),
  );

  constructor(site: Site) {
    this.site = site;
  }

  /** Runs the blocks below a heading, and returns their output. */
  async follow(
    heading: string,
    { pages = PAGES, step, node = N3, adapt = (code) => code }: Choices = {},
  ): Promise<string> {
    const blocks = codeBelow(pages, heading, 'sh').filter((_, at) => step === undefined || at === step);
    let out = '';
    for (const code of blocks) {
      // On a busy machine the doctor is right to report a slow disk or process, with exit code 7.
      const tolerant = adapt(code)
        .replaceAll(BACKUP_JOB, '')
        .replace(/^quorate doctor/mu, '$& || [ $? = 7 ]');
      const commands = tolerant
        .replaceAll(`root@${N3}`, `root@${node}`)
        .replace('--check --without n3', `--check --without n${node.at(-1)}`);
      const type = (): Promise<string> => this.site.type(commands);
      // The pages say to repeat a step whose check fails, as it does during an election.
      out += await (code.includes('--check --without') ? waitFor(heading, type) : type());
      this.unused.delete(code);
    }
    return out;
  }

  async addSettings(id: string, more: object): Promise<void> {
    const file = path.join(this.site.home, 'certs', id, 'node.json');
    await writeFile(file, JSON.stringify({ ...JSON.parse(await readFile(file, 'utf8')), ...more }));
  }

  async kill(address: string): Promise<void> {
    await this.site.type(`ssh root@${address} systemctl kill --signal KILL quorate`);
  }
}

test(
  'an operator who follows the pages installs, secures, restarts and repairs a cluster, and uses every command',
  async () => {
    const operator = new Operator(await Site.create());
    await install(operator);
    await secure(operator);
    await makeRoom(operator);
    await changeCertificates(operator);
    await investigate(operator);
    await practice(operator);
    await addAndRemoveNode(operator);
    await recoverFromSurvivor(operator);
    await restoreByHand(operator);
    await loseMajority(operator);
    await replaceNode(operator);
    expect([...operator.unused], 'commands of the pages that this test does not run').toEqual([]);
  },
  TIMEOUT_MS,
);

test('the first example of the security page gives each of three clients only its permissions', async () => {
  const [lines = ''] = codeBelow(PAGES, TEN_LINES, 'sh');
  const site = await Site.create();
  expect(await site.type(lines)).toContain('"id":"n1"');

  const endpoints = site.localize('quorates://127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420');
  const certs = path.join(site.home, 'certs');
  const denied = { code: 'PERMISSION_DENIED' };
  await using app = await connect(endpoints, { tls: path.join(certs, 'app'), ...PATIENT });
  expect((await app.get('app/greeting'))?.text()).toBe('hello');
  await expect(app.put('other', 'key')).rejects.toMatchObject(denied);
  await using backup = await connect(endpoints, { tls: path.join(certs, 'backup'), ...PATIENT });
  await expect(backup.delete('app/greeting')).rejects.toMatchObject(denied);
  const asBoard = 'curl --noproxy "*" --silent --cacert certs/ca.crt --oauth2-bearer "$(cat board.token)"';
  expect(await site.type(`${asBoard} https://127.0.0.1:7400/v1/kv/app/greeting`)).toContain(denied.code);
});

test('the text of the steps names only commands that are in a block', () => {
  const blocks = PAGES.flatMap(blocksOf);
  const commands = blocks.flatMap(({ language, code }) => (language === 'sh' ? [code] : [])).join('\n');
  const programs = ['quorate', 'curl', ...Object.keys(IMITATED), ...Object.keys(NOT_RUN)];
  const steps = PAGES.flatMap((page) =>
    readText(page)
      .split(/^(?=#+ )/mu)
      .filter((section) => RUNBOOKS.includes(page) || section.includes('```sh')),
  );
  const named =
    steps.join('').match(new RegExp(`(?<=[^\`]\`)(?:${programs.join('|')})\\s[^\`]+(?=\`)`, 'gu')) ?? [];
  expect(named).toContain('quorate doctor');
  expect(named.filter((command) => !commands.includes(command.replaceAll(/\s+/gu, ' ')))).toEqual([]);
  expect(blocks.filter(({ language, code }) => language !== 'sh' && /^\$ /mu.test(code))).toEqual([]);
});

test('every routine block pauses and checks before it stops a member', () => {
  const stops = RUNBOOKS.flatMap(blocksOf).filter(
    ({ heading, code }) =>
      heading !== RESTORE_PREVIOUS && /systemctl (?:stop|restart) quorate(?!-)/u.test(code),
  );
  expect(stops).not.toEqual([]);
  for (const { code } of stops) {
    expect(code).toContain('sleep 20 &&\nquorate status --check --without n3 &&\nssh');
  }
});

async function install(operator: Operator): Promise<void> {
  for (const address of ADDRESSES) await operator.site.newMachine(address);
  for (const step of [0, 1]) await operator.follow('Install', { step });
  for (const id of ['n1', 'n2', 'n3']) await operator.addSettings(id, { drills: true });
  expect(await operator.follow('Install', { step: 2 })).toContain('node n1 of prod is running');
  for (const step of [3, 4]) await operator.follow('Install', { step });
  expect(await operator.follow('Install', { step: 5 })).toContain('bootstrapped cluster');
  await operator.follow('Install', { step: 6 });
  await waitFor('a healthy cluster', () => operator.follow('Install', { step: 7 }));
  // The remaining block needs a host with Prometheus.
  for (const step of [0, 1]) {
    await operator.follow('Set up Prometheus', { pages: ['docs/operate/monitoring.md'], step });
  }
  const scrape = `curl --noproxy "*" -fsS --cacert certs/ca.crt --oauth2-bearer "$(cat token)" https://${N1}:7400/metrics`;
  expect(await waitFor('the token on n1', () => operator.site.type(scrape))).toContain('quorate_has_leader');
}

/**
 * The audit file needs a restart of each node. Meanwhile a client writes that knows only the DNS name of the
 * cluster.
 */
async function secure(operator: Operator): Promise<void> {
  const { site } = operator;
  await operator.follow('Connect');
  for (const [at, node] of ADDRESSES.entries()) {
    const id = `n${at + 1}`;
    await operator.addSettings(id, auditSettings());
    await operator.follow('Change a setting', { node, adapt: (code) => code.replace('n3', id) });
  }

  resolveEveryNameTo(ADDRESSES.map((address) => site.localize(address)));
  const tls = path.join(site.home, 'certs/ops');
  await using db = await connect('quorates://kv.example.com:7400', { tls, discover: false, ...PATIENT });
  const writer = new SteadyWriter(db);
  try {
    await operator.follow('Restart a node', { node: N1 });
    await operator.follow('Rolling upgrade', { node: N2 });
    await operator.follow('Rollback', { node: N2 });
    await addMemory(operator);
    await replaceDisk(operator);
  } finally {
    await writer.stop();
  }
  expect(writer.failures).toEqual([]);
  expect(await db.count({ prefix: 'steady/' })).toBe(writer.acknowledged.size);

  const rejected = `curl --noproxy "*" --silent ${certificateOf('app')} https://${N1}:7400/v1/kv/secret`;
  expect(await site.type(rejected)).toContain('PERMISSION_DENIED');
  await waitFor('the rejection in the audit trail', async () =>
    (await operator.follow('Audit log')).includes('"principal":"user:app"') ? true : undefined,
  );
}

/** Restarts n3. */
async function addMemory(operator: Operator): Promise<void> {
  await operator.follow('Memory is full');
  const status = `curl --noproxy "*" --silent ${certificateOf('root')} https://${N3}:7400/v1/status`;
  expect(JSON.parse(await operator.site.type(status))).toMatchObject({ heap: { limitedBy: 'memory' } });
}

async function replaceDisk(operator: Operator): Promise<void> {
  await operator.follow('Replace a disk');
  await operator.site.type(`ssh root@${N3} 'rm -r /var/lib/quorate/*; systemctl start quorate'`);
  await operator.site.type(UNTIL_HEALTHY);
}

async function makeRoom(operator: Operator): Promise<void> {
  const { site } = operator;
  await site.type('quorate put app/cache/a unneeded');
  expect(await operator.follow('A disk is full', { step: 0 })).toContain('var/lib/quorate');
  expect(await operator.follow('A disk is full', { step: 1 }), 'the preview').toMatch(/^1\n.*app\/cache\/a/u);
  expect(await operator.follow('A disk is full', { step: 2 }), 'one exported and deleted key').toBe('1\n1\n');
  expect(await site.type('cat app-cache-*.jsonl')).toContain('unneeded');
  await undoDeletion(operator);
  await undoRelease(operator);
  await operator.follow('A disk is full', { step: 3 });
}

async function undoDeletion(operator: Operator): Promise<void> {
  const { site } = operator;
  await site.type('quorate put app/config old');
  const { revision } = JSON.parse(await site.type('quorate put app/other old -o json'));
  await site.type('quorate delete --prefix app/');
  await operator.follow('Undo a deletion', { step: 0 });
  expect(await site.type('quorate get app/config')).toBe('old');

  await site.type('quorate put app/config new');
  await operator.follow('Undo a deletion', {
    step: 1,
    adapt: (code) => code.replace('411', String(revision)),
  });
  expect(await site.type('quorate get app/other')).toBe('old');
  expect(await site.type('quorate get app/config')).toBe('new');
}

async function undoRelease(operator: Operator): Promise<void> {
  const { site } = operator;
  const before = await site.type('quorate scan app/');
  const release = `echo '{"config": "bad", "added": 1}' | quorate import - --format json --prefix app/ --prune -o json`;
  const { revision } = JSON.parse(await site.type(release));
  const adapt = (code: string): string => code.replace('411', String(revision - 1));
  expect(await operator.follow('Undo a release', { step: 0, adapt })).toContain('delete\tapp/added');
  await operator.follow('Undo a release', { step: 1 });
  expect(await site.type('quorate scan app/')).toBe(before);
}

async function changeCertificates(operator: Operator): Promise<void> {
  const { site } = operator;
  const appGets = async (code: string): Promise<void> => {
    const request = `curl --noproxy "*" --silent ${certificateOf('app')} https://${N1}:7400/v1/kv/app/none`;
    await waitFor(code, async () => ((await site.type(request)).includes(code) ? true : undefined));
  };
  await appGets('NOT_FOUND');
  await operator.follow('Revoke a certificate');
  await appGets('CERT_REVOKED');

  await operator.follow('Renew certificates');
  for (const [at, address] of ADDRESSES.entries()) {
    const renewed = new X509Certificate(await readFile(path.join(site.home, `certs/n${at + 1}/tls.crt`)));
    await waitFor(`the new certificate of ${address}`, async () =>
      (await fingerprintOf(site.localize(address))) === renewed.fingerprint256 ? true : undefined,
    );
  }
  await appGets('NOT_FOUND');
}

async function investigate(operator: Operator): Promise<void> {
  await operator.site.newMachine('10.0.0.9');
  // These sections are independent and mostly wait, so they run at the same time.
  const sections = ['The leader changes often', 'Clock skew', 'The backup job fails', 'Create a backup'];
  const [findings] = await Promise.all(
    ['Diagnose a problem', ...sections].map((heading) => operator.follow(heading)),
  );
  expect(findings).toMatch(/^n3\t/mu);
  expect(await operator.follow('Read the logs')).toMatch(/n\d is the leader/u);
  // The leader rejects a transfer while the other nodes are behind, which they can be on a busy machine.
  await waitFor('a transfer', async () => await operator.follow('A disk is slow'));
  await operator.follow('Jobs are not processed');
}

function echoScripts(code: string): string {
  return code.replaceAll(/\.\/(\w+)\.sh/gu, 'echo $1 ran');
}

async function practice(operator: Operator): Promise<void> {
  const output = await operator.follow('Run a command on one host at a time', {
    pages: ['docs/guide/cli.md'],
    adapt: echoScripts,
  });
  expect(output).toMatch(/^backup ran$.*^serve ran$/msu);
  // A drill is rejected while a node is behind, which it can be on a busy machine.
  const report = await waitFor('a drill', async () => await operator.follow('Failover drills'));
  expect(report).toContain('leader-pause');
}

async function addAndRemoveNode(operator: Operator): Promise<void> {
  const address = '10.0.0.5';
  await operator.site.newMachine(address);
  await operator.follow('Add and remove nodes');
  await waitFor('the vote of n4', async () =>
    /^n4\s.*voter/mu.test(await operator.site.type('quorate member list')) ? true : undefined,
  );
  await operator.follow('Remove a node');
  expect(await operator.site.type('quorate member list')).not.toContain('n4');
}

/** Only n1 survives. Then n2 returns with a write that n1 lacks, and n3 is replaced at its old address. */
async function recoverFromSurvivor(operator: Operator): Promise<void> {
  const { site } = operator;
  await operator.kill(N1);
  await site.type('quorate put app/orders/1 "without n1"');
  for (const address of [N2, N3]) await operator.kill(address);
  await site.newMachine(N3);
  await site.type(`ssh root@${N1} systemctl start quorate`);
  // The page says to run the printed command. Its flags depend on whether n1 knows that n4's removal was
  // committed.
  const preview = await site.type('until quorate recover --dry-run 2>&1; do sleep 1; done');
  const [printed = 'false'] = /(?<=Run )quorate recover .*--accept-loss/u.exec(preview) ?? [];
  const adapt = (code: string): string => code.replace('quorate recover --accept-loss', printed);
  expect(await operator.follow('Recover from quorum loss', { adapt })).toMatch(/^n1\tleader/mu);
  await operator.follow('Re-add an old node');
  await waitForVote(site, 'n2');
  await operator.follow('Replace a lost node', {
    adapt: (code) => startByHand(code.replaceAll('10.0.0.4', N3)),
  });
  await waitForVote(site, 'n3');
  const [script = ''] = codeBelow(PAGES, 'Review lost writes', 'js');
  await writeFile(path.join(site.home, 'restore-orders.mjs'), site.localize(script));
  expect(await operator.follow('Review lost writes')).toContain('app/orders/1 restored');
  expect(await site.type('quorate doctor -o json || true')).not.toContain(
    `${site.rootOf(N2)}/var/lib/quorate/lost`,
  );
  expect(await site.type('quorate get app/orders/1')).toBe('without n1');
}

/**
 * Makes a `quorate start` block replace the service of n3, with the lock and PID file that the imitated
 * systemctl needs to stop it.
 */
function startByHand(code: string): string {
  if (!code.startsWith('quorate start')) return code;
  return `ssh root@${N3} 'systemctl stop quorate; exec 9>../lock; flock 9
    ${code.trim()} >>../journal 2>&1 & echo $! >../pid'`;
}

async function waitForVote(site: Site, id: string): Promise<void> {
  await site.type(`until quorate member list | grep '^${id}.*voter'; do sleep 1; done`);
}

async function restoreByHand(operator: Operator): Promise<void> {
  const { site } = operator;
  await site.type('cp backup-*.snapshot backup.snapshot');
  const [, restored] =
    /^All hosts have (\S+)$/mu.exec(await operator.follow('Restore without systemd')) ?? [];
  for (const address of ADDRESSES) await operator.kill(address);
  // The later sections expect the data at the usual path, so the directory is renamed instead of changing the
  // setting.
  for (const address of ADDRESSES) {
    await site.type(
      `ssh root@${address} 'mv /var/lib/quorate old; mv ${restored} /var/lib/quorate; systemctl start quorate'`,
    );
  }
  await site.type(UNTIL_HEALTHY);
  expect(await site.type('quorate get app/config')).toBe('new');
  expect(await site.type('quorate scan app/orders/ --count'), 'a key newer than the backup').toBe('0\n');
}

async function loseMajority(operator: Operator): Promise<void> {
  const { site } = operator;
  for (const address of [N2, N3]) await operator.kill(address);
  await operator.follow('A node is down');
  // While n2 is down, a write needs the disk of n1. No backup has this key.
  await site.type('quorate put app/kept "by n1"');
  await operator.kill(N3);
  await operator.follow('Restart the failed nodes');

  for (const address of [N2, N3]) {
    await operator.kill(address);
    await site.newMachine(address);
  }
  await operator.follow('Save the data of a stopped node');
  const archive = `quorate-server-${OLD_VERSION}.tar.gz`;
  await site.type(`certs/n2/install.sh root@${N2} ${archive}; certs/n3/install.sh root@${N3} ${archive}`);
  await operator.follow('Restore with systemd', {
    adapt: (code) => code.replace(/restore\.sh .*/u, 'restore.sh rescued-n1-*.snapshot <<<prod'),
  });
  expect(await site.type('quorate get app/kept')).toBe('by n1');
}

async function replaceNode(operator: Operator): Promise<void> {
  const { site } = operator;
  const address = '10.0.0.4';
  await operator.kill(N3);
  await site.newMachine(address);
  await operator.follow('Replace a node');
  await operator.follow('A node was repaired', { node: address });
  // While n1 is down, a read needs the new node.
  await operator.kill(N1);
  expect(await site.type('quorate get app/kept')).toBe('by n1');
}

function auditSettings(): object {
  return JSON.parse(codeBelow(PAGES, 'Audit log', 'json').join(''));
}

/** Returns the options of curl for a client. */
function certificateOf(client: string): string {
  return `--cacert certs/ca.crt --cert certs/${client}/tls.crt --key certs/${client}/tls.key`;
}

async function fingerprintOf(host: string): Promise<string> {
  const socket = connectTls({ host, port: 7400, rejectUnauthorized: false });
  try {
    await once(socket, 'secureConnect');
    return socket.getPeerCertificate().fingerprint256;
  } finally {
    socket.destroy();
  }
}

/**
 * Answers as a name server with one record for each address, always in the same order. A test cannot add a
 * real name.
 */
function resolveEveryNameTo(addresses: readonly string[]): void {
  const records = addresses.map((address) => ({ address, family: 4 }));
  const lookup = vi.spyOn(dns, 'lookup').mockImplementation((...args: readonly unknown[]) => {
    const response = args.at(-1);
    if (typeof response === 'function') process.nextTick(response, null, records);
  });
  onTestFinished(() => lookup.mockRestore());
}

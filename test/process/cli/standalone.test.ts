/** @module-tag long */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Etcd3 } from 'etcd3';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { startNode } from '../../../src/server/index.ts';
import {
  decodeIdentity,
  encodeIdentity,
  IDENTITY_FILE,
  type IdentityRecord,
} from '../../../src/storage/directory/identity.ts';
import { freeAddresses, freePorts, isFree } from '../../support/harness/free-ports.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { type CommandResult, quorate, RunningCommand } from './cli-process.ts';

const NEW_CLUSTER = /bootstrapping a new standalone cluster with a new ID.*fencing tokens are unrelated/u;
const EMBEDDED = { cluster: 'standalone', port: 0, logLevel: 'silent' } as const;

let dir: string;
let data: string;

beforeEach(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'quorate-standalone-'));
  data = path.join(dir, 'n1');
});

afterEach(async () => {
  await rm(dir, { recursive: true });
});

/** Starts a standalone node, each time on another port. */
function start(...more: readonly string[]): RunningCommand {
  return new RunningCommand(['start', '--standalone', '--data', data, '--client', '127.0.0.1:0', ...more]);
}

async function addressOf(node: RunningCommand): Promise<string> {
  const [, client = ''] = await node.waitForStdout(/"event":"ready".*"client":"(.+)","peer":null/u);
  return client;
}

/** Starts the node, increments a counter, and kills the node. */
async function countOnce(): Promise<{ readonly count: number; readonly log: string }> {
  await using node = start();
  const { out } = await quorate(['increment', 'starts', '--endpoints', await addressOf(node)]);
  node.signal('SIGKILL');
  return { count: Number(out), log: (await node.ended).err };
}

async function failedStart(...more: readonly string[]): Promise<CommandResult> {
  await using node = start(...more);
  await node.waitForStderr(/^error\[|"level":"error".*"code":/u);
  return await node.ended;
}

const rejection = (text: string) => ({ code: 2, out: '', err: expect.stringContaining(text) });

async function readIdentity(): Promise<IdentityRecord> {
  return decodeIdentity(await readFile(path.join(data, IDENTITY_FILE)), data);
}

async function changeIdentity(change: Partial<IdentityRecord>): Promise<void> {
  await writeFile(path.join(data, IDENTITY_FILE), encodeIdentity({ ...(await readIdentity()), ...change }));
}

/** Leaves the directory as a crash before the bootstrap does. */
async function createEmptyDirectory(): Promise<void> {
  const [peer = ''] = await freeAddresses(1);
  const node = await startNode({ ...EMBEDDED, id: 'n1', data, peers: { n1: peer } });
  await node.stop();
}

// Guarantees: MEMBER-2
test('a standalone node keeps its data, and says that an empty directory makes a new cluster', async () => {
  expect(await countOnce()).toEqual({ count: 1, log: expect.stringMatching(NEW_CLUSTER) });
  expect(await countOnce()).toEqual({ count: 2, log: expect.not.stringMatching(NEW_CLUSTER) });
  const { genesis } = await readIdentity();

  await rm(data, { recursive: true });
  expect(await countOnce()).toEqual({ count: 1, log: expect.stringMatching(NEW_CLUSTER) });
  expect((await readIdentity()).genesis?.clusterId).not.toBe(genesis?.clusterId);
});

test.each(['before', 'after'])(
  'a bootstrap that was interrupted just %s the cluster id was stored is finished at the next start',
  async (when) => {
    await createEmptyDirectory();
    const { incarnation } = await readIdentity();
    const genesis = {
      clusterId: 'a'.repeat(32),
      clusterName: 'standalone',
      voters: [{ id: 'n1', incarnation }],
    };
    if (when === 'after') await changeIdentity({ genesis });
    expect(await countOnce()).toMatchObject({ count: 1 });
    expect((await readIdentity()).genesis?.clusterId === genesis.clusterId).toBe(when === 'after');
  },
);

// Guarantees: MEMBER-2
test('a standalone node opens no peer port, and takes no member through any protocol', async () => {
  expect(await failedStart('--peers', 'n1=127.0.0.1:1')).toMatchObject(
    rejection('standalone and peers are mutually exclusive'),
  );
  const [port = 0] = await freePorts(1);
  // The image sets this address for every node.
  await using node = start('--peer', `0.0.0.0:${port}`);
  const client = await addressOf(node);
  expect(await isFree(port)).toBe(true);
  // If standalone nodes listened on the address in their list of members, a second one could not start.
  await using second = await startNode({ ...EMBEDDED, id: 'n1', data: path.join(dir, 'second') });

  for (const args of [
    ['n2', '--endpoints', client],
    ['--peer', '127.0.0.1:1', '--replica', '--endpoints', second.url],
  ]) {
    expect(await quorate(['member', 'add', ...args])).toMatchObject(rejection('instead of --standalone'));
  }
  const etcd = new Etcd3({ hosts: client });
  onTestFinished(() => etcd.close());
  await expect(etcd.cluster.memberAdd({ peerURLs: ['http://127.0.0.1:1'] })).rejects.toThrow(
    /FAILED_PRECONDITION.*cannot add members in standalone mode/u,
  );
  expect((await etcd.cluster.memberList({})).members).toHaveLength(1);
});

// Guarantees: MEMBER-2
test('without the flag the node takes members, and from then on the flag is rejected', async () => {
  {
    // A zone makes the node write its peer address to the log.
    await using alone = await startNode({ ...EMBEDDED, id: 'n1', data, zone: 'a' });
    await using db = await connect(alone.url);
    await db.put('key', 'kept');
    await waitFor('a stored membership', async () => (await readIdentity()).membership ?? undefined);
  }
  {
    const [n1 = '', n2 = ''] = await freeAddresses(2);
    await using first = await startNode({ ...EMBEDDED, id: 'n1', data, peers: { n1 } });
    await using second = await startNode({
      ...EMBEDDED,
      id: 'n2',
      data: path.join(dir, 'n2'),
      peers: { n1, n2 },
    });
    expect(await quorate(['member', 'add', 'n2', '--endpoints', first.url])).toMatchObject({ code: 0 });
    await second.ready;
    expect(second.status()).toMatchObject({ keyCount: 1, members: [{ peer: n1 }, { peer: n2 }] });
  }
  expect(await failedStart()).toMatchObject(rejection('belongs to a cluster with n2'));
  // After a crash, only the log may know of n2.
  await changeIdentity({ membership: null });
  expect(await failedStart()).toMatchObject(rejection('belongs to a cluster with n2'));
});

test('a directory that waits to rejoin, or whose identity is corrupt or gone, makes no new cluster', async () => {
  await createEmptyDirectory();
  await changeIdentity({ replaces: { reason: 'corrupt', incarnation: null, clusterId: null, roster: [] } });
  expect(await failedStart()).toMatchObject(rejection('is waiting to rejoin its cluster'));

  await rm(data, { recursive: true });
  await countOnce();
  await writeFile(path.join(data, IDENTITY_FILE), 'corrupt');
  expect(await failedStart()).toMatchObject({
    code: 7,
    out: '',
    err: expect.stringContaining('with its --peers'),
  });
  await rm(path.join(data, IDENTITY_FILE));
  expect(await failedStart()).toMatchObject({ out: '', err: expect.not.stringMatching(NEW_CLUSTER) });
});

test('a backup that is restored for one node runs standalone, and one for two nodes does not', async () => {
  await countOnce();
  const backup = path.join(dir, 'backup');
  expect(await quorate(['snapshot', 'save', backup, '--data', data])).toMatchObject({ code: 0 });
  const restore = async (name: string, peers: string): Promise<void> => {
    const flags = ['--cluster', 'standalone', '--peers', peers, '--dir', path.join(dir, name)];
    expect(await quorate(['snapshot', 'restore', backup, ...flags])).toMatchObject({ code: 0 });
    data = path.join(dir, name, 'n1');
  };
  await restore('one', 'n1=another-host:7401');
  expect(await countOnce()).toMatchObject({ count: 2 });
  await restore('two', 'n1=127.0.0.1:1,n2=127.0.0.1:2');
  expect(await failedStart()).toMatchObject(rejection('belongs to a cluster with n2'));
});

test('the printed steps open the backup of a TLS cluster without its certificates, and the rules still apply', async () => {
  const peers = 'n1=127.0.0.1:7401';
  const backup = path.join(dir, 'backup');
  await quorate(['certs', '--dir', `${dir}/original`, '--peers', peers]);
  {
    await using node = start('--tls', `${dir}/original/n1`);
    const env = { QUORATE_ENDPOINTS: await addressOf(node), QUORATE_TLS: `${dir}/original/root` };
    await quorate(['access', 'apply', '-'], { env, input: 'user app use app/*' });
    await quorate(['put', 'secret', 'value'], { env });
    await quorate(['snapshot', 'save', backup], { env });
  }
  const restored = await quorate(['snapshot', 'restore', backup, '--dir', `${dir}/copy`, '--peers', peers]);
  data = `${dir}/copy/n1`;
  await using withoutTls = start('--cluster', 'restored');
  const stepsIn = (text: string): string[][] =>
    [/Run: quorate (certs [^\\\n]+)/u, /such as (--tls [\w/-]+)/u, /commands with (--tls [\w/-]+)/u].map(
      (step) =>
        (step.exec(text)?.[1] ?? expect.unreachable(`${step} is in ${text}`))
          .replace('restored-certs', `${dir}/new`)
          .split(' '),
    );
  const steps = stepsIn((await withoutTls.ended).err);
  expect(stepsIn(restored.err)).toEqual(steps);

  const [issue = [], nodeFlags = [], clientFlags = []] = steps;
  expect(await quorate(issue)).toMatchObject({ code: 0 });
  await using node = start('--cluster', 'restored', ...nodeFlags);
  const env = { QUORATE_ENDPOINTS: await addressOf(node) };
  expect(await quorate(['get', 'secret', ...clientFlags], { env })).toMatchObject({ code: 0, out: 'value' });
  expect((await quorate(['get', 'secret', '--tls', `${dir}/new/client`], { env })).err).toMatch(
    /PERMISSION_DENIED|UNAUTHENTICATED/u,
  );
});

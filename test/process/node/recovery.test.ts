/** @module-tag long */
import { cp, open, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { caughtUp, stateOf } from '../../support/agreement.ts';
import { type LocalNode, startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { differences, loadRecords, MIME_RECORDS } from '../../support/record-load.ts';
import { usedBytes } from '../../support/wal-files.ts';

const LOAD = { inFlight: 64, milestones: [] };

const CORRUPTIONS: readonly { readonly name: string; readonly inflict: (log: string) => Promise<void> }[] = [
  { name: 'a few bytes in the middle of the log are wrong', inflict: spoil },
  { name: 'the database cannot be opened', inflict: (log) => rm(path.join(log, 'CURRENT')) },
  { name: 'the log is gone', inflict: (log) => rm(log, { recursive: true }) },
  {
    name: 'a bit of its identity has flipped',
    inflict: (log) => flip(path.join(log, '..', 'quorate.identity')),
  },
  { name: 'its identity is gone', inflict: (log) => rm(path.join(log, '..', 'quorate.identity')) },
  { name: 'its whole directory is gone', inflict: (log) => rm(path.dirname(log), { recursive: true }) },
];

test.each(CORRUPTIONS)(
  'a node recovers by itself with every acknowledged record when $name',
  async ({ name, inflict }) => {
    await using cluster = await startCluster();
    const db = await cluster.connect();
    const load = await loadRecords(db, MIME_RECORDS, LOAD);
    const [corrupt] = await cluster.followers();
    if (corrupt === undefined) expect.unreachable('there are followers');
    await corrupt.kill9();
    await inflict(path.join(corrupt.dataDir, 'log'));

    await corrupt.start();
    const states = (await caughtUp(cluster)).map(stateOf);
    expect(new Set(states).size, states.join('\n')).toBe(1);
    const own = await cluster.connect({ only: [corrupt] });
    expect(await differences(own, load)).toEqual([]);
    // Without its identity, the node cannot tell to which cluster the old data belongs.
    expect((await readdir(corrupt.dataDir)).includes('lost')).toBe(name.includes('identity'));
    const { incidents } = await (await cluster.leader()).status();
    expect(incidents.some(({ kind }) => kind === 'wipe')).toBe(name.includes('whole directory'));

    // The recovered node counts for the quorum again: with another node down, every write needs it.
    const other = (await cluster.followers()).find((node) => node !== corrupt);
    await other?.kill9();
    await db.put('after', 'recovery');
  },
);

test('of two nodes, one that lost its log waits, and the other explains how to continue with its own data', async () => {
  await using cluster = await startCluster({ nodes: 2 });
  const db = await cluster.connect();
  await db.put('before', 'corruption');
  const [corrupt] = await cluster.followers();
  if (corrupt === undefined) expect.unreachable('two nodes have a follower');
  await corrupt.kill9();
  await rm(path.join(corrupt.dataDir, 'log'), { recursive: true });
  corrupt.launch();
  await waitFor('the way out', async () => {
    const status = await corrupt.status().catch(() => null);
    return status?.waitingFor.includes('quorate recover ') === true ? true : undefined;
  });
});

test('while another node is down, a node that lost data waits to be admitted, also after restarts, and serves nothing', async () => {
  await using cluster = await startCluster();
  const db = await cluster.connect();
  await db.put('before', 'corruption');
  await caughtUp(cluster);
  const [corrupt, away] = await cluster.followers();
  if (corrupt === undefined || away === undefined) expect.unreachable('three nodes have two followers');
  // A graceful stop records all writes in the watermark file. After a kill, that file can lack the last few
  // writes, which are half of this short log, and the node would not notice their loss.
  await Promise.all([corrupt.stop(), away.kill9()]);
  await spoil(path.join(corrupt.dataDir, 'log'));

  for (const life of ['first', 'second']) {
    corrupt.launch();
    await waitFor(`${corrupt.id} waits in its ${life} life`, () => waits(corrupt));
    const response = await fetch(`http://${corrupt.client}/v1/kv/before?level=local`);
    expect(response.ok).toBe(false);
    expect(await response.json()).toMatchObject({ code: 'REPAIRING' });
    if (life === 'first') await corrupt.kill9();
  }

  await away.start();
  await corrupt.ready();
  expect((await db.get('before'))?.text()).toBe('corruption');
  expect(new Set((await caughtUp(cluster)).map(stateOf)).size).toBe(1);
});

const COPIES: readonly {
  readonly name: string;
  readonly since: (node: LocalNode) => Promise<void>;
  readonly says: string;
}[] = [
  { name: 'of a directory', since: async () => {}, says: 'is an older copy' },
  {
    name: 'from before the node was replaced',
    since: async (node) => {
      await node.stop();
      await rm(node.dataDir, { recursive: true });
      await node.start();
    },
    says: 'this data directory is no longer a member of cluster',
  },
];

// Guarantees: SAFETY-2
test.each(COPIES)(
  'an older copy $name is detected, and no acknowledged write is lost',
  async ({ since, says }) => {
    await using cluster = await startCluster();
    const db = await cluster.connect();
    await db.put('before', 'copy');
    await caughtUp(cluster);
    const [older] = await cluster.followers();
    if (older === undefined) expect.unreachable('there are followers');
    await older.stop();
    await cp(older.dataDir, `${older.dataDir}.copy`, { recursive: true });
    await older.start();
    await since(older);
    const load = await loadRecords(db, MIME_RECORDS, LOAD);
    await caughtUp(cluster);
    await older.stop();
    await rm(older.dataDir, { recursive: true });
    await rename(`${older.dataDir}.copy`, older.dataDir);

    await older.start();
    await waitFor('the older copy is named', () =>
      older.log.some((line) => line.includes(says)) ? true : undefined,
    );
    await waitFor('it serves again', async () =>
      (await older.status()).phase === 'serving' ? true : undefined,
    );
    expect(new Set((await caughtUp(cluster)).map(stateOf)).size).toBe(1);
    const own = await cluster.connect({ only: [older] });
    expect(await differences(own, load)).toEqual([]);
  },
);

async function waits(corrupt: LocalNode): Promise<true | undefined> {
  const status = await corrupt.status().catch(() => null);
  return status?.phase === 'repairing' && status.waitingFor.includes('requesting to rejoin')
    ? true
    : undefined;
}

async function flip(name: string): Promise<void> {
  const bytes = await readFile(name);
  const at = bytes.length >> 1;
  bytes[at] = (bytes[at] ?? 0) ^ 1;
  await writeFile(name, bytes);
}

/** Corrupts LevelDB's newest log files. They contain the data until LevelDB is opened again. */
async function spoil(log: string): Promise<void> {
  const names = (await readdir(log)).filter((name) => name.endsWith('.log'));
  for (const name of names) {
    const file = await open(path.join(log, name), 'r+');
    const size = usedBytes(name, await file.readFile());
    await file.write(new Uint8Array(64).fill(0xa5), 0, 64, size >> 1);
    await file.close();
  }
}

/**
 * Old nodes return after `quorate recover` with writes that the recovered cluster lacks.
 * @module-tag long
 */
import { existsSync } from 'node:fs';
import { cp, mkdir, readFile, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { caughtUp } from '../../support/agreement.ts';
import { type LocalNode, startCluster } from '../../support/cluster.ts';
import { endpointsOf } from '../../support/harness/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { type CommandResult, quorate } from './cli-process.ts';

const PATIENT = { timeoutMs: 30_000 };

function run(node: LocalNode, ...args: readonly string[]): Promise<CommandResult> {
  return quorate([...args, '--endpoints', endpointsOf([node])]);
}

async function launchUntil(node: LocalNode, phase: string): Promise<void> {
  node.launch();
  await waitFor(`${node.id} is ${phase}`, async () =>
    (await node.status()).phase === phase ? true : undefined,
  );
}

// Guarantees: RECOVERY-9
test('old nodes that are added before they boot keep the lost writes, which can be exported after compaction', async () => {
  await using cluster = await startCluster({ args: ['--snapshot-log-bytes', '65536'] });
  const n1 = cluster.node('n1');
  const n2 = cluster.node('n2');
  const n3 = cluster.node('n3');
  const db = await cluster.connect();
  for (const key of ['both', 'changed', 'deleted', 'same']) await db.put(key, 'first');
  await caughtUp(cluster);
  await n3.kill9();
  for (const key of ['both', 'changed']) await db.put(key, 'lost', PATIENT);
  await db.delete('deleted');
  for (let key = 0; key < 50; key += 1) await db.put(`new/${key}`, 'lost', { ttlMs: 3_600_000 });
  const { lastIndex } = await n1.status();
  await waitFor('the log is compacted', async () => {
    await db.put('filler', 'x'.repeat(100_000));
    return (await n1.status()).logBaseIndex > lastIndex ? true : undefined;
  });
  await Promise.all([n1.kill9(), n2.kill9()]);
  await launchUntil(n3, 'serving');
  expect((await run(n3, 'recover')).out).toContain('Shut them down');
  expect(await run(n3, 'recover', '--accept-loss')).toMatchObject({
    code: 0,
    out: expect.not.stringContaining('Shut them down'),
  });
  await db.put('both', 'newer', PATIENT);
  for (const node of [n1, n2]) {
    await run(n3, 'member', 'add', node.id, '--timeout', '1s');
    await node.start();
  }
  await caughtUp(cluster);

  const lost = path.join(n1.dataDir, 'lost');
  const doctor = await run(n3, 'doctor');
  expect(existsSync(lost)).toBe(true);
  expect(doctor.code).not.toBe(0);
  expect(doctor.out).toContain(
    `quorate export lost-n1.jsonl --lost ${lost} --endpoints ${endpointsOf([n3])}   # run on`,
  );
  const file = path.join(cluster.backend.dir, 'lost.jsonl');
  const exported = await run(n3, 'export', file, '--lost', lost, '-o', 'json');
  expect(exported).toMatchObject({ code: 0, out: expect.stringContaining('"ungrouped":0') });
  const text = await readFile(file, 'utf8');
  expect(text).toMatch(/"key":"both","value":"lost",.*"current":\{"value":"newer"/u);
  expect(text).toContain('"key":"deleted","value":null');
  expect(text).toMatch(/"key":"new\/49","value":"lost",.*"remainingMs":[1-9]/u);
  expect(text).not.toContain('"same"');
  expect((await run(n3, 'export', file, '--lost', lost)).err).toContain('already exists');
  for (const wrong of [n1.dataDir, `${lost}t`]) {
    expect((await run(n3, 'export', '--lost', wrong)).err).toContain('DIR/lost');
  }

  for (const { dataDir } of [n1, n2]) await rm(path.join(dataDir, 'lost'), { recursive: true });
  expect((await run(n3, 'doctor', '-o', 'json')).out).not.toContain('lost-writes');
  await mkdir(lost);
  expect((await run(n3, 'export', '--lost', lost)).err).toContain('the directory is empty; remove it');
});

test('after a recovery from an older copy, doctor reports the writes of the other voter', async () => {
  await using cluster = await startCluster({ nodes: 2 });
  const n1 = cluster.node('n1');
  const n2 = cluster.node('n2');
  const db = await cluster.connect();
  await db.put('before', 'the copy');
  await n2.kill9();
  await cp(n2.dataDir, `${n2.dataDir}.copy`, { recursive: true });
  await n2.start();
  await db.put('after', 'the copy', PATIENT);
  await Promise.all([n1.kill9(), n2.kill9()]);
  await rm(n2.dataDir, { recursive: true });
  await rename(`${n2.dataDir}.copy`, n2.dataDir);
  await launchUntil(n2, 'serving');
  const recovered = await run(n2, 'recover', '--without', 'n1');
  expect.soft(recovered).toMatchObject({ code: 0, out: expect.stringContaining('older copy') });

  // n1 is no member, and doctor gets only the address of n2.
  await launchUntil(n1, 'retired');
  await waitFor('doctor reports it', async () =>
    (await run(n2, 'doctor', '-o', 'json')).out.includes('lost-writes') ? true : undefined,
  );
  expect((await run(n2, 'doctor')).out).toContain('quorate member add n1');
  expect((await run(n2, 'export', '--lost', path.join(n1.dataDir, 'lost'))).out).toContain('"key":"after"');
});

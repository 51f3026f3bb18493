/** @module-tag long */
import { readFile, truncate, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { caughtUp } from '../../support/agreement.ts';
import { startCluster } from '../../support/cluster.ts';
import { loadRecords, MIME_RECORDS } from '../../support/record-load.ts';
import { quorate } from './cli-process.ts';

/** The smallest allowed value, so that there are snapshots at the end. */
const OFTEN = ['--snapshot-log-bytes', '65536'];
const SOME_RECORDS = new Map([...MIME_RECORDS].slice(0, 1_000));

test('the data of a running node cannot be inspected, and that of a stopped one has its last state', async () => {
  await using cluster = await startCluster({ args: OFTEN });
  await loadRecords(await cluster.connect(), SOME_RECORDS, { inFlight: 64, milestones: [] });
  const [node] = cluster.nodes;
  if (node === undefined) expect.unreachable('there are nodes');
  const { dataDir } = node;
  const commands = ['log', 'state', 'identity', 'snapshot'];
  for (const what of commands) {
    expect(await quorate(['inspect', what, dataDir])).toMatchObject({
      code: 1,
      out: '',
      err: expect.stringContaining('error[DATA_LOCKED]'),
    });
  }
  const [said] = await caughtUp(cluster);
  await Promise.all(cluster.nodes.map((each) => each.stop()));

  const state = await quorate(['inspect', 'state', dataDir, '--uncommitted', '-o', 'json']);
  expect(JSON.parse(state.out)).toMatchObject({ revision: said?.revision, keys: said?.keyCount });
  const identity = await quorate(['inspect', 'identity', dataDir, '-o', 'json']);
  expect(JSON.parse(identity.out)).toMatchObject({ id: 'n1', clusterId: said?.clusterId });
  const log = await quorate(['inspect', 'log', dataDir, '-o', 'json']);
  expect(log.out.trimEnd().split('\n').at(-1)).toBe('{"verdict":"intact"}');

  // Corrupts a chunk of the newest snapshot, and the database of the log.
  const snapshots = await quorate(['inspect', 'snapshot', dataDir, '-o', 'json']);
  const [, newest = ''] = /"id":"([^"]+)"[^\n]*\n$/u.exec(snapshots.out) ?? [];
  const file = path.join(dataDir, 'snapshots', newest);
  const bytes = await readFile(file);
  bytes[100] = (bytes[100] ?? 0) ^ 1;
  await writeFile(file, bytes);
  const corrupt = await quorate(['inspect', 'snapshot', dataDir]);
  expect(corrupt).toMatchObject({
    code: 7,
    err: expect.stringContaining(`snapshots/${newest}: chunk 0 failed verification (at byte 0)`),
  });
  // Operators should not delete data because of a snapshot that the log may be able to replace.
  expect(corrupt.err).toContain(
    `hint: run quorate inspect log ${dataDir} to check whether a node can still start`,
  );
  await truncate(path.join(dataDir, 'log', 'CURRENT'), 3);
  expect(await quorate(['inspect', 'log', dataDir])).toMatchObject({
    code: 7,
    out: expect.stringContaining('command'),
    err: expect.stringContaining('log/CURRENT, at byte 0: it does not refer to a manifest file'),
  });
});

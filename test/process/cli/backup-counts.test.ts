/**
 * A backup counts only while it can be restored, and a restore counts its age.
 * @module-tag long
 */
import { mkdir, readdir, rm } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate, RunningCommand } from './cli-process.ts';
import { planRestored } from './restored-cluster.ts';

const SLOW = { timeout: 150_000 };

// Guarantees: RESTORE-6
test.each([
  ['an archive job', ['--log']],
  ['a backup job', []],
])(
  'a job refills an emptied directory, and doctor warns while it cannot write: %s',
  SLOW,
  async (_what, flags) => {
    await using cluster = await startCluster({ nodes: 1 });
    const dir = path.join(cluster.backend.dir, 'archive');
    await mkdir(dir);
    const endpoints = ['--endpoints', cluster.endpoints];
    const restorable = () =>
      waitFor(
        'a restorable directory',
        async () => (await quorate(['snapshot', 'verify', dir])).code === 0 || undefined,
      );
    const doctor = (warns: boolean) =>
      waitFor('the verdict of doctor', async () => {
        const ended = await quorate(['doctor', ...endpoints]);
        return ended.out.includes('backup-failing') === warns ? ended : undefined;
      });
    const args = ['snapshot', 'save', dir, '--every', '1h', ...flags, ...endpoints];
    await using job = new RunningCommand(args);
    await restorable();
    for (const name of await readdir(dir)) await rm(path.join(dir, name));
    await restorable();
    await job.waitForStderr(/"code":"CORRUPT"/u);

    await rm(dir, { recursive: true, maxRetries: 3 });
    expect((await doctor(true)).code).not.toBe(0);
    expect(await (await fetch(`http://${cluster.nodes[0]?.client}/metrics`)).text()).toContain(
      '\nquorate_backup_failing 1',
    );
    job.signal('SIGTERM');
    await job.ended;
    await mkdir(dir);
    await using _ = new RunningCommand(args);
    await doctor(false);
    await restorable();
  },
);

// Guarantees: RESTORE-4
test(
  'the age of a file, an archive or a data directory counts for expiring keys and delayed jobs',
  SLOW,
  async () => {
    const TTL_MS = 10_000;
    await using cluster = await startCluster({ nodes: 1 });
    const [file = '', dir = '', offline = ''] = ['file', 'archive', 'offline'].map((name) =>
      path.join(cluster.backend.dir, name),
    );
    await mkdir(dir);
    const endpoints = ['--endpoints', cluster.endpoints];
    await using job = new RunningCommand(['snapshot', 'save', dir, '--every', '1h', '--log', ...endpoints]);
    await job.waitForStderr(/the log archive is up to date/u);
    const db = await cluster.connect();
    const writtenAtMs = Date.now();
    await db.put('short', 'x', { ttlMs: TTL_MS });
    await db.queue('mails').push('hello', { delayMs: TTL_MS });
    const { revision } = await db.put('long', 'x', { ttlMs: 3_600_000 });
    job.signal('SIGTERM');
    await Promise.all([job.ended, quorate(['snapshot', 'save', file, ...endpoints])]);
    const node = await cluster.leader();
    await cluster.kill9(node);
    const dueAtMs = Date.now() + TTL_MS;
    await waitFor('the end of the time to live', () => Date.now() > dueAtMs || undefined);
    await quorate(['snapshot', 'save', offline, '--data', node.dataDir]);

    const sources = [
      [file],
      [dir],
      [dir, '--revision', String(revision)],
      [offline],
      [file, '--preserve-ttls'],
    ];
    for (const [place, [source = '', ...flags]] of sources.entries()) {
      const { restore, ...planned } = await planRestored(source, cluster, `restored-${place}`);
      await using fresh = planned.fresh;
      const { err } = await quorate([...restore, ...flags]);
      const restoredAtMs = Date.parse(/The restored time is (\S+Z)/u.exec(err)?.[1] ?? '');
      expect(restoredAtMs, err).toBeGreaterThanOrEqual(writtenAtMs);
      expect(restoredAtMs, err).toBeLessThan(dueAtMs);
      await fresh.startAll();
      const next = await fresh.connect();
      const preserveTtls = flags.includes('--preserve-ttls');
      expect((await next.get('short')) !== undefined, err).toBe(preserveTtls);
      if (preserveTtls) continue;
      expect(err).toContain('keys expired: 1, jobs due: 1');
      expect((await next.get('long'))?.remainingMs).toBeLessThan(3_600_000 - TTL_MS);
    }
  },
);

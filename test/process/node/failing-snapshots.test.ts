/**
 * @module-tag long
 * @module-tag mount
 */
import { execFileSync } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { Cluster } from '../../support/harness/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate } from '../cli/cli-process.ts';

test('a node that cannot write a snapshot serves on, and raises an alarm until it has written one', async () => {
  const cluster = await Cluster.start({ nodes: 1 });
  try {
    const node = cluster.node('n1');
    const run = (...args: readonly string[]) => quorate([...args, '--endpoints', node.client]);
    const metrics = async () => await (await fetch(`http://${node.client}/metrics`)).text();
    const dir = path.join(node.dataDir, 'snapshots');
    await mkdir(dir, { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'ro', 'tmpfs', dir]);
    try {
      const { err } = await run('snapshot', 'save', path.join(cluster.backend.dir, 'backup'));
      expect(node.alive).toBe(true);
      expect(err).toMatch(/failed to create a snapshot: .*EROFS/u);
      expect((await run('put', 'key', 'value')).code).toBe(0);
      expect((await run('doctor', '-o', 'json')).out).toContain('"snapshot-failing"');
      expect(await metrics()).toContain('\nquorate_snapshot_failing 1');
    } finally {
      execFileSync('umount', ['--lazy', dir]);
    }
    await waitFor(
      'the alarm ends',
      async () => (await metrics()).includes('\nquorate_snapshot_failing 0') || undefined,
      60_000,
    );
    expect((await run('doctor', '-o', 'json')).out).not.toContain('"snapshot-failing"');
  } finally {
    await cluster.dispose();
  }
});

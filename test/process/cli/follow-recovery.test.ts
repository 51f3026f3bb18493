/**
 * The standby site is recovered while the old site still serves, and programs can reach both.
 * @module-tag long
 */
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { caughtUp } from '../../support/agreement.ts';
import { endpointsOf } from '../../support/harness/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { startZones, type Zones } from '../../support/zones.ts';
import { quorate, RunningCommand } from './cli-process.ts';

const SLOW = { timeout: 120_000 };

async function startSites(): Promise<Zones> {
  const sites = await startZones('ab', { clientZone: 'b', roundTripMs: 0 });
  await sites.place('--voters', 'a=1');
  return sites;
}

/** Returns addresses that no cut affects. */
function direct(sites: Zones, ...zones: readonly string[]): string {
  return endpointsOf(zones.flatMap((zone) => sites.nodesIn(zone)).map(({ addresses }) => addresses));
}

async function recoverStandby(sites: Zones): Promise<void> {
  await caughtUp(sites.cluster);
  sites.isolate('a');
  await waitFor(
    'the recovery',
    async () => (await sites.quorate('recover', '--accept-loss')).code === 0 || undefined,
  );
}

// Guarantees: RECOVERY-8
test.each([
  ['an archive job', ['--log'], ['a', 'b']],
  ['a backup job that was given only the old site', [], ['a']],
])('a job and the commands follow a recovery, and never return: %s', SLOW, async (_what, flags, zones) => {
  await using sites = await startSites();
  const dir = path.join(sites.cluster.backend.dir, 'archive');
  await mkdir(dir);
  const args = [
    'snapshot',
    'save',
    dir,
    '--every',
    '1h',
    '--timeout',
    '2s',
    '--endpoints',
    direct(sites, ...zones),
  ];
  const verify = async (): Promise<string> => (await quorate(['snapshot', 'verify', dir])).out;
  await using job = new RunningCommand([...args, ...flags]);
  await waitFor('a snapshot', async () => (await verify()) || undefined);
  await recoverStandby(sites);
  await using db = await connect(direct(sites, 'b'));
  const recoveredCluster = db.status().clusterId ?? '';
  await waitFor(
    'a snapshot of the recovered cluster',
    async () => (await verify()).includes(recoveredCluster) || undefined,
  );

  const both = ['--endpoints', direct(sites, 'a', 'b')];
  expect((await quorate(['snapshot', 'save', `${dir}.one`, '-o', 'json', ...both])).out).toContain(
    recoveredCluster,
  );
  expect((await quorate(['report', '-o', 'json', ...both])).out).toContain('isLossless');

  job.signal('SIGTERM');
  await job.ended;
  await sites.kill('b');
  await using restarted = new RunningCommand([...args, '--log']);
  await restarted.waitForStderr(/superseded by recovered cluster/u);

  const restore = ['snapshot', 'restore', dir, '--peers', 'n1=127.0.0.1:7401', '--dir', `${dir}.new`];
  expect(await quorate(restore)).toMatchObject({
    code: 2,
    err: expect.stringContaining(`--history ${recoveredCluster}`),
  });
  expect(await quorate([...restore, '--history', recoveredCluster])).toMatchObject({ code: 0 });
});

// Guarantees: RECOVERY-8
test('a leader, an observer, a worker and a cache continue in the recovered cluster', SLOW, async () => {
  await using sites = await startSites();
  await using db = await connect(direct(sites, 'a', 'b'), { discover: false });
  const election = db.election('primary');
  const seen = { led: 0, observed: 0, job: 0 };
  // No renewal comes during the test, so only the switch can end the lease.
  const options = { ttlMs: 600_000 };
  const observe = async (): Promise<void> => {
    for await (const leader of election.observe()) seen.observed = leader?.createRevision ?? 0;
  };
  await using cache = await db.cache({ prefix: 'config/' });
  const loops = Promise.all([
    election.lead(
      'me',
      async (leadership, signal) => {
        while (!signal.aborted) {
          await db.put('state', 'x', { fence: leadership });
          seen.led = leadership.token;
          await sleep(200);
        }
      },
      options,
    ),
    observe(),
    db.queue('mails').work(({ id }) => {
      seen.job = Number(id);
    }, options),
  ]);
  const recoverAndCheck = async (): Promise<void> => {
    const old = await waitFor('a leader', () => seen.led || undefined);
    await recoverStandby(sites);
    await waitFor('a new leadership', () => (seen.led > old && seen.observed === seen.led) || undefined);
    await db.queue('mails').push('hello');
    await db.put('config/a', 'new');
    await waitFor('the job and the cache', () => (seen.job > 0 ? cache.get('config/a') : undefined));
    await db.close();
  };
  await Promise.all([loops, recoverAndCheck()]);
});

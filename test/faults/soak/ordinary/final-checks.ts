/**
 * The end of the long run: the programs stop, the nodes agree, and the archive gives a new cluster the same
 * data.
 */
import path from 'node:path';
import type { Db } from 'quorate-kv';

import { caughtUp, stateOf } from '../../../support/agreement.ts';
import { Cluster } from '../../../support/harness/cluster.ts';
import type { SupervisedProcess } from '../../../support/harness/supervised-process.ts';
import { waitFor } from '../../../support/harness/wait-for.ts';
import { type Deployment, keysOf, quorate, WAIT_TIMEOUT_MS } from './deployment.ts';
import type { Results } from './results.ts';

export async function finalChecks(deployment: Deployment, results: Results): Promise<void> {
  const { cluster, programs, archive } = deployment;
  await Promise.all(programs.map((each) => results.attempt(each.id, () => stop(each))));
  const db = await asRoot(cluster);
  const owed = (await db.get('jobs/owed'))?.text();
  if (owed !== '0') results.violation('jobs', `some were lost or took effect twice: ${owed} is owed`);
  const { revision } = await db.put('web/last', 'write');
  const records = await recordsOf(db);
  await results.attempt(archive.id, () => stop(archive));
  const states = new Set((await caughtUp(cluster)).map(stateOf));
  if (states.size > 1) results.violation('nodes', `differ: ${[...states].join('; ')}`);
  await db.close();
  await Promise.all(cluster.nodes.map((node) => results.attempt(node.id, () => stop(node))));

  const restored = await restore(deployment);
  const different = [...records, ...restored].filter((each) => records.has(each) !== restored.has(each));
  if (different.length > 0) {
    results.violation('restore', `${different.length} records differ, such as ${different[0]}`);
  } else {
    results.note(`restored from the archive: ${records.size} equal records at revision ${revision}`);
  }
}

async function stop(running: SupervisedProcess): Promise<void> {
  running.signal('SIGTERM');
  await waitFor('its end', () => !running.alive || undefined, WAIT_TIMEOUT_MS);
  const exit = await running.exit;
  if (exit.code !== 0) throw new Error(`exited with ${JSON.stringify(exit)}`);
}

/** Returns the records of the new cluster, in which an old password must work too. */
async function restore({
  cluster: old,
  archiveDirectory,
  password,
}: Deployment): Promise<ReadonlySet<string>> {
  const dir = path.join(old.backend.dir, 'restored');
  await using cluster = await Cluster.plan({
    tls: true,
    dataDirs: old.nodes.map(({ id }) => path.join(dir, id)),
  });
  const { name, peers } = cluster.backend;
  await quorate(['snapshot', 'verify', archiveDirectory]);
  await quorate(['snapshot', 'restore', archiveDirectory, '--peers', peers, '--cluster', name, '--dir', dir]);
  await cluster.startAll();
  const records = await recordsOf(await asRoot(cluster));
  const web = await cluster.connect({ user: 'web', password, timeoutMs: WAIT_TIMEOUT_MS });
  await web.put('web/first', 'write');
  return records;
}

async function asRoot(cluster: Cluster): Promise<Db> {
  return await cluster.connect({ tls: keysOf(cluster, 'root'), timeoutMs: WAIT_TIMEOUT_MS });
}

/** Leaves out the keys that expire meanwhile. */
async function recordsOf(db: Db): Promise<ReadonlySet<string>> {
  const records = new Set<string>();
  for await (const entry of db.scan({ prefix: '', includeInternal: true })) {
    const { key, createRevision, modRevision, version, lease, remainingMs } = entry;
    if (!lease && remainingMs === undefined) {
      records.add([key, entry.text(), createRevision, modRevision, version].join());
    }
  }
  return records;
}

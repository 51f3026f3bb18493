/**
 * Clients of etcd's API while leaders fail: no response is impossible, and a watch misses nothing.
 * @module-tag long
 */
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';

import type { ClientOperation } from '../simulator/linearizability/index.ts';
import { type Cluster, startCluster } from '../support/cluster.ts';
import { FollowedRange } from '../support/etcd/followed-range.ts';
import { RecordedClient } from '../support/etcd/recorded-client.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { report } from '../support/report.ts';
import { auditLogs, readStoredLog } from './scenarios/log-audit.ts';
import { verifyHistory } from './scenarios/verdict.ts';

const CLIENTS = 6;
const KEYS = ['etcd/a', 'etcd/b', 'etcd/c'];
const KILLS = 3;
/** Before and after each fault. */
const RESPONSES = 100;

test('every response to clients of etcd is possible while leaders fail, and a watch reports every change once', async () => {
  await using cluster = await startCluster();
  const clients = Array.from(
    { length: CLIENTS },
    (_, at) => new RecordedClient(`c${at}`, () => nodeFor(cluster, at)),
  );
  const history = (): readonly ClientOperation[] => clients.flatMap((client) => client.history);
  const responses = (): number => history().filter(({ outcome }) => outcome.type === 'ok').length;
  const moreResponses = async (): Promise<void> => {
    const enough = responses() + RESPONSES;
    await waitFor('more responses', () => (responses() >= enough ? true : undefined));
  };
  using followed = new FollowedRange('etcd/', () => nodeFor(cluster, 0));
  const end = new AbortController();
  const keepBusy = async (client: RecordedClient): Promise<void> => {
    while (!end.signal.aborted) {
      await step(client);
      await turn();
    }
  };
  const work = clients.map(keepBusy);

  for (let kill = 0; kill < KILLS; kill += 1) {
    await moreResponses();
    const leader = await cluster.leader();
    await leader.kill9();
    await moreResponses();
    await leader.start();
  }
  const leader = await cluster.leader();
  const readers = KEYS.map((key) => new RecordedClient(`reader of ${key}`, () => leader.client));
  clients.push(...readers);
  await Promise.all(readers.map(async (reader, at) => await reader.get(KEYS[at] ?? '')));
  leader.pause();
  // Add a client of another node. After the kills, all others may be connected to the paused leader and wait
  // for it.
  const late = new RecordedClient('late', () => nodeFor(cluster, 0));
  clients.push(late);
  work.push(keepBusy(late));
  await moreResponses();
  // The leader was replaced. It gets these requests before it learns of the writes since then.
  const reads = readers.map(async (reader, at) => await reader.get(KEYS[at] ?? ''));
  await turn();
  leader.resume();
  await Promise.all(reads);
  end.abort();
  await Promise.all(work);

  const changed = history().filter(isMutation).map(revisionOf);
  const last = Math.max(...changed);
  await waitFor('the watch has reported everything', () => (followed.revision >= last ? true : undefined));
  expect(changed.filter((revision) => !followed.reported.has(revision))).toEqual([]);
  expect(followed.violations).toEqual([]);
  followed[Symbol.dispose]();
  expect(await violationsInLogs(cluster, history())).toEqual([]);
  const unknown = history().filter(({ outcome }) => outcome.type === 'unknown').length;
  report(`${history().length} calls, ${unknown} without a response, ${followed.reopened} times a new watch`);
  for (const client of clients) client[Symbol.dispose]();
});

/** Spreads the clients over the nodes that run. */
function nodeFor(cluster: Cluster, client: number): string {
  const running = cluster.nodes.filter((node) => node.alive && !node.paused);
  return running[client % running.length]?.client ?? '';
}

let lastValue = 0;

async function step(client: RecordedClient): Promise<void> {
  const key = KEYS[Math.floor(Math.random() * KEYS.length)] ?? '';
  const kind = Math.random();
  lastValue += 1;
  const value = String(lastValue);
  if (kind < 0.4) {
    await client.get(key);
  } else if (kind < 0.7) {
    await client.put(key, value);
  } else if (kind < 0.9) {
    await client.replace(key, String(lastValue - 1 - Math.floor(Math.random() * 9)), value);
  } else {
    await client.delete(key);
  }
}

function revisionOf({ outcome }: ClientOperation): number {
  return outcome.type === 'ok' ? outcome.output.revision : 0;
}

/** Whether the operation has certainly changed a key. */
function isMutation({ outcome }: ClientOperation): boolean {
  if (outcome.type !== 'ok' || !('type' in outcome.output)) return false;
  const response = outcome.output;
  return (
    response.type === 'put' ||
    (response.type === 'delete' && response.deleted > 0) ||
    (response.type === 'txn' && response.succeeded)
  );
}

async function violationsInLogs(
  cluster: Cluster,
  history: readonly ClientOperation[],
): Promise<readonly string[]> {
  const statuses = await cluster.fullyRecovered();
  const committed = Math.max(...statuses.map(({ commitIndex }) => commitIndex));
  const logs = [];
  for (const node of cluster.nodes) {
    await node.kill9();
    logs.push(await readStoredLog(node.id, node.dataDir));
  }
  const { log, violations } = auditLogs(logs, committed, cluster.nodes.length);
  return [...violations, ...verifyHistory(history, log)];
}

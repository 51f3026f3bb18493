/** @module-tag long */
import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from 'vitest';

import type { FailoverRecord } from '../../../src/admin/event-log.ts';
import { startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate } from './cli-process.ts';

test('the report contains each lost leader, and no transfers', async () => {
  await using cluster = await startCluster();
  const { endpoints } = cluster;
  const transfer = await quorate(['transfer', '-o', 'json', '--endpoints', endpoints]);
  expect(transfer).toMatchObject({ code: 0 });
  const transferred: { leader: string; previous: string; term: number } = JSON.parse(transfer.out);
  expect(transferred.leader).not.toBe(transferred.previous);
  const killed = await cluster.leader();
  const { term } = await killed.status();
  await cluster.kill9(killed);
  const next = await cluster.leader();
  // A busy machine can lose further leaders, so the records are identified by their terms.
  const isOfKill = ({ fromTerm }: FailoverRecord): boolean => fromTerm === term;
  const report = await waitFor('the record', async () => {
    const { out } = await quorate(['report', '-o', 'json', '--endpoints', endpoints]);
    const found = JSON.parse(out === '' ? '{}' : out);
    return found.failovers?.some(isOfKill) === true ? found : undefined;
  });
  const failovers: readonly FailoverRecord[] = report.failovers;
  expect(failovers.filter(isOfKill)).toMatchObject([{ from: killed.id, to: next.id }]);
  expect(failovers.filter((each) => each.term === transferred.term)).toEqual([]);
  // The first election of a cluster is not a failover either.
  expect(failovers.filter(({ fromTerm }) => fromTerm === 0)).toEqual([]);
  for (const { noticedMs, electedMs, servedMs } of failovers) {
    expect(noticedMs).toBeLessThanOrEqual(electedMs ?? NaN);
    expect(electedMs).toBeLessThanOrEqual(servedMs ?? NaN);
  }
  const count = failovers.length;
  const mttrMs = Math.round(failovers.reduce((sum, { servedMs }) => sum + (servedMs ?? NaN), 0) / count);
  expect(report).toMatchObject({
    count: 0,
    reliability: { count, mttrMs, availability: expect.any(Number) },
  });
});

const OUTAGE_MS = 4_000;

test('an outage counts as a whole although a restarted node ends it, and as unknown if all were restarted', async () => {
  await using cluster = await startCluster();
  const report = async (...flags: string[]): Promise<string> =>
    (await quorate(['report', ...flags, '--endpoints', cluster.endpoints])).out;
  const leader = await cluster.leader();
  const [witness, other] = cluster.nodes.filter((node) => node !== leader);
  if (witness === undefined || other === undefined) expect.unreachable('there are three');
  await (await cluster.connect()).put('key', 'value');
  await Promise.all([leader.kill9(), other.kill9()]);
  await pause(OUTAGE_MS);
  // The only node that knows when the outage began misses the election.
  await cluster.pause(witness);
  await Promise.all([leader.start(), other.start()]);
  await cluster.resume(witness);
  const failovers = await waitFor('the record of the witness', async () => {
    const found: { failovers?: FailoverRecord[] } = JSON.parse((await report('-o', 'json')) || '{}');
    return found.failovers?.some(({ servedMs }) => (servedMs ?? 0) >= OUTAGE_MS) === true
      ? found.failovers
      : undefined;
  });
  expect(failovers.filter(({ servedMs }) => servedMs === null)).toEqual([]);
  expect(await report('-o', 'table')).toMatch(/availability \d\d?(?:\.\d)? %/u);

  await Promise.all(cluster.nodes.map((node) => node.kill9()));
  await cluster.startAll();
  const text = await waitFor('the record of the restart', async () => {
    const out = await report('-o', 'table');
    return out.includes('restarted') ? out : undefined;
  });
  expect(text).toContain('availability unknown');
});

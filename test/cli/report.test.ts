/** @module-tag long */
import { expect, test } from 'vitest';

import { waitFor } from '../../scripts/support/wait-for.mjs';
import type { FailoverRecord } from '../../src/cli/drill/failovers.ts';
import { startCluster } from '../support/cluster.ts';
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
    expect(noticedMs).toBeLessThanOrEqual(electedMs);
    expect(electedMs).toBeLessThanOrEqual(servedMs);
  }
  const count = failovers.length;
  const mttrMs = Math.round(failovers.reduce((sum, { servedMs }) => sum + servedMs, 0) / count);
  expect(report).toMatchObject({
    count: 0,
    reliability: { count, mttrMs, availability: expect.any(Number) },
  });
});

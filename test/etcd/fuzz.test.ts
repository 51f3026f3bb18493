/**
 * A short run of the differential fuzzer. `scripts/campaigns/etcd-fuzz.ts` sets the variables for a long
 * one.
 * @module-tag etcd
 */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

import { METHODS_BY_GRPC_PATH } from '../../src/etcd/methods/method-table.ts';
import { etcdToCompareAccess } from '../support/programs/newest-etcd.ts';
import { REJECTIONS } from './fuzz/differences.ts';
import { Fuzzer } from './fuzz/fuzzer.ts';
import { Comparison } from './support/comparison.ts';

const CALLS = Number(process.env['FUZZ_CALLS'] ?? 700);
const SEED = Number(process.env['FUZZ_SEED'] ?? 46);

test('requests of every method with extreme values get the responses of etcd', {
  tags: ['long', 'newest-etcd'],
  timeout: 90_000 + 50 * CALLS,
}, async () => {
  await using both = await Comparison.start(await etcdToCompareAccess());
  const fuzzer = new Fuzzer(both, SEED);
  const began = performance.now();
  try {
    await fuzzer.run(CALLS);
  } finally {
    const seconds = (performance.now() - began) / 1_000;
    const { callCount: calls, listed, differences } = fuzzer;
    const lines = [
      `seed ${SEED}: ${calls} calls in ${Math.round(seconds)} s, ${Math.round(calls / seconds)} a second, ${differences.length} differences`,
      ...Array.from(listed, ([row, count]) => `  ${count} rejected as listed: ${row}`),
      ...differences
        .slice(0, 5)
        .map((each) => `${each.question}\n  etcd:    ${each.etcd}\n  Quorate: ${each.quorate}`),
    ];
    if ('FUZZ_CALLS' in process.env) process.stdout.write(`${lines.join('\n')}\n`);
  }
  expect(fuzzer.differences.slice(0, 5)).toEqual([]);
  // range-stream.test.ts and streams.test.ts cover these methods.
  expect([...METHODS_BY_GRPC_PATH.keys()].filter((path) => !fuzzer.calls.has(path))).toEqual([
    '/etcdserverpb.KV/RangeStream',
    '/grpc.health.v1.Health/Watch',
  ]);
});

test('each rejection that the fuzzer accepts has a row in docs/reference/etcd-compatibility.md', () => {
  const page = readFileSync(new URL('../../docs/reference/etcd-compatibility.md', import.meta.url), 'utf8');
  expect(REJECTIONS.map(({ row }) => row).filter((row) => !page.includes(`\n| ${row} |`))).toEqual([]);
});

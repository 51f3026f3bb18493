import { afterAll, expect, test } from 'vitest';

import type { Mutant } from './mutants/mutant.ts';
import { MUTANTS, mutantNamed } from './mutants/mutants.ts';
import { lineOf, MutationRunner, type Result, summaryOf } from './mutation/mutation-runner.ts';

/** `npm test` runs these. Nearly every seed finds them. */
const QUICK = ['kv-conflict-takes-revision', 'raft-ack-before-fsync'].map(mutantNamed);

const runner = new MutationRunner();
const results: Result[] = [];
const lines: string[] = [];
let testedCount = 0;

afterAll(async () => {
  await runner.close();
  process.stdout.write(`${[...lines.toSorted(), summaryOf(results, testedCount)].join('\n')}\n`);
});

async function testMutant(mutant: Mutant): Promise<void> {
  testedCount += 1;
  const result = await runner.testMutant(mutant);
  const line = lineOf(mutant.name, result);
  results.push(result);
  lines.push(line);
  expect(result.type, line).not.toBe('missed');
}

test.concurrent.for(QUICK)('mutant $name is found', testMutant);

test.concurrent.for(MUTANTS.filter((mutant) => !QUICK.includes(mutant)))(
  'mutant $name is found, unless it is listed without a detector',
  { tags: ['long'] },
  testMutant,
);

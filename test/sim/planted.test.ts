import { afterAll, expect, inject, test } from 'vitest';
import { Hunter, lineOf, type Result, summaryOf } from '../support/planted/hunter.mjs';
import type { Bug } from './planted/bug.mjs';
import { bugNamed, BUGS } from './planted/bugs.mjs';

/** `npm test` hunts these. Nearly every seed finds them. */
const QUICK = ['kv-conflict-takes-revision', 'raft-ack-before-fsync'].map(bugNamed);

const hunter = new Hunter(inject('soundEntry'));
const results: Result[] = [];
const lines: string[] = [];
let hunts = 0;

afterAll(async () => {
  await hunter.close();
  process.stdout.write(`${[...lines.toSorted(), summaryOf(results, hunts)].join('\n')}\n`);
});

async function hunt(bug: Bug): Promise<void> {
  hunts += 1;
  const result = await hunter.hunt(bug);
  const line = lineOf(bug.name, result);
  results.push(result);
  lines.push(line);
  expect(result.type, line).not.toBe('missed');
}

test.concurrent.for(QUICK)('planted bug $name is found', hunt);

test.concurrent.for(BUGS.filter((bug) => !QUICK.includes(bug)))(
  'planted bug $name is found, unless it is listed without a finder',
  { tags: ['long'] },
  hunt,
);

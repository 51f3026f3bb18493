import { expect, test } from 'vitest';

import { WorkMeter } from '../../../src/kv/cost/meter.ts';
import { EventRing } from '../../../src/kv/history/event-ring.ts';
import { KeyEventIndex } from '../../../src/kv/history/key-event-index.ts';
import { ALL_IN_MEMORY } from '../../../src/kv/rows/memory-options.ts';
import { ValueBlocks } from '../../../src/kv/rows/value-blocks.ts';

const HASH = { a: 1, b: 2, c: 3, d: 4 };

test('a history event links to the next event of the same key, and the link is removed when that event is undone', () => {
  const events = new EventRing(new WorkMeter(), new ValueBlocks(new WorkMeter(), ALL_IN_MEMORY));
  const first = events.appendCreation('a', 1, 0, HASH);
  const other = events.appendCreation('b', 2, 0, HASH);
  const second = events.appendCreation('a', 3, first, HASH);
  const chains = new KeyEventIndex(events, first, events.next);
  expect([...chains.buildInSteps()]).toEqual([]);
  events.listener = chains;
  const third = events.appendCreation('a', 4, second, HASH);
  events.appendCreation('a', 5, third, HASH);
  expect([first, other, second].map((event) => chains.next(event))).toEqual([second, null, third]);
  events.removeLast();
  expect(chains.next(second)).toBe(third);
  events.removeLast();
  expect(chains.next(second)).toBe(null);
});

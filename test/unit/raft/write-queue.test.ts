import { describe, expect, test } from 'vitest';

import { WriteQueue } from '../../../src/raft/log/write-queue.ts';

const HARD_STATE = { term: 1, votedFor: null };

describe('an acknowledgement of the disk', () => {
  test('covers its own write and every earlier one', () => {
    const writes = new WriteQueue(HARD_STATE, 0);
    for (const lastIndex of [1, 2, 3]) writes.recordIssuedWrite(HARD_STATE, lastIndex, 0);
    writes.acknowledge(2);
    expect(writes.durable.index).toBe(2);
    expect(writes.inFlight).toBe(1);
    writes.acknowledge(3);
    expect(writes.durable.index).toBe(3);
    expect(writes.inFlight).toBe(0);
  });

  test('does not cover later writes', () => {
    const writes = new WriteQueue(HARD_STATE, 0);
    writes.recordIssuedWrite(HARD_STATE, 4, 0);
    writes.recordIssuedWrite({ term: 2, votedFor: null }, 9, 0);
    writes.acknowledge(1);
    expect(writes.durable).toEqual({ ...HARD_STATE, index: 4 });
  });

  test('does not cover entries that replaced those of its write', () => {
    const writes = new WriteQueue(HARD_STATE, 4);
    writes.recordIssuedWrite(HARD_STATE, 6, 0);
    writes.truncateFrom(5);
    writes.recordIssuedWrite(HARD_STATE, 5, 0);
    writes.acknowledge(1);
    expect(writes.durable.index).toBe(4);
  });
});

test('a truncation lowers the durable index, and never raises it', () => {
  const hardState = { term: 1, votedFor: null };
  const writes = new WriteQueue(hardState, 2);
  const seq = writes.recordIssuedWrite(hardState, 3, 0);
  writes.truncateFrom(6);
  expect(writes.durable.index).toBe(2);
  writes.acknowledge(seq);
  expect(writes.durable.index).toBe(3);
  writes.truncateFrom(3);
  expect(writes.durable.index).toBe(2);
});

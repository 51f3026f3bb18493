import { expect, test } from 'vitest';

import type { Operation } from '../../../../../src/kv/contract/operation-and-query-types.ts';
import { MemoryBlocks } from '../../../../simulator/disk/index.ts';
import { bytes, put } from '../../../kv/store.ts';
import { LoopFixture, write } from '../loop-fixture.ts';

/** An entry pauses after it has read and returned two of these. */
const VALUE = 'v'.repeat(1 << 20);
const KEYS = 12;

test.each<{ what: string; telling: (key: string) => Operation }>([
  { what: 'replace', telling: (key) => put(key, '', { returnPrevious: true }) },
  { what: 'conflict with', telling: (key) => put(key, '', { conditions: [{ type: 'absent' }] }) },
  {
    what: 'read',
    telling: (key) => ({
      type: 'txn',
      when: [],
      do: [
        { type: 'get', keys: [bytes(key)] },
        { type: 'increment', key: bytes('n'), by: 1n },
      ],
      otherwise: [],
    }),
  },
])(
  'if the writes of one entry $what values stored on disk, their responses are spread over several turns',
  ({ telling }) => {
    const spill = { budgetBytes: 0, cold: new MemoryBlocks() };
    const memory = { keySeed: 0, blockBytes: 4_096, spill };
    // With the default budget, the leader would spread these writes over several entries.
    const fixture = new LoopFixture(['n1', 'n2', 'n3'], {
      memory,
      maxProposedBytes: 2 * KEYS * VALUE.length,
      maxUncommittedBytes: 64 << 20,
    });
    fixture.becomeLeader(600);
    for (let key = 0; key < KEYS; key += 1) {
      fixture.receiveFromClient(write(1 + key, put(`key ${key}`, VALUE)), 610);
      fixture.settle(610);
      fixture.acknowledge(fixture.lastSent, 610);
    }
    fixture.toClient.length = 0;
    for (let key = 0; key < KEYS; key += 1) {
      fixture.receiveFromClient(write(101 + key, telling(`key ${key}`)), 620);
    }
    fixture.settle(620);
    fixture.acknowledge(fixture.lastSent, 621);
    for (let turn = 1; turn <= 2 * KEYS; turn += 1) {
      expect(fixture.responses().length).toBeLessThanOrEqual(2 * turn);
      fixture.loop.turn(622);
    }
    expect(fixture.responses()).toHaveLength(KEYS);
  },
);

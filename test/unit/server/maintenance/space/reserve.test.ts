import { expect, test } from 'vitest';

import { maxSnapshotBytes } from '../../../../../src/server/maintenance/space/disk-thresholds.ts';

const MIB = 1_024 * 1_024;
const RESERVE = 256 * MIB;

test.each([
  ['must leave half of the disk reserve free', 0, 200, 72],
  ['that frees nothing gets no room if less than half of the reserve is free', 0, 115, 0],
  ['that frees more than it uses must leave an eighth of the reserve free', 900, 115, 83],
  ['that frees little may use only as much as it frees when space is short', 10, 115, 10],
  ['that frees more than it uses may take half of the free space of a nearly full disk', 900, 20, 10],
])('a snapshot %s', (_, freesMib, leftMib, roomMib) => {
  expect(maxSnapshotBytes(freesMib * MIB, leftMib * MIB, RESERVE)).toBe(roomMib * MIB);
});

test('the room for a snapshot is unlimited if the free space is unknown', () => {
  expect(maxSnapshotBytes(0, null, RESERVE)).toBe(Number.POSITIVE_INFINITY);
});

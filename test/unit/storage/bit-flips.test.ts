import { describe, expect, it } from 'vitest';

import {
  decodeIdentity,
  encodeIdentity,
  type IdentityRecord,
} from '../../../src/storage/directory/identity.ts';
import { firstIndexOf, LAST_KEY, stateKey } from '../../../src/storage/log/keys.ts';
import { decodeWatermarkFile, SLOT_BYTES, WATERMARK_FILE } from '../../../src/storage/log/watermark-slots.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { append, command, commands, readWholeLog, writeToLog } from './log-calls.ts';
import type { MemoryDisk } from './memory-disk.ts';
import { freshDisk, openOn } from './memory-log.ts';

/** A small log with every kind of entry, several blocks, a rewritten one, and a watermark at its end. */
async function smallLog(): Promise<MemoryDisk> {
  const disk = freshDisk();
  const log = await openOn(disk);
  await writeToLog(log, append([{ kind: 'noop', index: 1, term: 1, termId: 0 }, command(2, 1, 'a')]));
  await writeToLog(log, append(commands(3, 5, 1), { commitHint: 2 }));
  await writeToLog(log, append([command(5, 2, 'b')], { truncateFrom: 5 }));
  await log.close();
  return disk;
}

/** Reads everything on which a node bases its behavior. */
async function readAll(disk: MemoryDisk): Promise<unknown> {
  const log = await openOn(disk);
  return { ...log.recovered, entries: await readWholeLog(log, log.recovered.last.index) };
}

async function outcome(disk: MemoryDisk, sound: unknown): Promise<string> {
  try {
    expect(await readAll(disk)).toEqual(sound);
    return 'same';
  } catch (error) {
    if (QuorateError.is(error)) return error.code;
    throw error;
  }
}

function flip(bytes: Uint8Array, bit: number): void {
  bytes[bit >> 3] = (bytes[bit >> 3] ?? 0) ^ (1 << (bit & 7));
}

/** Clears a slot, as if it had never been written. */
function blank(file: Uint8Array, slot: number): Uint8Array {
  return Uint8Array.from(file).fill(0, slot * SLOT_BYTES, (slot + 1) * SLOT_BYTES);
}

describe('a flipped bit', () => {
  it('in the key or value of a log record makes the log fail to open or read (keys of obsolete records excepted)', async () => {
    const disk = await smallLog();
    const sound = await readAll(disk.clone());
    const seen = new Map<string, number>();
    const [newest] = await disk.engine.keys(stateKey(5), LAST_KEY, 1);
    for (const { key, value } of disk.records.values()) {
      const isOver = firstIndexOf(key) < 0 && Buffer.compare(key, newest ?? LAST_KEY) < 0;
      for (let bit = isOver ? key.length * 8 : 0; bit < (key.length + value.length) * 8; bit++) {
        const corrupt = disk.clone();
        const bytes = Buffer.concat([key, value]);
        flip(bytes, bit);
        corrupt.delete(key);
        corrupt.put(bytes.subarray(0, key.length), bytes.subarray(key.length));
        const code = await outcome(corrupt, sound);
        seen.set(code, (seen.get(code) ?? 0) + 1);
      }
    }
    expect([...seen.keys()].toSorted()).toEqual(['CORRUPT', 'REPAIRING']);
  });

  it('in one of the two slots of the watermark file leaves the other slot and the whole log usable', async () => {
    const disk = await smallLog();
    const sound = await readAll(disk.clone());
    const file = disk.files.get(WATERMARK_FILE) ?? new Uint8Array(0);
    const alone = [1, 0].map((blanked) => decodeWatermarkFile(blank(file, blanked)).newest);
    for (let bit = 0; bit < 2 * SLOT_BYTES * 8; bit++) {
      flip(file, bit);
      const other = bit < SLOT_BYTES * 8 ? alone[1] : alone[0];
      const { newest, unreadable, unsupported } = decodeWatermarkFile(file);
      const left = newest?.sequence === other?.sequence && unreadable === 1 && unsupported === null;
      if (!left) expect.fail(`bit ${bit} went unnoticed`);
      if (bit % 4_001 === 0) expect(await outcome(disk.clone(), sound)).toBe('same');
      flip(file, bit);
    }
  });

  it('in both slots of the watermark file makes opening the log fail with REPAIRING', async () => {
    const disk = await smallLog();
    for (const slot of [0, 1]) {
      flip(disk.files.get(WATERMARK_FILE) ?? new Uint8Array(0), slot * SLOT_BYTES * 8 + 300);
    }
    expect(await outcome(disk, null)).toBe('REPAIRING');
  });

  it('in the identity file makes decoding the file fail', () => {
    const voters = ['n1', 'n2'].map((id) => ({ id, incarnation: 'ab'.repeat(16) }));
    const genesis = { clusterId: 'cd'.repeat(16), clusterName: 'orders', voters };
    const identity: IdentityRecord = {
      nodeId: 'n1',
      incarnation: 'ab'.repeat(16),
      genesis,
      memberSince: 12,
      replaces: { reason: 'a block is gone', incarnation: null, clusterId: 'cd'.repeat(16), roster: [] },
      distrusted: null,
      forked: null,
      retired: null,
      lastClients: [],
      membership: null,
    };
    const record = encodeIdentity(identity);
    expect(decodeIdentity(record, 'here')).toEqual(identity);
    for (let bit = 0; bit < record.length * 8; bit++) {
      const corrupt = Uint8Array.from(record);
      flip(corrupt, bit);
      expect(() => decodeIdentity(corrupt, 'here')).toThrow('failed verification');
    }
  });
});

import { describe, expect, it } from 'vitest';

import type { LogStore } from '../../../src/storage/index.ts';
import { decodeWatermarkFile, WATERMARK_FILE } from '../../../src/storage/log/watermark-slots.ts';
import { rejection } from './fixtures.ts';
import { append, commands } from './log-calls.ts';
import { type MemoryDisk, turn } from './memory-disk.ts';
import { freshDisk, openOn } from './memory-log.ts';

interface Fixture {
  readonly disk: MemoryDisk;
  readonly log: LogStore;
  /** The acknowledgements in their order, as `written 3`. */
  readonly heard: string[];
  readonly timers: { readonly delayMs: number; readonly fn: () => void }[];
  readonly start: (from: number, to: number, term?: number, truncateFrom?: number) => void;
  readonly inFlight: () => readonly string[];
}

async function fixture(): Promise<Fixture> {
  const disk = freshDisk();
  disk.instant = false;
  const timers: Fixture['timers'] = [];
  const heard: string[] = [];
  let knownTerm = 0;
  const log = await openOn(disk, { schedule: (delayMs, fn) => timers.push({ delayMs, fn }) });
  return {
    disk,
    log,
    heard,
    timers,
    start: (from, to, term = 1, truncateFrom) => {
      const isKnown = term === knownTerm;
      knownTerm = term;
      const write = append(commands(from, to, term), {
        truncateFrom: truncateFrom ?? null,
        ...(isKnown ? { hardState: null } : {}),
      });
      log.write(write, (error) => heard.push(error === null ? `written ${to}` : `failed ${error.message}`));
    },
    inFlight: () => disk.pending.map((operation) => operation.kind),
  };
}

function claimed(disk: MemoryDisk): number {
  return decodeWatermarkFile(disk.files.get(WATERMARK_FILE) ?? new Uint8Array()).newest?.end.index ?? -1;
}

describe('the watermark (a file that records how much of the log is durable)', () => {
  it('is written once for every two large batches, and only after they are durable', async () => {
    const { disk, heard, start, inFlight } = await fixture();
    start(1, 10);
    disk.complete('batch');
    start(11, 20);
    expect(inFlight()).toEqual(['batch']);
    disk.complete('batch');
    expect(inFlight()).toEqual(['file']);
    expect(heard).toEqual(['written 10', 'written 20']);
    disk.complete('file');
    expect(claimed(disk)).toBe(20);
  });

  it('does not delay acknowledgements', async () => {
    const { disk, heard, start } = await fixture();
    start(1, 10);
    disk.complete('batch');
    start(11, 20);
    disk.complete('batch');
    expect(heard).toEqual(['written 10', 'written 20']);
    expect(claimed(disk)).toBe(0);
  });

  it('is written once for every eight small batches, but a new term or a truncation counts as a large batch', async () => {
    const { disk, start, inFlight, timers } = await fixture();
    start(1, 3);
    disk.complete('batch');
    timers.splice(0)[0]?.fn();
    disk.complete('file');
    for (let index = 4; index < 11; index += 1) {
      start(index, index);
      disk.complete('batch');
    }
    expect(inFlight()).toEqual([]);
    start(11, 11);
    disk.complete('batch');
    expect(inFlight()).toEqual(['file']);
    disk.complete('file');
    expect(claimed(disk)).toBe(11);

    start(12, 12);
    disk.complete('batch');
    start(13, 13, 2);
    disk.complete('batch');
    expect(inFlight()).toEqual(['file']);
    disk.complete('file');

    start(13, 13, 2, 13);
    await turn();
    disk.complete('file');
    disk.complete('batch');
    start(14, 14, 2);
    disk.complete('batch');
    expect(inFlight()).toEqual(['file']);
  });

  it('treats a batch as large by its bytes, because one entry can contain the puts of hundreds of clients', async () => {
    const { disk, log, heard } = await fixture();
    const write = (index: number, bytes: number): void => {
      const entry = { kind: 'command', index, term: 1, data: new Uint8Array(bytes) } as const;
      log.write(append([entry], index === 1 ? {} : { hardState: null }), () =>
        heard.push(`written ${index}`),
      );
      disk.complete('batch');
    };
    write(1, 10);
    write(2, 300);
    expect(disk.pending.map(({ kind }) => kind)).toEqual(['file']);
    disk.complete('file');
    write(3, 64 * 1_024);
    write(4, 64 * 1_024);
    expect(disk.pending.map(({ kind }) => kind)).toEqual(['file']);
    disk.complete('file');
    write(5, 300);
    write(6, 300);
    expect(disk.pending).toEqual([]);
  });

  it('makes a new batch wait for a second watermark write if the first one does not cover enough batches', async () => {
    const { disk, start, timers, inFlight } = await fixture();
    for (const index of [1, 2]) {
      start(index, index);
      disk.complete('batch');
      timers.splice(0)[0]?.fn();
      if (index === 1) disk.complete('file');
    }
    start(3, 3);
    disk.complete('batch');
    start(4, 4, 2);
    disk.complete('batch');
    start(5, 5, 2);
    expect(inFlight()).toEqual(['file']);
    disk.complete('file');
    expect(inFlight()).toEqual(['file']);
    disk.complete('file');
    expect(inFlight()).toEqual(['batch']);
    expect(claimed(disk)).toBe(4);
  });

  it('makes a new batch wait only while two earlier batches are not yet recorded', async () => {
    const { disk, heard, start, inFlight } = await fixture();
    for (const first of [1, 11]) {
      start(first, first + 9);
      disk.complete('batch');
    }
    start(21, 30);
    expect(inFlight()).toEqual(['file']);
    disk.complete('file');
    expect(inFlight()).toEqual(['batch']);
    disk.complete('batch');
    expect(heard.at(-1)).toBe('written 30');
  });

  it('records the last batch after 10 ms without writes', async () => {
    const { disk, start, timers } = await fixture();
    start(1, 10);
    disk.complete('batch');
    expect(timers.map((timer) => timer.delayMs)).toEqual([10]);
    timers[0]?.fn();
    disk.complete('file');
    expect(claimed(disk)).toBe(10);
  });

  it('is not written by the idle timer while batches keep arriving', async () => {
    const { disk, start, timers, inFlight } = await fixture();
    start(1, 2);
    disk.complete('batch');
    timers.splice(0)[0]?.fn();
    disk.complete('file');
    for (const index of [3, 4]) {
      start(index, index);
      disk.complete('batch');
    }
    expect(timers).toHaveLength(1);
    timers.splice(0)[0]?.fn();
    expect(inFlight()).toEqual([]);
    timers.splice(0)[0]?.fn();
    disk.complete('file');
    expect(claimed(disk)).toBe(4);
  });

  it('records the last batch even if the log becomes idle while the previous watermark is being written', async () => {
    const { disk, start, timers } = await fixture();
    start(1, 10);
    disk.complete('batch');
    for (const timer of timers.splice(0)) timer.fn();
    start(11, 20);
    disk.complete('batch');
    disk.complete('file');
    expect(claimed(disk)).toBe(10);
    for (const timer of timers.splice(0)) timer.fn();
    disk.complete('file');
    expect(claimed(disk)).toBe(20);
  });

  it('is lowered durably before entries that it covers are truncated', async () => {
    const { disk, start, timers, inFlight, heard } = await fixture();
    start(1, 10);
    disk.complete('batch');
    start(11, 20);
    disk.complete('file');
    disk.complete('batch');
    timers[0]?.fn();
    disk.complete('file');
    expect(claimed(disk)).toBe(20);

    start(15, 16, 2, 15);
    await turn();
    expect(inFlight()).toEqual(['file']);
    disk.complete('file');
    expect(claimed(disk)).toBe(10);
    expect(inFlight()).toEqual(['batch']);
    for (const timer of timers.splice(0)) timer.fn();
    expect(inFlight()).toEqual(['batch']);
    disk.complete('batch');
    expect(heard.at(-1)).toBe('written 16');
  });

  it('makes the pending write and all later writes of the log fail once it could not be written', async () => {
    const { disk, start, heard, log, timers } = await fixture();
    start(1, 10);
    disk.complete('batch');
    timers[0]?.fn();
    start(11, 20);
    disk.complete('file', new Error('EIO'));
    disk.complete('batch');
    start(21, 30);
    await turn();
    expect(disk.pending).toEqual([]);
    expect(heard.slice(1)).toEqual([
      'failed the log could not be written: EIO',
      'failed the log could not be written: EIO',
    ]);
    expect(await rejection(log.close())).toBe('opened');
  });
});

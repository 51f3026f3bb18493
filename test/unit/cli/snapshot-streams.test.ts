import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { Readable, Writable } from 'node:stream';
import { expect, test } from 'vitest';

import { writeSnapshotFile } from '../../../src/cli/commands/snapshot/snapshot-file.ts';
import { SnapshotOutput } from '../../../src/cli/commands/snapshot/standard-streams.ts';
import { runCli } from '../../../src/cli/program.ts';
import { survivorDirectory } from '../restore/inspection/survivor.ts';
import { temporaryDirectory } from '../storage/fixtures.ts';
import { fakeIo } from './fake-io.ts';

const PEERS = ['--peers', 'n1=127.0.0.1:7401'];

async function savedToStandardOutput(): Promise<Buffer> {
  const io = fakeIo();
  expect(
    await runCli(['snapshot', 'save', '-', '--data', await survivorDirectory()], io),
    io.captured.err(),
  ).toBe(0);
  expect(io.captured.err()).toContain('saved revision');
  return io.captured.outBytes();
}

test('a snapshot on standard output can be verified and restored from standard input', async () => {
  const input = await savedToStandardOutput();
  expect(await runCli(['snapshot', 'verify', '-'], fakeIo({ input }))).toBe(0);
  const output = await temporaryDirectory();
  const io = fakeIo({ input });
  expect(await runCli(['snapshot', 'restore', '-', '--dir', output, ...PEERS], io)).toBe(0);
  expect(io.captured.err()).toMatch(
    /data of revision \d{1,4} \(keys: \d+\) under a higher revision\. Later writes are not included/u,
  );
  expect(await readdir(output)).toEqual(['n1']);
});

test('input that is empty, truncated or too long is rejected, and nothing is restored', async () => {
  const whole = await savedToStandardOutput();
  const dir = await temporaryDirectory();
  const restore = ['snapshot', 'restore', '-', '--dir', path.join(dir, 'new'), ...PEERS];
  const parts = [0, 10, 100, -32, -1].map((end) => whole.subarray(0, end));
  for (const input of [...parts, Buffer.concat([whole, whole])]) {
    expect(await runCli(['snapshot', 'verify', '-'], fakeIo({ input }))).toBe(7);
    expect(await runCli(restore, fakeIo({ input }))).toBe(7);
  }
  expect(await readdir(dir)).toEqual([]);
});

// Guarantees: RESTORE-7
test('a download that breaks after its last byte leaves no valid snapshot on standard output', async () => {
  const whole = await savedToStandardOutput();
  async function* download(): AsyncGenerator<Uint8Array> {
    yield* [whole.subarray(0, 100), whole.subarray(100)];
    throw new Error('connection reset');
  }
  const io = fakeIo();
  const writing = new SnapshotOutput(io, new AbortController().signal).write(download());
  await expect(writing).rejects.toThrow('connection reset');
  expect(await runCli(['snapshot', 'verify', '-'], fakeIo({ input: io.captured.outBytes() }))).toBe(7);
});

test('a slow save logs its progress if there is no terminal', async () => {
  const whole = await savedToStandardOutput();
  const io = fakeIo();
  async function* download(): AsyncGenerator<Uint8Array> {
    await expect.poll(io.captured.err, { timeout: 10_000 }).toContain('creating the snapshot');
    yield whole;
    await expect.poll(io.captured.err, { timeout: 10_000 }).toContain('saving: 1 of 1 MiB');
  }
  await new SnapshotOutput(io, new AbortController().signal).write(download());
  expect(io.captured.outBytes()).toEqual(whole);
});

test('a download to a file is rejected if a bit is flipped, or if it is truncated or too long', async () => {
  const whole = await savedToStandardOutput();
  const file = path.join(await temporaryDirectory(), 'saved');
  const flipped = [30, whole.length >> 1, whole.length - 1].map((at) =>
    whole.with(at, whole.readUInt8(at) ^ 1),
  );
  for (const bytes of [...flipped, whole.subarray(0, -1), Buffer.concat([whole, whole])]) {
    await expect(writeSnapshotFile({ path: file }, Readable.from([bytes]))).rejects.toMatchObject({
      code: 'CORRUPT',
    });
  }
});

test('a save fails if the reader of its output has exited', async () => {
  const stdout = new Writable({ write: (_chunk, _encoding, done) => done(new Error('write EPIPE')) });
  const io = { ...fakeIo(), stdout: stdout.on('error', () => {}) };
  expect(await runCli(['snapshot', 'save', '-', '--data', await survivorDirectory()], io)).toBe(7);
  expect(io.captured.err()).toContain('error[IO_FAILED]: failed to write to standard output: write EPIPE');
});

test('a snapshot is neither written to a terminal nor read from one, nor saved there by schedule', async () => {
  const io = fakeIo({ columns: 80 });
  Object.assign(io.stdin, { isTTY: true });
  expect(await runCli(['snapshot', 'save', '-'], io)).toBe(2);
  expect(await runCli(['snapshot', 'verify', '-'], io)).toBe(2);
  expect(io.captured.out()).toBe('');
  expect(await runCli(['snapshot', 'save', '-', '--every', '1h'], fakeIo())).toBe(2);
});

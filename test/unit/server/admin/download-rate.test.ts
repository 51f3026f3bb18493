import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { expect, test, vi } from 'vitest';

import { enforceMinRate } from '../../../../src/server/admin/backups.ts';
import { HttpTarget } from '../../../../src/server/protocols/http/request-target.ts';
import { serveBackup } from '../../../../src/server/protocols/http/serve-backup.ts';
import { httpParts, nodeAdmin } from '../../../support/node-admin.ts';

const PIECE = Buffer.alloc(64 * 1024);

test('a reader that is slower than the minimum rate is disconnected', async () => {
  const pieces = Readable.from(Array.from({ length: 100 }, () => PIECE));
  const unread = new PassThrough();
  const sending = pipeline(pieces, enforceMinRate({ bytes: 100 * PIECE.length, everyMs: 20 }), unread);
  await expect(sending).rejects.toMatchObject({ code: 'TIMEOUT' });
  expect(unread.destroyed).toBe(true);
});

test('a reader above the minimum rate gets all data, and the rate check then ends', async () => {
  const pieces = Readable.from(Array.from({ length: 100 }, () => PIECE));
  const read = new PassThrough();
  const paced = enforceMinRate({ bytes: 1, everyMs: 60_000 });
  const [all] = await Promise.all([buffer(read), pipeline(pieces, paced, read)]);
  expect([all.length, paced.destroyed]).toEqual([100 * PIECE.length, true]);
});

test('a rejected request leaves no timer behind', async () => {
  vi.useFakeTimers();
  try {
    const response = new ServerResponse(new IncomingMessage(new Socket()));
    const url = new HttpTarget('/v1/snapshot?timeoutMs=soon');
    const serving = serveBackup({ ...httpParts(nodeAdmin()), response, url });
    await expect(serving).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(vi.getTimerCount()).toBe(0);
  } finally {
    vi.useRealTimers();
  }
});

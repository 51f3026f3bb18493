/**
 * `GET /v1/snapshot`: sends a point-in-time snapshot that contains every write that was acknowledged before
 * the request. The node first writes the snapshot to its disk, in steps between other work, and then sends it
 * as fast as the client reads.
 */
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';

import { parseQuery } from '../../../admin/params.ts';
import { ROUTES } from '../../../admin/routes.ts';
import { WANTS_PROGRESS } from '../../../wire/http/headers.ts';
import { enforceMinRate, saveBackup } from '../../admin/backups.ts';
import type { HttpExchange } from './exchange.ts';

/**
 * While the node writes the snapshot, it sends an interim response (102 Processing, RFC 2518) at this
 * interval, to show a client that has asked for it that the request is still in progress.
 */
export const KEEP_ALIVE_MS = 1_000;

export async function serveBackup({ response, url, admin, caller }: HttpExchange): Promise<void> {
  const { local, timeoutMs, everyMs = null, confirms } = parseQuery(ROUTES.snapshot.params, url.searchParams);
  const backup = { timeoutMs: local ? 'local' : timeoutMs, everyMs, confirms } as const;
  const wantsProgress = response.req.headers['keep-alive'] === WANTS_PROGRESS;
  const keepAlive = wantsProgress ? setInterval(() => response.writeProcessing(), KEEP_ALIVE_MS) : undefined;
  const save = saveBackup({ admin, caller }, backup, async ({ id, bytes, pieces }) => {
    clearInterval(keepAlive);
    response.writeHead(200, {
      'content-type': 'application/octet-stream',
      'content-length': bytes,
      'content-disposition': `attachment; filename="${id}.snapshot"`,
      'cache-control': 'no-store',
      'x-content-type-options': 'nosniff',
    });
    await pipeline(Readable.from(pieces), enforceMinRate(), response);
  });
  await save.finally(() => clearInterval(keepAlive));
}

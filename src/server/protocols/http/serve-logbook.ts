/** `/v1/logbook`: the records of backups, drills and failovers, and the measurements that complete a drill's record. */
import type { ServerResponse } from 'node:http';
import { MAX_LOGBOOK_DETAILS_BYTES } from '../../../ops/logbook.ts';
import { detailsOf, writeToLogbook } from '../../runtime/events/logbook.ts';
import { readBody } from './bodies.ts';
import type { HttpNode } from '../../admin/http-node.ts';
import { checkParamNames, integerParam, invalidArgumentError, timeoutOf } from './params.ts';
import type { HttpTarget } from './request-target.ts';
import { sendJson } from './responses.ts';

/** Answers with a list for each kind of record, the oldest first. */
export async function sendLogbook(response: ServerResponse, url: HttpTarget, node: HttpNode): Promise<void> {
  checkParamNames('memberList', url);
  node.require({ right: 'observe' }, 'logbook');
  const logbook = await node.readLogbook(timeoutOf(url));
  // The node may have been behind when it first checked the right.
  node.require({ right: 'observe' }, 'logbook');
  const lists = Object.entries(logbook).map(([kind, records]) => [
    kind,
    records
      .toSorted((a, b) => a.atMs - b.atMs)
      .map((record) => ({ ...detailsOf(record), at: new Date(record.atMs).toISOString() })),
  ]);
  sendJson(response, 200, Object.fromEntries(lists));
}

export async function serveDrillMeasurements(
  response: ServerResponse,
  url: HttpTarget,
  node: HttpNode,
): Promise<void> {
  checkParamNames('logbook', url);
  const measured = parseJson(await readBody(response.req, node, MAX_LOGBOOK_DETAILS_BYTES));
  const startMs = integerParam(url, 'drill', 0);
  const timeoutMs = timeoutOf(url);
  const record = (await node.readLogbook(timeoutMs)).drill.find(({ atMs }) => atMs === startMs);
  if (record === undefined) throw invalidArgumentError('?drill must be the atMs of a recorded drill');
  const details = { ...detailsOf(record), measured };
  await writeToLogbook(node.client(response), { kind: 'drill', atMs: record.atMs, details }, timeoutMs);
  sendJson(response, 200, details);
}

function parseJson(body: Buffer): unknown {
  try {
    return JSON.parse(body.toString());
  } catch {
    throw invalidArgumentError('the body must be JSON');
  }
}

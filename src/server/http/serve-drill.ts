/** `/v1/drill`: makes the leader fail for a while. */
import type { ServerResponse } from 'node:http';
import { sendJson } from './answers.ts';
import { checkNames, flag, invalid, whole } from './params.ts';
import type { HttpTarget } from './target.ts';
import type { DrillOrder, Drills } from '../drills/drills.ts';
import { FAULT_MS, FAULTS } from '../contract/faults.ts';

export async function serveDrill(response: ServerResponse, url: HttpTarget, drills: Drills): Promise<void> {
  checkNames('drill', url);
  const order = orderOf(url);
  if (flag(url, 'dryRun')) return sendJson(response, 200, await drills.check(order));
  const begun = await drills.begin(order);
  // Inject the fault only after the response was sent, so that the client can measure the outage from that moment. If
  // the client disconnects before the response is sent, no fault is injected.
  response.once('finish', () => drills.strike(order));
  sendJson(response, 200, begun);
}

function orderOf(url: HttpTarget): DrillOrder {
  const named = url.searchParams.get('fault');
  const fault = FAULTS.find((each) => each === named);
  if (fault === undefined) throw invalid(`POST needs ?fault=${FAULTS.join(' or ?fault=')}`);
  const forMs = whole(url, 'forMs', FAULT_MS.min) ?? FAULT_MS.usual;
  if (forMs <= FAULT_MS.max) return { fault, forMs };
  throw invalid(`forMs=${forMs}: must be from ${FAULT_MS.min} to ${FAULT_MS.max}`);
}

/** `POST /v1/placement`: sets, checks or clears the placement. */
import type { ServerResponse } from 'node:http';
import { checkPlacement, parsePlacement } from '../../cluster/placement/check-placement.ts';
import type { HttpNode } from '../../admin/http-node.ts';
import { booleanParam, checkParamNames, invalidArgumentError, timeoutOf } from './params.ts';
import type { HttpTarget } from './request-target.ts';
import { sendJson } from './responses.ts';

/** The audit trail gets at most this many characters of a request, which may be invalid. */
const MAX_TARGET_LENGTH = 1_000;

/** Responds when the placement is committed; the voters follow. A dry run responds with the voters that it would give. */
export async function servePlacement(
  response: ServerResponse,
  url: HttpTarget,
  node: HttpNode,
): Promise<void> {
  const { searchParams } = url;
  if (booleanParam(url, 'clear')) {
    checkParamNames('clearPlacement', url);
    const hasChanged = await node.changeMembers({ type: 'place', placement: null }, timeoutOf(url));
    return sendJson(response, 200, { hasChanged, placement: null });
  }
  checkParamNames('placement', url);
  const voters = searchParams.get('voters');
  if (voters === null) throw invalidArgumentError('POST needs ?voters=ZONE=N,… or ?clear');
  const placement = parsePlacement({
    voters,
    leader: searchParams.get('leader'),
    replaceAfter: searchParams.get('replaceAfterMs'),
  });
  if (!booleanParam(url, 'dryRun')) {
    const hasChanged = await node.changeMembers({ type: 'place', placement }, timeoutOf(url));
    return sendJson(response, 200, { hasChanged, placement });
  }
  await node.catchUp(timeoutOf(url));
  const { members, leader } = node.status();
  const placed = members.map(({ id, zone, role, linked }) => ({
    id,
    zone,
    isVoter: role === 'voter',
    isConnected: linked,
  }));
  sendJson(response, 200, {
    hasChanged: false,
    placement,
    voters: checkPlacement(placement, placed, leader),
  });
}

/** Returns what the audit trail records of the request; null for a dry run. */
export function placementAuditTarget(url: HttpTarget): string | null {
  if (booleanParam(url, 'dryRun')) return null;
  const parts = [...url.searchParams].map(([name, value]) => `${name} ${value}`.trim());
  return parts.join(' ').slice(0, MAX_TARGET_LENGTH);
}

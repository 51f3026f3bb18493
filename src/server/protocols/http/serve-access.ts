/** `GET /v1/access`: sends the access rules in pieces, because they may have thousands of users. */

import { parseQuery } from '../../../admin/params.ts';
import { ROUTES } from '../../../admin/routes.ts';
import type { AccessState } from '../../../kv/access/access-state.ts';
import { paginateRules } from '../../../kv/access/difference.ts';
import { readAccess } from '../../admin/access.ts';
import type { HttpExchange } from './exchange.ts';
import { sendBody } from './responses.ts';

export async function sendAccess({ response, url, admin, caller, bodies }: HttpExchange): Promise<void> {
  const { timeoutMs } = parseQuery(ROUTES.access.params, url.searchParams);
  const state = await readAccess(admin, caller, timeoutMs);
  // The node may have been behind when it first checked the permission.
  admin.require(caller, { permission: 'all' }, 'access');
  const body = { bytes: state.bytes, pieces: piecesOfAccess(state) };
  sendBody(response, 'application/json', body, { bodies, principal: caller.principal });
}

function* piecesOfAccess({ revision, rules }: AccessState): Iterable<Uint8Array> {
  let before = `{"revision":${revision},"changes":[`;
  for (const page of paginateRules(rules)) {
    yield Buffer.from(before + JSON.stringify(page).slice(1, -1));
    before = ',';
  }
  yield Buffer.from(']}\n');
}

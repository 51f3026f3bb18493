import type { RequestOrigin } from '../../../../src/server/loop/requests/request-table.ts';

/** Returns the origin of a request on this connection. Each connection has a different principal. */
export function originOf(connection: number): RequestOrigin {
  return { connection, principal: `user:${connection}` };
}

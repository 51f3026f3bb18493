import type { RequestOrigin } from '../../../../src/server/loop/requests/request-table.ts';

/** Each connection has a different principal. */
export function from(connection: number): RequestOrigin {
  return { connection, principal: `user:${connection}` };
}

import type { RequestSender } from '../../../src/server/requests/request-table.ts';

/** Each connection has a different principal. */
export function from(connection: number): RequestSender {
  return { connection, principal: `token:${connection}` };
}

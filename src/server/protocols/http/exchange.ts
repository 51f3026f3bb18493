import type { ServerResponse } from 'node:http';

import type { AdminCaller, NodeAdmin } from '../../admin/node-admin.ts';
import type { HttpBodies } from './bodies.ts';
import type { HttpTarget } from './request-target.ts';

/** One HTTP request (`response.req`), and what its handler needs of the node. */
export interface HttpExchange {
  readonly response: ServerResponse;
  readonly url: HttpTarget;
  readonly caller: AdminCaller;
  readonly admin: NodeAdmin;
  readonly bodies: HttpBodies;
}

/** What the handler of a route gets, whichever way the request has arrived. */
import type { ParamsOf, RawRouteName, ResponseOf, RouteName } from '../../admin/routes.ts';
import type { KvClient } from '../../api/local-client.ts';
import type { AdminCaller, NodeAdmin } from './node-admin.ts';

export interface AdminRequest {
  readonly admin: NodeAdmin;
  readonly caller: AdminCaller;
  /**
   * Reads and writes as the caller. The node's event loop checks the permissions, and writes the audit
   * records.
   */
  readonly client: KvClient;
  /** Rejects with REQUEST_TOO_LARGE if the body has more than `maxBytes`. */
  readonly body: (maxBytes: number) => Promise<Buffer>;
  /** Calls the listener when the caller's connection closes, if this node can see that. */
  readonly onHangUp: (listener: () => void) => void;
  /** Calls the listener once the response has been sent. */
  readonly onSent: (listener: () => void) => void;
}

export type HandledRouteName = Exclude<RouteName, RawRouteName>;

/** The caller has the permission of the route, and the parameters are valid. */
export type RouteHandler<Name extends HandledRouteName> = (
  params: ParamsOf<Name>,
  request: AdminRequest,
) => ResponseOf<Name> | Promise<ResponseOf<Name>>;

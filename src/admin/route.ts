/** What a row of the table of routes says. */
import type * as v from 'valibot';

import type { ParamSchemas, ParamsOutput } from './params.ts';

export type MediaType = 'application/json' | 'application/octet-stream' | 'text/plain';

export interface Route<Schemas extends ParamSchemas = ParamSchemas> {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** A last part in capitals stands for any text. */
  readonly path: `/${string}`;
  /** With `any`, every login may use the route; with `none`, it needs no login. */
  readonly permission: 'none' | 'any' | 'read' | 'write' | 'observe' | 'snapshot' | 'all';
  /**
   * Where the handler runs:
   *
   *   node     on the node that was asked, which the request concerns. The caller must name that node
   *   any      on the node that was asked, with the same result on each
   *   leader   on the leader. A follower passes the request on, which therefore has no body
   */
  readonly to: 'node' | 'any' | 'leader';
  readonly about: string;
  /** With a switch named `dryRun`, a request counts as one that changes nothing. */
  readonly params: Schemas;
  readonly body?: MediaType;
  /** The schema of a response in JSON, or the type of another. */
  readonly response: v.GenericSchema | MediaType;
  /** The handler writes the HTTP response itself, and is in server/protocols/http instead of server/admin. */
  readonly isRaw?: true;
  /** The console of another member may send it, although it needs the header of administrative requests. */
  readonly isForConsole?: true;
  /** Whether a request changes nothing, although it is neither a GET nor a dry run. @default false */
  isReadOnly?(params: Partial<ParamsOutput<Schemas>>): boolean;
  /** Whether a change may be sent again while its outcome is unknown. @default false */
  isRepeatable?(params: Partial<ParamsOutput<Schemas>>): boolean;
  /** Tells an operator how to find out an unknown outcome. */
  readonly unknownHint?: string;
  /**
   * The name of the request in the audit log and in the check of permissions.
   * @default the last part of the path
   */
  operation?(query: URLSearchParams): string;
  /** The target in the audit record of a change; null for no record. @default the parameters */
  auditTarget?(params: ParamsOutput<Schemas>): string | null;
}

/** Checks a row, and keeps the types that handlers and callers need. */
export function route<
  Schemas extends ParamSchemas,
  Response extends Route['response'],
  To extends Route['to'],
  IsRaw extends true = never,
>(
  row: Route<Schemas> & { readonly response: Response; readonly to: To; readonly isRaw?: IsRaw } & (
      | { readonly to: 'node' | 'any' }
      | { readonly body?: never; readonly isRaw?: never }
    ),
): NoInfer<
  Omit<Route<Schemas>, 'response' | 'isRaw'> & {
    readonly response: Response;
    readonly to: To;
    readonly isRaw?: IsRaw;
  }
> {
  return row;
}

export const ROUTE_GROUPS = ['Health', 'Keys', 'Observe', 'Administer'] as const;
export type RouteGroup = (typeof ROUTE_GROUPS)[number];

/** The routes of the group `Administer` need `ADMIN_REQUEST_HEADER`. */
export function routeGroupOf({ method, permission }: Route): RouteGroup {
  if (permission === 'read' || permission === 'write') return 'Keys';
  if (method !== 'GET' || permission === 'snapshot' || permission === 'all') return 'Administer';
  return permission === 'none' ? 'Health' : 'Observe';
}

/**
 * Whether a node fetches the response from the peer that the parameter `node` names. That needs the
 * permission `observe`.
 */
export function isRelayable(row: Route): boolean {
  return routeGroupOf(row) === 'Observe' && 'node' in row.params;
}

export function isMutation(row: Route, params: object): boolean {
  if (row.method === 'GET' || row.isReadOnly?.(params) === true) return false;
  return !('dryRun' in params && params.dryRun === true);
}

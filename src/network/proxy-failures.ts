/** Explains the HTTP responses that contain no error of a node. Most of them come from a reverse proxy. */
import { type ErrorCode, QuorateError } from '../wire/errors.ts';

const REASON = 'proxy';
const HINT = 'if a proxy is in front of the nodes, check its error log, and compare it with cluster/nginx';
const MAX_QUOTED_CHARACTERS = 200;

/** The likely cause of each status, and its error code if that is not UNAVAILABLE. */
const CAUSES: readonly (readonly [status: RegExp, cause: string, code?: ErrorCode])[] = [
  [/^200/u, 'the WebSocket upgrade was ignored; a proxy must forward the Upgrade and Connection headers'],
  [/^3/u, 'a proxy redirected the request, and redirects are not followed'],
  [/^40[137]/u, 'a proxy denied access before the request reached a node', 'UNAUTHENTICATED'],
  [/^404/u, 'the path prefix is wrong, or the node is too old for this request'],
  [/^413/u, 'the request exceeds the body size limit of a proxy', 'REQUEST_TOO_LARGE'],
  [/^50[23]/u, 'a proxy got no response from a node'],
  [/^504/u, 'a proxy timed out waiting for a node'],
];

/**
 * Returns the error for a response that a node's API would not send. `location` is the target of a redirect.
 *
 * Most statuses give UNAVAILABLE, which clients retry, because a proxy also sends them while it is being
 * reconfigured.
 */
export function errorFromProxyResponse(status: number, body: string, location?: string): QuorateError {
  const [, cause, code = 'UNAVAILABLE'] = CAUSES.find(([statuses]) => statuses.test(String(status))) ?? [];
  // The query of a redirect to a login page is long, and may contain secrets.
  const quoted = status === 200 ? '' : (location?.replace(/\?.*/u, '') ?? summarize(body));
  const response = `HTTP ${status} ${quoted.slice(0, MAX_QUOTED_CHARACTERS)}`.trim();
  return new QuorateError(code, cause === undefined ? response : `${cause} (${response})`, {
    // The proxy may have passed the request on, and lost only the response.
    outcome: status >= 500 ? 'unknown' : 'not-applied',
    details: { reason: REASON, hint: HINT },
  });
}

/** Returns the title of an HTML page without a leading status, or else the first line of text. */
function summarize(body: string): string {
  const text = /<title>(?:\d{3} )?([^<]*)/iu.exec(body)?.[1] ?? body.replaceAll(/<[^<>]*>/gu, '');
  return /^[ -~]*/u.exec(text.trim())?.[0] ?? '';
}

/** Whether the error comes from `errorFromProxyResponse`, or has taken over the details of such an error. */
export function isProxyError(error: unknown): error is QuorateError & { details: { reason: typeof REASON } } {
  return QuorateError.is(error) && error.details.reason === REASON;
}

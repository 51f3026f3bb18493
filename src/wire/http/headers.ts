/** The HTTP request headers to which a node gives a meaning of its own. */

/**
 * An HTTP header that is required on administrative requests, which affect a node or the whole cluster. Its
 * value is ignored. It prevents cross-site request forgery, because a web page cannot add a header without a
 * CORS preflight.
 */
export const ADMIN_REQUEST_HEADER = 'quorate-request';

/**
 * The value of the `Keep-Alive` header with which a client asks for interim responses (102 Processing). nginx
 * takes such a response for the final one. Proxies do not forward this header, so a node sends them only to a
 * direct client.
 */
export const WANTS_PROGRESS = 'progress';

/** The names that a client or a peer uses in the HTTP request that opens a WebSocket. */

/**
 * The names of the WebSocket subprotocols (RFC 6455 §1.9). Change a name only for a protocol change that
 * version negotiation cannot handle.
 */
export const CLIENT_SUBPROTOCOL = 'quorate.client.v1';
export const PEER_SUBPROTOCOL = 'quorate.peer.v9';

/**
 * A client can send its access token as an extra WebSocket subprotocol name that starts with this prefix.
 * This is needed because the subprotocol list is the only WebSocket header that a web page can set. The node
 * reads the token, but always selects CLIENT_SUBPROTOCOL.
 */
export const TOKEN_SUBPROTOCOL = 'quorate.token.';

/** In the place of a token, this prefix is followed by `USER:PASSWORD` in base64url. */
export const PASSWORD_TOKEN_PREFIX = 'basic.';

/**
 * What a client without TLS asks for, without credentials, before it sends a password. A node without TLS
 * returns 401, and one with TLS 426.
 */
export const TLS_PROBE_TARGET = '/?probe';

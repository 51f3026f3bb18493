/**
 * The protocol and format versions on which two processes must agree.
 *
 * A decoder rejects any message, field, error code or error detail that it does not know, so every addition
 * needs a new version. A node sends a client only what their negotiated protocol version defines. It sends a
 * peer only what the cluster's feature level (the version that all members have agreed on) defines. A new
 * operation needs only a feature level, because a client gets its response only if it has sent it.
 */
export interface VersionRange {
  readonly min: number;
  /** The highest supported version, inclusive. */
  readonly max: number;
}

export const CLIENT_PROTOCOL: VersionRange = { min: 1, max: 1 };

/**
 * The feature levels that this release supports. A feature level is a version of the peer protocol and data
 * formats (docs/internals/storage.md#feature-levels). It is named after the release that introduced it: 3 is
 * 0.3, and 1000 is 1.0.
 */
export const FEATURE_LEVELS: VersionRange = { min: 3, max: 4 };

/** The feature level of a cluster whose log has not raised it. */
export const INITIAL_FEATURE_LEVEL = 3;

/** From this level on, entries name their rules and carry real time, and nodes exchange their time of day. */
export const LEVEL_0_4 = 4;

/** Returns the Quorate release that introduced a feature level; for example, `0.3` for level 3. */
export function releaseForFeatureLevel(level: number): string {
  return `${Math.floor(level / 1000)}.${level % 1000}`;
}

/**
 * Returns null if the feature level (format version) `level` is in the supported range, `min` to `max`.
 * Otherwise returns a phrase for an error message that names the required release, such as "Quorate 0.3 or
 * later".
 */
export function describeRequiredRelease(level: number, { min, max }: VersionRange): string | null {
  if (level > max) return `Quorate ${releaseForFeatureLevel(level)} or later`;
  return level < min ? `a version of Quorate that still supports ${releaseForFeatureLevel(level)}` : null;
}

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

/**
 * What a client without TLS asks for, without credentials, before it sends a password. A node without TLS
 * returns 401, and one with TLS 426.
 */
export const TLS_PROBE_TARGET = '/?probe';
/** In the place of a token, this prefix is followed by `USER:PASSWORD` in base64url. */
export const PASSWORD_TOKEN_PREFIX = 'basic.';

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

/** Returns the highest version that both sides support, or null if there is none. */
export function negotiateVersion(own: VersionRange, other: VersionRange): number | null {
  const highest = Math.min(own.max, other.max);
  return highest >= Math.max(own.min, other.min) ? highest : null;
}

/**
 * The name that the console gives in its `hello`. Nodes record all writes of such a client in the audit log.
 */
export const CONSOLE_CLIENT_NAME = 'quorate-console';

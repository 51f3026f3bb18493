/**
 * All versions on which two processes must agree.
 *
 * A decoder accepts exactly the messages, fields, error codes and details that it knows. So every addition needs a new
 * version. Clients get only what the protocol version of their connection contains. Members get only what the feature
 * level of their cluster contains.
 */
export interface VersionRange {
  readonly min: number;
  /** The highest supported version, inclusive. */
  readonly max: number;
}

export const CLIENT_PROTOCOL: VersionRange = { min: 1, max: 1 };

/**
 * The feature levels that this version supports (docs/storage.md#feature-levels). A level is named after the version
 * that introduced it: 2 is 0.2, and 1000 is 1.0.
 */
export const LEVELS: VersionRange = { min: 2, max: 2 };

/** The feature level with which a new cluster starts. */
export const FIRST_LEVEL = 2;

/** Returns the first version that supports the level, such as `0.2`. */
export function versionOf(level: number): string {
  return `${Math.floor(level / 1000)}.${level % 1000}`;
}

/** Describes the Quorate version that a feature level needs; null if the range `min` to `max` includes the level. */
export function versionFor(level: number, { min, max }: VersionRange): string | null {
  if (level > max) return `Quorate ${versionOf(level)} or later`;
  return level < min ? `a version of Quorate that still supports ${versionOf(level)}` : null;
}

/** WebSocket subprotocols (RFC 6455 §1.9). A change that the version negotiation cannot cover needs a new name. */
export const CLIENT_SUBPROTOCOL = 'quorate.client.v1';
export const PEER_SUBPROTOCOL = 'quorate.peer.v1';

/**
 * Prefix of a pseudo-subprotocol that carries an access token. A client offers it in addition to CLIENT_SUBPROTOCOL,
 * and the node never selects it. The subprotocol list is the only WebSocket header that a web page can set.
 */
export const TOKEN_SUBPROTOCOL = 'quorate.token.';

/**
 * An HTTP header that requests must have if they affect a node or the whole cluster; its value is ignored. This
 * prevents cross-site request forgery: a web page cannot add a header without a CORS preflight.
 */
export const ORDER_HEADER = 'quorate-request';

/** Returns the highest version that both sides support, or null if there is none. */
export function negotiate(own: VersionRange, other: VersionRange): number | null {
  const highest = Math.min(own.max, other.max);
  return highest >= Math.max(own.min, other.min) ? highest : null;
}

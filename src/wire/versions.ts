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

/** Returns the highest version that both sides support, or null if there is none. */
export function negotiateVersion(own: VersionRange, other: VersionRange): number | null {
  const highest = Math.min(own.max, other.max);
  return highest >= Math.max(own.min, other.min) ? highest : null;
}

/**
 * The feature levels that this release supports. A feature level is a version of the peer protocol and data
 * formats (docs/internals/storage.md#feature-levels). It is named after the release that introduced it: 3 is
 * 0.3, and 1000 is 1.0.
 */
export const FEATURE_LEVELS: VersionRange = { min: 3, max: 5 };

/** The feature level of a cluster whose log has not raised it. */
export const INITIAL_FEATURE_LEVEL = 3;

/** From this level on, entries name their rules and carry real time, and nodes exchange their time of day. */
export const LEVEL_0_4 = 4;

/**
 * From this level on, the correction of clocks that were behind the log does not count as an outage. A node
 * that supports it also accepts a term in a request for a read index.
 */
export const LEVEL_0_5 = 5;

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

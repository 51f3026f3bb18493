export type Bytes = Uint8Array;

/** The version of the whole store. Each operation that changes records increases it by one. An empty store is at 1. */
export type Revision = number;

/** A key with its value and metadata. `version` counts the puts since creation; `lease` is 0n without a lease. */
export interface KvRecord {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  readonly version: number;
  readonly lease: bigint;
}

/**
 * A single key or a range of keys. If `end` is null, it is the single key `start`. Otherwise it is the range [start,
 * end), and an empty `end` means that the range has no upper bound.
 */
export interface KeyRange {
  readonly start: Bytes;
  readonly end: Bytes | null;
}

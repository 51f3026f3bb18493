export type Bytes = Uint8Array;

/** Increases by one with each committed operation that changes something. An empty store has revision 1. */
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

/** `end` null: the single key `start`. Otherwise [start, end), where an empty `end` means to the last key. */
export interface KeyRange {
  readonly start: Bytes;
  readonly end: Bytes | null;
}

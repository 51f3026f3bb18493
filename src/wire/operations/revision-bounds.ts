/** The bounds of a filter by revision, in the order of their encoding. The SDK, HTTP and the log use the same names. */
export const REVISION_BOUNDS = [
  'minModRevision',
  'maxModRevision',
  'minCreateRevision',
  'maxCreateRevision',
] as const;

export type RevisionBound = (typeof REVISION_BOUNDS)[number];

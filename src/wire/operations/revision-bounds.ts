/**
 * The field names of a read's revision filter, in the order in which they are encoded. The SDK and the HTTP
 * API use the same names.
 */
export const REVISION_BOUNDS = [
  'minModRevision',
  'maxModRevision',
  'minCreateRevision',
  'maxCreateRevision',
] as const;

export type RevisionFilterFieldName = (typeof REVISION_BOUNDS)[number];

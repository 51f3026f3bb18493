/**
 * The directory formats before 0.3.0 that this version opens (docs/internals/storage.md#formats-8-and-9). Their
 * bytes are today's, but their entries replay by other rules, and only the versions of their files say so.
 */
import type { Entry } from '../../raft/contract/entry.ts';
import type { Term } from '../../raft/contract/types.ts';
import { withRules } from '../../wire/log/envelope.ts';

/** The version that each kind of file had. */
export const EARLIER_FORMATS = [
  { directory: 8, watermark: 4, archive: 5 },
  { directory: 9, watermark: 5, archive: 6 },
] as const;

export type EarlierFormat = (typeof EARLIER_FORMATS)[number]['directory'];
export type VersionedFile = keyof (typeof EARLIER_FORMATS)[number];

/**
 * Says which entries of a log were appended in an earlier format. A term is enough: such a node only ever
 * talked to its own kind, and no node returns to that format, so every later leader has a higher term. An
 * entry thus gets the same rules in every log, whether or not it is known to be committed.
 */
export interface EarlierLog {
  readonly format: EarlierFormat;
  readonly lastTerm: Term;
}

const ALL_TERMS: Term = Number.MAX_SAFE_INTEGER;

/** Whether no later version has opened the log yet. */
export function awaitsMigration(log: EarlierLog | undefined): log is EarlierLog {
  return log?.lastTerm === ALL_TERMS;
}

/** Describes a log that only the earlier format has written, if this version of the file belongs to one. */
export function earlierLogOf(file: VersionedFile, version: number | null): EarlierLog | undefined {
  const format = EARLIER_FORMATS.find((each) => each[file] === version)?.directory;
  return format === undefined ? undefined : { format, lastTerm: ALL_TERMS };
}

/** Returns the entry as it must be applied, replicated and archived. */
export function nameRules(entry: Entry, log: EarlierLog | undefined): Entry {
  return log !== undefined && entry.term <= log.lastTerm ? withRules(entry, `format ${log.format}`) : entry;
}

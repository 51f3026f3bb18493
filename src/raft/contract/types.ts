/**
 * Identity, position and time in the core.
 *
 * Everything is a plain number or string, so that it can be sent and stored unchanged. Indexes, terms and sequences are
 * safe integers (below 2^53), which is checked where they increase.
 */
declare const memberIdBrand: unique symbol;

/** A member: a name and the incarnation of its data directory (docs/glossary.md). The core only compares ids. */
export type MemberId = string & { readonly [memberIdBrand]: true };

/** Raft's logical clock. A term has at most one leader. 0 before any election. */
export type Term = number;

/** A place in the log, from 1. 0 means before the first entry. */
export type LogIndex = number;

/** Monotonic milliseconds, given by the caller; never the time of day. */
export type Millis = number;

/** Sequence number of a write that the core has issued to storage, from 1. Acknowledgements are cumulative. */
export type WriteSeq = number;

/** Counts the read barriers of one leader in its term, from 1. */
export type ReadSeq = number;

/** An id that the caller chooses for a request to the core. The core only returns it with the result, in `settled`. */
export type Ref = number;

/** Identifies one entry. Two logs that contain the same position are equal up to it (Log Matching). */
export interface Position {
  readonly index: LogIndex;
  readonly term: Term;
}

/**
 * The state that must survive a crash besides the log. Term and vote are always written as one record: a crash between
 * two separate writes could let this node vote twice in one term.
 */
export interface HardState {
  readonly term: Term;
  readonly votedFor: MemberId | null;
}

/** All entries from `from` up to the next run have this term. */
export interface TermRun {
  readonly from: LogIndex;
  readonly term: Term;
}

import type { Membership } from './membership.ts';
import type { LogIndex, Term, TermId, TermRun } from './types.ts';

/**
 * An entry that holds a command. Only the state machine interprets `data` (wire/log/envelope.ts), never the
 * core.
 */
export interface CommandEntry {
  readonly kind: 'command';
  readonly index: LogIndex;
  readonly term: Term;
  readonly data: Uint8Array;
}

/**
 * The first entry of every term. Once it is committed, the new leader knows the true commit index
 * (thesis §6.4).
 */
export interface NoopEntry {
  readonly kind: 'noop';
  readonly index: LogIndex;
  readonly term: Term;
  readonly termId: TermId;
}

/**
 * An entry that changes the cluster's members. The new membership takes effect as soon as the entry is
 * appended, before it is committed (Raft §6).
 */
export interface MembershipEntry {
  readonly kind: 'membership';
  readonly index: LogIndex;
  readonly term: Term;
  readonly membership: Membership;
}

export type Entry = CommandEntry | NoopEntry | MembershipEntry;

/** Returns the run that begins with `entry`, which must be the first entry of its term. */
export function termRunFrom(entry: Entry): TermRun {
  return { from: entry.index, term: entry.term, id: entry.kind === 'noop' ? entry.termId : 0 };
}

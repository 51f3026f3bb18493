import type { MemberId, Term } from './types.ts';

/**
 * Callback that receives the reason for a decision of the Raft core, for logging. The callback must not affect the
 * core. Omit it if the reasons are not logged, so that the core does not build their text.
 */
export type Explain = (facts: Facts, text: string) => void;

export interface Facts {
  /** The subject of the decision, by which a log can be filtered. */
  readonly about: 'election' | 'members' | 'writes' | 'snapshots' | 'message';
  readonly term?: Term;
  /** The other node that the logged reason refers to. */
  readonly peer?: MemberId | null;
}

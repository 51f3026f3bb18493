import type { MemberId, Term } from './types.ts';

/**
 * Callback that receives the reason for a decision of the core, for logging. It must have no effect on the core. Omit
 * it if the reasons are not logged: `explain?.(…)` then does not even build the text.
 */
export type Explain = (facts: Facts, text: string) => void;

export interface Facts {
  /** The subject of the decision, by which a log can be filtered. */
  readonly about: 'election' | 'members' | 'writes' | 'snapshots' | 'message';
  readonly term?: Term;
  /** The other node that the logged reason refers to. */
  readonly peer?: MemberId | null;
}

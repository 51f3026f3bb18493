/** Pairs of a wrong history and the smallest change that makes it correct. */
export interface BadHistory {
  /** The violated rule. */
  readonly invariant: string;
  /** Which checkers find the error. The others accept the history, and correctly so for what they check. */
  readonly seenBy: SeenBy;
  readonly bad: string;
  readonly good: string;
}

/** `search`: the drawing has no log, so the replay is not used. */
export type SeenBy = 'both' | 'search' | 'replay';

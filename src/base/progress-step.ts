/** How long-running work tells its caller how far it is. */

export interface ProgressStep {
  /** What is being done, such as `importing`. It must fit after "stopped while". */
  readonly label: string;
  /** What is counted, in the plural, such as `keys`; `bytes` for a size, `ms` for a time. Omit it for a wait. */
  readonly unit?: string | undefined;
  readonly done?: number | undefined;
  /** Omit it if it is unknown. */
  readonly total?: number | undefined;
  /** The state of a step that has no count. */
  readonly detail?: string | undefined;
}

/** Called often, with the present state: as a line for a log, and as numbers for a progress bar. */
export type ProgressListener = (line: string, step: ProgressStep) => void;

import type { AccessContext } from '../access/access-client.ts';

export interface MigrationContext extends AccessContext {
  /** Aborts when the user interrupts the command. */
  readonly signal: AbortSignal;
}

/** The flags of `npm run sim`. */
import type { OutputFormat } from '../../../src/cli/terminal/output.ts';
export interface SimFlags {
  readonly seed?: number;
  readonly seeds?: number;
  readonly minutes?: number;
  readonly nodes?: number;
  readonly load?: 'full' | 'light' | 'heavy';
  readonly snapshots?: 'often' | 'never';
  readonly reads?: 'every' | 'plain';
  readonly watches?: 'often' | 'never';
  readonly locks?: 'often' | 'never';
  readonly extras?: 'often' | 'never';
  readonly expiry?: 'often' | 'never';
  readonly protocols?: 'all' | 'websocket';
  /** The kinds of faults as the user typed them. `parseFaultKinds` checks them. */
  readonly faults?: readonly string[];
  readonly only?: readonly number[];
  readonly trace?: boolean;
  readonly twice?: boolean;
  readonly failFast?: boolean;
  readonly profile?: boolean;
  readonly until?: number;
  readonly output?: OutputFormat;
}

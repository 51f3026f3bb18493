/** The options of `import` that do not concern the format of a file. */
import type { LockToken } from '../../../client/index.ts';
import type { FormatFlags } from './formats/key-file.ts';

export interface ImportFlags extends FormatFlags {
  readonly prefix?: string;
  readonly ifAbsent?: boolean;
  readonly preserveTtls?: boolean;
  readonly dryRun?: boolean;
  readonly diff?: boolean;
  readonly exitCode?: boolean;
  readonly fence?: LockToken;
}

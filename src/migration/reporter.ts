/** How an import or export tells the user what it does. */

import { escapeControlCharacters } from '../base/printable.ts';
import type { Bytes } from '../ops/records.ts';

export interface MigrationReporter {
  /** Reports the present state. It is called often, and each line replaces the one before. */
  progress(line: string): void;
  /** Reports something that the user must see. */
  notice(line: string): void;
}

export interface MigrationResult {
  /** The revision of the source. */
  readonly revision: number;
  readonly keyCount: number;
  readonly leaseCount: number;
}

const MAX_SHOWN_KEY_BYTES = 200;

export function formatKeyForDisplay(key: Bytes): string {
  return escapeControlCharacters(Buffer.from(key.subarray(0, MAX_SHOWN_KEY_BYTES)).toString());
}

/** How an import or export tells the user what it does. */

import { escapeControlCharacters } from '../base/printable.ts';
import type { ProgressListener } from '../base/progress-step.ts';
import type { Bytes } from '../ops/records.ts';

export interface MigrationReporter {
  readonly progress: ProgressListener;
  /** Reports something that the user must see. */
  notice(line: string): void;
}

export interface MigrationResult {
  /** The revision of the source. */
  readonly revision: number;
  readonly keyCount: number;
  readonly leaseCount: number;
}

/** Reports how many keys a step has handled. */
export function reportKeys(reporter: MigrationReporter, label: string, done: number, total?: number): void {
  const line = `${label}: ${done}${total === undefined ? '' : ` of ${total}`} keys`;
  reporter.progress(line, { label, unit: 'keys', done, total });
}

const MAX_SHOWN_KEY_BYTES = 200;

export function formatKeyForDisplay(key: Bytes): string {
  return escapeControlCharacters(Buffer.from(key.subarray(0, MAX_SHOWN_KEY_BYTES)).toString());
}

/** Formats the list of changes that `--dry-run` prints. It has no values, which may be secrets. */
import { bytesToJson } from '../../wire/bytes/json-bytes.ts';
import { bytesToPrintableText } from '../terminal/bytes-to-text.ts';
import type { OutputRow } from '../terminal/output.ts';

export const KEY_CHANGE_COLUMNS = ['ACTION', 'KEY'];

export function keyChangeRow(action: 'add' | 'change' | 'delete', key: Uint8Array): OutputRow {
  return {
    json: { action, key: bytesToJson(key) },
    raw: Buffer.concat([Buffer.from(`${action}\t`), key]),
    cells: [action, bytesToPrintableText(key)],
  };
}

/** Formats the list of changes that `--dry-run` prints. Only `--diff` adds the values, which may be secrets. */
import { printableMessage } from '../../../base/printable.ts';
import { bytesToJson } from '../../../wire/bytes/json-bytes.ts';
import { tryDecodeUtf8 } from '../../../wire/bytes/text-coders.ts';
import { bytesToPrintableText, toPrintableJson } from '../../terminal/bytes-to-text.ts';
import { textOf } from '../../terminal/cell.ts';
import type { OutputRow } from '../../terminal/output.ts';

export const KEY_CHANGE_COLUMNS = ['ACTION', 'KEY'];
export const KEY_DIFF_COLUMNS = [...KEY_CHANGE_COLUMNS, 'OLD', 'NEW'];

export type KeyAction = 'add' | 'change' | 'delete';

export interface DiffValue {
  readonly bytes: Uint8Array;
  /** Whether the key has a TTL or a lease, which makes it a change even if the value stays. */
  readonly expires: boolean;
}

/** How many characters of a shortened value surround its differences. */
const CONTEXT_LENGTH = 40;

/** People review a plan in the log of a pipeline, so its raw form is escaped and shortened too. */
export function keyChangeRow(action: KeyAction, key: Uint8Array): OutputRow & { readonly json: object } {
  const cells = [action, printableMessage(bytesToPrintableText(key))];
  return { json: { action, key: bytesToJson(key) }, raw: cells.join('\t'), cells };
}

/** A value is undefined on the side where the key does not exist. */
export function keyDiffRow(
  action: KeyAction,
  key: Uint8Array,
  before: DiffValue | undefined,
  after: DiffValue | undefined,
): OutputRow {
  const row = keyChangeRow(action, key);
  const cells = [...row.cells.map(textOf), ...shortenToDifference(formatValue(before), formatValue(after))];
  const values = {
    oldValue: before && bytesToJson(before.bytes),
    newValue: after && bytesToJson(after.bytes),
  };
  return { json: { ...row.json, ...values }, raw: cells.join('\t'), cells };
}

/** The quotes show surrounding spaces, and tell a line break from a backslash and an `n`. */
function formatValue(value: DiffValue | undefined): string {
  if (value === undefined) return '-';
  const text = tryDecodeUtf8(value.bytes);
  const shown = text === null ? bytesToPrintableText(value.bytes) : toPrintableJson(text);
  return value.expires ? `${shown} (expires)` : shown;
}

/** A long text loses its middle, which may be all that differs. So it first loses the common beginning and end. */
function shortenToDifference(before: string, after: string): readonly string[] {
  const texts = [before, after];
  if (texts.every((text) => printableMessage(text) === text)) return texts;
  const shortest = Math.min(before.length, after.length);
  let head = 0;
  while (head < shortest && before[head] === after[head]) head += 1;
  let tail = 0;
  while (head + tail < shortest && before.at(-1 - tail) === after.at(-1 - tail)) tail += 1;
  const start = Math.max(0, head - CONTEXT_LENGTH);
  const dropped = Math.max(0, tail - CONTEXT_LENGTH);
  return texts.map((text) => {
    const part = `${start > 0 ? '…' : ''}${text.slice(start, text.length - dropped).toWellFormed()}${dropped > 0 ? '…' : ''}`;
    const shown = printableMessage(part);
    return shown === part ? shown : `${shown} (differences may be hidden; use -o json)`;
  });
}

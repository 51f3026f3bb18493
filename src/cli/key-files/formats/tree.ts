/** Turns the nested fields of a JSON or YAML document into keys and values. */
import { invalidArgumentError } from '../../../wire/errors.ts';
import { type FileEntry, type KeyFile, noticeOf } from './key-file.ts';

export type Fields = Readonly<Record<string, unknown>>;

/** Aliases and long parent names make a document grow. It may have this many characters, plus a multiple of its own. */
const EXPANSION_CHARACTERS = 16 * 1024 * 1024;
const EXPANSION_FACTOR = 20;
/** A YAML alias within its own anchor nests without end. */
const MAX_LEVELS = 512;

export function isFields(node: unknown): node is Fields {
  return typeof node === 'object' && node !== null && !Array.isArray(node) && !JSON.isRawJSON(node);
}

/** Returns a string as it is, and anything else as JSON, in which numbers stay as they were written. */
export function toValueText(node: unknown): string {
  return typeof node === 'string' ? node : JSON.stringify(node);
}

/** Makes a key of each field down to `depth` levels. `textLength` is that of the document. */
export function flattenTree(root: Fields, textLength: number, depth = Infinity): KeyFile {
  checkExpansion(root, EXPANSION_CHARACTERS + EXPANSION_FACTOR * textLength);
  const entries: FileEntry[] = [];
  const nulls: string[] = [];
  const visit = (fields: Fields, parent: string, level: number): void => {
    for (const [name, node] of Object.entries(fields)) {
      const key = parent + name;
      if (node === null) {
        nulls.push(key);
      } else if (isFields(node) && level < depth && Object.keys(node).length > 0) {
        visit(node, `${key}/`, level + 1);
      } else {
        entries.push({ key, value: toWellFormedText(key, node) });
      }
    }
  };
  visit(root, '', 1);
  return { entries, notices: noticeOf('fields skipped because they are null', nulls) };
}

/** An escape in YAML can produce half of a surrogate pair, which UTF-8 would store as U+FFFD. */
function toWellFormedText(key: string, node: unknown): string {
  const text = toValueText(node);
  if (key.isWellFormed() && text.isWellFormed()) return text;
  throw invalidArgumentError(`the field ${JSON.stringify(key)} has an invalid \\u escape`);
}

function checkExpansion(root: Fields, limit: number): void {
  let characters = 0;
  const visit = (node: unknown, pathLength: number, level: number): void => {
    const text = JSON.isRawJSON(node) ? node.rawJSON : node;
    characters += pathLength + (typeof text === 'string' ? text.length : 0);
    if (characters > limit || level > MAX_LEVELS) {
      throw invalidArgumentError(
        `the document expands to more than ${limit} characters or ${MAX_LEVELS} levels`,
        'check for YAML aliases that contain themselves, or that repeat other aliases',
      );
    }
    if (typeof text !== 'object' || text === null) return;
    for (const [name, child] of Object.entries(text)) visit(child, pathLength + name.length + 1, level + 1);
  };
  visit(root, 0, 0);
}

/** Turns the nested fields of a JSON or YAML document into keys and values. */
import { invalidArgumentError } from '../../../../wire/errors.ts';
import { type FileEntry, type KeyFile, noticeOf } from './key-file.ts';

export type Fields = Readonly<Record<string, unknown>>;

/** Aliases and long parent names make a document grow. It may have this many characters, plus a multiple of its own. */
const EXPANSION_CHARACTERS = 16 * 1024 * 1024;
const EXPANSION_FACTOR = 20;
/** A YAML alias within its own anchor nests without end. */
const MAX_LEVELS = 512;

/** Where a scalar is stored: as the value of a key, as an item of a list, or as a field of a stored object. */
export type Place = 'value' | 'item' | 'field';

/** A YAML scalar whose reading depends on its place, which only `--depth` and the aliases decide. */
export class PlacedScalar {
  /** Returns the node for this place, or throws the error for its line. */
  readonly read: (place: Place) => unknown;

  constructor(read: (place: Place) => unknown) {
    this.read = read;
  }

  /** Lists and keys have read their scalars by the time that a value is written as JSON. */
  toJSON(): unknown {
    return this.read('field');
  }
}

/** A field that becomes a key. */
export interface Leaf {
  readonly key: string;
  readonly node: unknown;
}

export function isFields(node: unknown): node is Fields {
  if (typeof node !== 'object' || node === null) return false;
  return !Array.isArray(node) && !JSON.isRawJSON(node) && !(node instanceof PlacedScalar);
}

export function hasFields(node: unknown): node is Fields {
  return isFields(node) && Object.keys(node).length > 0;
}

/** Returns a string as it is, and anything else as JSON, in which numbers stay as they were written. */
export function toValueText(node: unknown): string {
  return typeof node === 'string' ? node : JSON.stringify(node);
}

/** Makes a key of each field down to `depth` levels, and calls `onParent` for the objects above them. */
export function leavesOf(root: Fields, depth = Infinity, onParent?: (key: string) => void): readonly Leaf[] {
  const leaves: Leaf[] = [];
  const visit = (fields: Fields, parent: string, level: number): void => {
    // For a large object, `Object.entries` takes several times as long.
    for (const name of Object.keys(fields)) {
      const key = parent + name;
      const node = fields[name];
      if (level < depth && hasFields(node)) {
        onParent?.(key);
        visit(node, `${key}/`, level + 1);
      } else {
        leaves.push({ key, node });
      }
    }
  };
  visit(root, '', 1);
  return leaves;
}

export function toKeyFile(leaves: readonly Leaf[]): KeyFile {
  const entries: FileEntry[] = [];
  const nulls: string[] = [];
  for (const leaf of leaves) {
    const node = leaf.node instanceof PlacedScalar ? leaf.node.read('value') : leaf.node;
    if (node === null) nulls.push(leaf.key);
    else entries.push({ key: leaf.key, value: toWellFormedText(leaf.key, node) });
  }
  return { entries, notices: noticeOf('fields skipped because they are null', nulls) };
}

/** An escape in YAML can produce half of a surrogate pair, which UTF-8 would store as U+FFFD. */
function toWellFormedText(key: string, node: unknown): string {
  const text = toValueText(node);
  if (key.isWellFormed() && text.isWellFormed()) return text;
  throw invalidArgumentError(`the field ${JSON.stringify(key)} has an invalid \\u escape`);
}

/** Must precede any other walk of the documents. `textLength` is that of their file. */
export function checkExpansion(documents: readonly Fields[], textLength: number): void {
  const limit = EXPANSION_CHARACTERS + EXPANSION_FACTOR * textLength;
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
    if (Array.isArray(node)) {
      for (const item of node) visit(item, pathLength + 2, level + 1);
    } else if (isFields(node)) {
      for (const name of Object.keys(node)) visit(node[name], pathLength + name.length + 1, level + 1);
    }
  };
  for (const document of documents) visit(document, 0, 0);
}

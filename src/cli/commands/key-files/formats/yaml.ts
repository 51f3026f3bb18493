/** Parses the documents of a YAML file into the same trees as JSON. */
import {
  constructFromEvents,
  defineMappingTag,
  defineScalarTag,
  defineSequenceTag,
  EVENT_ID,
  type Event,
  FAILSAFE_SCHEMA,
  mergeTag,
  NOT_RESOLVED,
  parseEvents,
  SCALAR_STYLE,
  type ScalarEvent,
  YAMLException,
} from 'js-yaml';

import { invalidArgumentError, type QuorateError } from '../../../../wire/errors.ts';
import { type FormatFlags, lineError } from './key-file.ts';
import { PlacedScalar } from './tree.ts';
import { readPlainScalar } from './yaml-scalars.ts';

/** The position of a part that an event does not have. */
const ABSENT = -1;
/** What follows a key: its colon, and then a `#` without a space, as in `color: #ff0000`. */
const AFTER_KEY = /["']?\s*:([ \t]+#\S)?/uy;
/** The number of fields that `<<` may copy, beyond one for each character of the file. */
const MERGED_FIELDS = 1_000_000;
const MAX_LISTED_DOCUMENTS = 10;
/** Text that is copied from a web page often has these, and YAML does not count them as spaces. */
const NO_BREAK_SPACE = '\u00A0';
const NO_BREAK_HINT =
  'the file has no-break spaces (U+00A0); replace those outside of values with plain spaces';
const TEMPLATE_HINT = 'if the file is a template, render it first; otherwise put text with {{ in quotes';
const INDICATOR_HINT = 'put a value that begins with *, & or ! in quotes';
const UNKNOWN_TAG = 'an alias or tag is unknown or invalid';
const KEY_NOT_TEXT = 'a key must be text, not null, a list or a mapping';

const fieldsTag = defineMappingTag<Record<string, unknown>>('tag:yaml.org,2002:map', {
  create: () => Object.create(null),
  addPair: (fields, key, value) => {
    const name = nameOf(key);
    if (name === undefined) return `${KEY_NOT_TEXT}; put it in quotes`;
    if (name.startsWith(NO_BREAK_SPACE)) return 'a key is indented with no-break spaces';
    fields[name] = value;
    return '';
  },
  has: (fields, key) => {
    const name = nameOf(key);
    return name !== undefined && name in fields;
  },
  keys: (fields) => Object.keys(fields),
  get: (fields, name) => fields[String(name)],
  identify: () => false,
});

const listTag = defineSequenceTag<unknown[]>('tag:yaml.org,2002:seq', {
  create: () => [],
  addItem: (items, item) => void items.push(item instanceof PlacedScalar ? item.read('item') : item),
  identify: () => false,
});

/**
 * Returns the documents that the flags select, or else the only one that is not empty. An empty document is an
 * object without fields.
 */
export function parseYaml(text: string, flags: FormatFlags): readonly unknown[] {
  try {
    const documents = splitDocuments(parseEvents(text, {}));
    const filled = findFilledDocuments(text, documents);
    const selected = flags.isInDirectory === true && filled.length <= 1 ? undefined : flags.documents;
    return (selected ?? selectOnlyDocument(text, filled)).map((number) => {
      const events = documents[number - 1];
      if (events !== undefined) return construct(text, events) ?? {};
      throw invalidArgumentError(`the file has no document ${number}; it has ${documents.length}`);
    });
  } catch (error) {
    if (!(error instanceof YAMLException)) throw error;
    throw toLineError(error, text);
  }
}

function splitDocuments(events: readonly Event[]): readonly Event[][] {
  const documents: Event[][] = [];
  for (const event of events) {
    if (event.type === EVENT_ID.DOCUMENT) documents.push([]);
    documents.at(-1)?.push(event);
  }
  return documents;
}

interface FilledDocument {
  readonly number: number;
  readonly start: number;
}

function findFilledDocuments(text: string, documents: readonly Event[][]): readonly FilledDocument[] {
  return documents
    .map(([, root], at) => ({
      number: at + 1,
      start: root === undefined || isNull(text, root) ? ABSENT : startOf(root),
    }))
    .filter(({ start }) => start !== ABSENT);
}

/** Returns the number of the document that is not empty; none if all are. */
function selectOnlyDocument(text: string, filled: readonly FilledDocument[]): readonly number[] {
  const numbers = filled.map(({ number }) => number);
  if (filled.length <= 1) return numbers;
  const listed = filled
    .slice(0, MAX_LISTED_DOCUMENTS)
    .map(({ number, start }) => `${number} (line ${lineAt(text, start)})`);
  throw invalidArgumentError(
    `the file has several YAML documents: ${listed.join(', ')}${filled.length > listed.length ? ', …' : ''}`,
    `list those to merge, such as --documents ${numbers.slice(0, 2).join()}; later ones override earlier ones`,
  );
}

function construct(text: string, events: Event[]): unknown {
  // A tag gets only the text of an unquoted scalar, but it gets all of them, in the order of their events.
  const scalars = checkNodes(text, events).values();
  const plainTag = defineScalarTag('!plain', {
    implicit: true,
    resolve: (source, isExplicit) => {
      if (isExplicit) return NOT_RESOLVED;
      const { start = 0, isKey = false } = scalars.next().value ?? {};
      // Names stay as they are written, so that `1.0` is not `1`, and `1` and `"1"` are duplicates.
      if (isKey) return NOT_RESOLVED;
      return readPlainScalar(source, (problem, hint) => {
        throw lineError(lineAt(text, start), problem, hint);
      });
    },
    identify: () => false,
  });
  const schema = FAILSAFE_SCHEMA.withTags(plainTag, mergeTag, fieldsTag, listTag);
  return constructFromEvents(events, {
    source: text,
    schema,
    maxTotalMergeKeys: MERGED_FIELDS + text.length,
  })[0];
}

interface PlainScalar {
  readonly start: number;
  readonly isKey: boolean;
}

/** Rejects text that YAML takes for syntax, so that a value would be lost. Returns the unquoted scalars. */
function checkNodes(text: string, events: readonly Event[]): readonly PlainScalar[] {
  const scalars: PlainScalar[] = [];
  /** What comes next in each open collection. */
  const expected: ('key' | 'value' | 'item')[] = [];
  let previous: Event | undefined;
  let start = 0;
  for (const event of events) {
    if (event.type === EVENT_ID.DOCUMENT || event.type === EVENT_ID.POP) {
      expected.pop();
      continue;
    }
    const role = expected.pop() ?? 'item';
    expected.push(role === 'item' ? role : role === 'key' ? 'value' : 'key');
    start = Math.max(start, startOf(event));
    if (role === 'key') checkKey(text, event, start);
    if (event.type === EVENT_ID.MAPPING) expected.push('key');
    if (event.type === EVENT_ID.SEQUENCE) expected.push('item');
    if (event.type === EVENT_ID.SCALAR && event.style === SCALAR_STYLE.PLAIN) {
      if (event.tagStart === ABSENT) scalars.push({ start, isKey: role === 'key' });
      checkPlainScalar(text, event, role === 'value' ? previous : undefined, start);
    }
    previous = event;
  }
  return scalars;
}

function checkKey(text: string, key: Event, start: number): void {
  if (key.type === EVENT_ID.ALIAS || (key.type === EVENT_ID.SCALAR && !isNull(text, key))) return;
  const hint = key.type === EVENT_ID.MAPPING ? TEMPLATE_HINT : 'put it in quotes';
  throw lineError(lineAt(text, start), KEY_NOT_TEXT, hint);
}

/** A value that is lost makes its key null, and `--prune` then deletes that key. */
function checkPlainScalar(text: string, scalar: ScalarEvent, key: Event | undefined, start: number): void {
  const error = (problem: string, hint: string) => lineError(lineAt(text, start), problem, hint);
  if (text.slice(scalar.tagStart, scalar.tagEnd) === '!') throw error(UNKNOWN_TAG, INDICATOR_HINT);
  if (scalar.valueStart !== ABSENT || scalar.tagStart !== ABSENT) return;
  if (scalar.anchorStart !== ABSENT) {
    throw error('an anchor has no value', `${INDICATOR_HINT}, or write null`);
  }
  if (key?.type !== EVENT_ID.SCALAR) return;
  AFTER_KEY.lastIndex = key.valueEnd;
  const [colon, hash] = AFTER_KEY.exec(text) ?? [];
  if (colon === undefined) {
    throw error('a key has no colon with a space after it', 'put a value that begins with { or ? in quotes');
  }
  if (hash !== undefined) {
    throw error('the # begins a comment, so the key has no value', 'put the value in quotes, or write null');
  }
}

/** An alias may use any value as a key. */
function nameOf(key: unknown): string | undefined {
  const node = key instanceof PlacedScalar ? key.read('value') : key;
  if (JSON.isRawJSON(node)) return node.rawJSON;
  return typeof node === 'string' ? node : undefined;
}

function isNull(text: string, event: Event): boolean {
  if (event.type !== EVENT_ID.SCALAR || event.style !== SCALAR_STYLE.PLAIN) return false;
  return /^(?:null|Null|NULL|~|)$/u.test(text.slice(event.valueStart, event.valueEnd));
}

function startOf(event: Event): number {
  if ('start' in event) return event.start;
  if ('valueStart' in event) return Math.max(event.valueStart, event.anchorStart, event.tagStart);
  return 'anchorStart' in event ? event.anchorStart : ABSENT;
}

function lineAt(text: string, position: number): number {
  return text.slice(0, position).split('\n').length;
}

/** The message of the exception quotes the surrounding lines, and its reason an alias or tag, which may be a password. */
function toLineError({ mark, reason }: YAMLException, text: string): QuorateError {
  const line = (mark?.line ?? 0) + 1;
  if (/\b(?:alias|anchor|tag)\b/u.test(reason)) return lineError(line, UNKNOWN_TAG, INDICATOR_HINT);
  if (text.split('\n', line).at(-1)?.includes('{{') === true) return lineError(line, reason, TEMPLATE_HINT);
  const escapeHint = /escape|hexadecimal/u.test(reason)
    ? 'put a value with a backslash in single quotes'
    : undefined;
  return lineError(line, reason, text.includes(NO_BREAK_SPACE) ? NO_BREAK_HINT : escapeHint);
}

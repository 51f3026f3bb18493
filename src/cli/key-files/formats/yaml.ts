/** Parses YAML into the same tree as JSON. Only what JSON writes the same way is a number or a boolean. */
import {
  defineMappingTag,
  defineScalarTag,
  FAILSAFE_SCHEMA,
  loadAll,
  mergeTag,
  NOT_RESOLVED,
  nullCoreTag,
  YAMLException,
} from 'js-yaml';

import { invalidArgumentError, type QuorateError } from '../../../wire/errors.ts';
import { lineError } from './key-file.ts';
import { toValueText } from './tree.ts';

const JSON_LITERAL = /^(?:true|false|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)$/u;
/** A line such as `color: #ff0000`. Its key would be null, and `--prune` would delete it. */
const HASH_AS_VALUE = /^ *["']?([^\s"':][^\n"':]*)["']?:[ \t]+#\S/gmu;
/** The number of fields that `<<` may copy, beyond one for each character of the document. */
const MERGED_FIELDS = 1_000_000;
/** Text that is copied from a web page often has these, and YAML does not count them as spaces. */
const NO_BREAK_SPACE = '\u00A0';
const NO_BREAK_HINT =
  'the file has no-break spaces (U+00A0); replace those outside of values with plain spaces';

const literalTag = defineScalarTag('!literal', {
  implicit: true,
  resolve: (source) => (JSON_LITERAL.test(source) ? JSON.rawJSON(source) : NOT_RESOLVED),
  identify: () => false,
});

/** Names fields as they are written, so that `1.0` is not `1`, and `1` and `"1"` are duplicates. */
const fieldsTag = (commentedOut: ReadonlySet<string>) =>
  defineMappingTag<Record<string, unknown>>('tag:yaml.org,2002:map', {
    create: () => Object.create(null),
    addPair: (fields, name, value) => {
      if (!isName(name)) return 'a key must be text, not null, a list or a mapping; put it in quotes';
      if (typeof name === 'string' && name.startsWith(NO_BREAK_SPACE)) {
        return 'a key is indented with no-break spaces';
      }
      if (value === null && commentedOut.has(toValueText(name))) {
        return 'the # begins a comment, so the key has no value; put the value in quotes, or write null';
      }
      fields[toValueText(name)] = value;
      return '';
    },
    has: (fields, name) => isName(name) && toValueText(name) in fields,
    keys: (fields) => Object.keys(fields),
    get: (fields, name) => fields[toValueText(name)],
    identify: () => false,
  });

/** Returns an object without fields if the text has no document. */
export function parseYaml(text: string): unknown {
  try {
    const commentedOut = new Set(Array.from(text.matchAll(HASH_AS_VALUE), ([, name = '']) => name));
    const schema = FAILSAFE_SCHEMA.withTags(nullCoreTag, literalTag, mergeTag, fieldsTag(commentedOut));
    const options = { schema, maxTotalMergeKeys: MERGED_FIELDS + text.length };
    const [document = {}, ...others] = loadAll(text, options).filter((each) => each !== null);
    if (others.length === 0) return document;
  } catch (error) {
    if (!(error instanceof YAMLException)) throw error;
    throw toLineError(error, text);
  }
  throw invalidArgumentError('the file has several YAML documents', 'merge them, or import them one by one');
}

/** The message of the exception quotes the surrounding lines, and its reason an alias or tag, which may be a password. */
function toLineError({ mark, reason }: YAMLException, text: string): QuorateError {
  const line = (mark?.line ?? 0) + 1;
  if (!/\b(?:alias|anchor|tag)\b/u.test(reason)) {
    const escapeHint = /escape|hexadecimal/u.test(reason)
      ? 'put a value with a backslash in single quotes'
      : undefined;
    return lineError(line, reason, text.includes(NO_BREAK_SPACE) ? NO_BREAK_HINT : escapeHint);
  }
  return lineError(
    line,
    'an alias or tag is unknown or invalid',
    'put a value that begins with *, & or ! in quotes',
  );
}

function isName(node: unknown): boolean {
  return typeof node === 'string' || JSON.isRawJSON(node);
}

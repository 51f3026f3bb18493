/** Selects the format of a file, and loads its parser. */
import path from 'node:path';

import { CONVERSION_HINT, type FileKindName } from '../../../../input/file-kinds.ts';
import {
  type DocumentOptions,
  JsonError,
  parseJsonKeepingNumbers,
  TooManyValuesError,
} from '../../../../input/strict-json.ts';
import { encodingOf } from '../../../../input/text-file.ts';
import { invalidArgumentError } from '../../../../wire/errors.ts';
import { runUntilInterrupted } from '../../../terminal/blocking-work.ts';
import { inputName, readFileHeader } from '../../../terminal/files.ts';
import { parseText, readTextBytes } from '../../../terminal/text-input.ts';
import type { FormatFlags, KeyFile, KeyFileFormat } from './key-file.ts';
import { classifyExport, openKeyLines } from './key-lines.ts';
import { isEtcdResponse, readConsulExport, readEtcdExport } from './other-stores.ts';
import { overlayDocuments } from './overlay.ts';
import { checkExpansion, type Fields, isFields, leavesOf, toKeyFile } from './tree.ts';

export const EXTENSIONS: ReadonlyMap<string, KeyFileFormat> = new Map([
  ['.json', 'json'],
  ['.yaml', 'yaml'],
  ['.yml', 'yaml'],
  ['.env', 'env'],
  ['.csv', 'csv'],
  ['.tsv', 'csv'],
]);
/** Some of these resemble a `.env` file, but have other rules for quotes, escapes and comments. */
const UNSUPPORTED_EXTENSIONS: ReadonlyMap<string, string> = new Map([
  ['.properties', 'Java properties'],
  ['.toml', 'TOML'],
  ['.ini', 'INI'],
  ['.cfg', 'INI or other .cfg files'],
  ['.conf', 'HOCON or other .conf files'],
  ['.xml', 'XML'],
  ['.config', 'XML or other .config files'],
  ['.hcl', 'HCL'],
  ['.tf', 'HCL'],
  ['.tfvars', 'HCL'],
]);
const FORMAT_OPTIONS = [
  { flag: 'depth', formats: ['json', 'yaml'], appliesTo: 'JSON and YAML' },
  { flag: 'documents', formats: ['yaml'], appliesTo: 'YAML' },
  { flag: 'literal', formats: ['env'], appliesTo: '.env files' },
] as const;
/** The beginning of a key in JSON Lines, also with sorted fields. */
const KEY_LINE = /^\s*\{ *"(?:key|value|createRevision|remainingMs)" *:/u;
/** The parser needs about 35 times as much memory. */
const MAX_YAML_BYTES = 32 * 1024 * 1024;
/** The time and the memory of an import grow with the values, of which 128 MiB can hold over 60 million. */
const MAX_JSON_VALUES = 1_000_000;
/** The beginning of an export of Consul or etcd. Its keys take so many bytes that the size limit is enough. */
const STORE_EXPORT = /^\s*(?:\[\s*\{\s*"key"|\{\s*"header"\s*:\s*\{\s*"cluster_?id")/iu;
const CSV_HINT = 'save the sheet as "CSV UTF-8"';
const READABLE_KINDS: readonly FileKindName[] = [
  'etcdJson',
  'consulExport',
  'variables',
  'properties',
  'etcdSettings',
  'keys',
];

/** `file` is where to read, and `name` what the user has typed. Rejects with INVALID_ARGUMENT. */
export async function openKeyFile(
  file: string,
  name: string,
  flags: FormatFlags,
  beforeParse: (bytes: number) => void,
): Promise<KeyFile> {
  const format = flags.format ?? (await formatOf(file, name));
  for (const { flag, formats, appliesTo } of FORMAT_OPTIONS) {
    if (flags[flag] === undefined || formats.some((each) => each === format)) continue;
    throw invalidArgumentError(`--${flag} applies to ${appliesTo}, but the format is ${format}`);
  }
  if (format === 'jsonl') return openKeyLines(file, inputName(name));
  const read = await loadReader(format, flags);
  const bytes = await readTextBytes(file, inputName(name));
  if (format === 'yaml' && bytes.length > MAX_YAML_BYTES) {
    throw invalidArgumentError(
      `${inputName(name)} exceeds ${MAX_YAML_BYTES} bytes`,
      'split it, or use JSON Lines',
    );
  }
  beforeParse(bytes.length);
  const source = {
    name: inputName(name),
    kind: READABLE_KINDS,
    ...(format === 'csv' && { encodingHint: CSV_HINT }),
  };
  return runUntilInterrupted(() => parseText(bytes, source, read));
}

async function formatOf(file: string, name: string): Promise<KeyFileFormat> {
  // An export, or the output of `scan -o json`, may have been saved under any name.
  const head = await readFileHeader(file);
  const beginning = new TextDecoder(encodingOf(head)).decode(head);
  if (KEY_LINE.test(beginning) || (await classifyExport(file)) !== 'no-export') return 'jsonl';
  const base = path.basename(name).toLowerCase();
  const format = EXTENSIONS.get(path.extname(base)) ?? (/^\.env(?:\.|$)/u.test(base) ? 'env' : undefined);
  if (format !== undefined) return format;
  const unsupported = UNSUPPORTED_EXTENSIONS.get(path.extname(base));
  if (unsupported === undefined || beginning.trimStart().startsWith('{')) return 'jsonl';
  throw invalidArgumentError(
    `${inputName(name)} cannot be imported: Quorate does not support ${unsupported}`,
    CONVERSION_HINT,
  );
}

async function loadReader(
  format: Exclude<KeyFileFormat, 'jsonl'>,
  flags: FormatFlags,
): Promise<(text: string) => KeyFile> {
  switch (format) {
    case 'json':
      return (text) => readJsonDocument(text, flags);
    case 'consul':
      return (text) => readConsulExport(parseJson(text), { isNamed: true });
    case 'etcd':
      return (text) => readEtcdExport(parseJson(text), flags);
    case 'yaml': {
      const { parseYaml } = await import('./yaml.ts');
      return (text) => readDocuments(parseYaml(text, flags), text, 'yaml', flags);
    }
    case 'env': {
      const { readEnv } = await import('./env.ts');
      return (text) => readEnv(text, flags);
    }
    case 'csv': {
      const { readCsv } = await import('./csv.ts');
      return (text) => readCsv(text, flags);
    }
  }
}

function readJsonDocument(text: string, flags: FormatFlags): KeyFile {
  const tree = parseJson(
    text,
    STORE_EXPORT.test(text) ? {} : { allowsComments: true, maxValues: MAX_JSON_VALUES },
  );
  if (Array.isArray(tree)) return readConsulExport(tree, { isNamed: false });
  return readDocuments([tree], text, 'json', flags);
}

/** Exports are JSON, and so YAML too. As plain documents, they would give useless keys. */
function readDocuments(
  trees: readonly unknown[],
  text: string,
  format: 'json' | 'yaml',
  flags: FormatFlags,
): KeyFile {
  const documents = trees.map((tree) => toFields(tree));
  checkExpansion(documents, text.length);
  if (documents.length > 1) return toKeyFile(overlayDocuments(documents, flags.depth));
  const [root = {}] = documents;
  const isJson = format === 'json' || text.trimStart().startsWith('{');
  if (
    isJson &&
    flags.format === undefined &&
    'key' in root &&
    'value' in root &&
    Object.keys(root).length === 2
  ) {
    throw invalidArgumentError(
      'the object may be one key with its value, or two keys named key and value',
      `for one key, write the object on one line; for two, add --format ${format}`,
    );
  }
  const isExport: boolean = isJson && isEtcdResponse(root);
  return isExport ? readEtcdExport(root, flags) : toKeyFile(leavesOf(root, flags.depth));
}

function toFields(tree: unknown): Fields {
  if (isFields(tree)) return tree;
  throw invalidArgumentError(
    `the document is ${Array.isArray(tree) ? 'a list' : 'a single value'}, but keys come from the fields of an object`,
    'YAML needs a space after each colon; to store a whole file as one value, use quorate put KEY - <FILE',
  );
}

function parseJson(text: string, options?: DocumentOptions): unknown {
  try {
    return parseJsonKeepingNumbers(text, options);
  } catch (error) {
    if (error instanceof TooManyValuesError) {
      throw invalidArgumentError(error.message, 'split it, or use JSON Lines');
    }
    if (!(error instanceof JsonError)) throw error;
    const isLines = /^\s*\{.*\}\s*\n\s*\{/u.test(text);
    throw invalidArgumentError(
      error.message,
      isLines ? 'for one object on each line, use --format jsonl' : undefined,
    );
  }
}

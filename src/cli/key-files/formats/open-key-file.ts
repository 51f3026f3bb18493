/** Selects the format of a file, and loads its parser. */
import path from 'node:path';

import { JsonError, parseJsonKeepingNumbers } from '../../../wire/bytes/strict-json.ts';
import { encodingOf } from '../../../wire/bytes/text-file.ts';
import { invalidArgumentError } from '../../../wire/errors.ts';
import type { FileKindName } from '../../../wire/snapshots/file-kinds.ts';
import { runUntilInterrupted } from '../../terminal/blocking-work.ts';
import { inputName, readFileHeader } from '../../terminal/files.ts';
import { parseText, readTextBytes } from '../../terminal/text-input.ts';
import type { FormatFlags, KeyFile, KeyFileFormat } from './key-file.ts';
import { classifyExport, openKeyLines } from './key-lines.ts';
import { isEtcdResponse, readConsulExport, readEtcdExport } from './other-stores.ts';
import { flattenTree, isFields } from './tree.ts';

export const EXTENSIONS: ReadonlyMap<string, KeyFileFormat> = new Map([
  ['.json', 'json'],
  ['.yaml', 'yaml'],
  ['.yml', 'yaml'],
  ['.env', 'env'],
  ['.csv', 'csv'],
  ['.tsv', 'csv'],
]);
/** The beginning of a key in JSON Lines, also with sorted fields. */
const KEY_LINE = /^\s*\{ *"(?:key|value|createRevision)" *:/u;
/** The parser needs about 35 times as much memory. */
const MAX_YAML_BYTES = 32 * 1024 * 1024;
const CSV_HINT = 'save the sheet as "CSV UTF-8"';
const READABLE_KINDS: readonly FileKindName[] = [
  'etcdJson',
  'consulExport',
  'variables',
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
  if (flags.depth !== undefined && format !== 'json' && format !== 'yaml') {
    throw invalidArgumentError(`--depth applies to JSON and YAML, but the format is ${format}`);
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
  const base = path.basename(name).toLowerCase();
  const format = EXTENSIONS.get(path.extname(base)) ?? (/^\.env(?:\.|$)/u.test(base) ? 'env' : 'jsonl');
  // An export, or the output of `scan -o json`, may have been saved under any name.
  const head = await readFileHeader(file);
  const hasKeyLines = format === 'json' && KEY_LINE.test(new TextDecoder(encodingOf(head)).decode(head));
  return hasKeyLines || (await classifyExport(file)) !== 'no-export' ? 'jsonl' : format;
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
      return (text) => readFields(parseYaml(text), text, flags);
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

/** The exports of other stores are JSON too. As plain documents, they would give useless keys. */
function readJsonDocument(text: string, flags: FormatFlags): KeyFile {
  const tree = parseJson(text);
  if (Array.isArray(tree)) return readConsulExport(tree, { isNamed: false });
  if (isEtcdResponse(tree)) return readEtcdExport(tree, flags);
  if (flags.format === undefined && isFields(tree) && Object.keys(tree).toSorted().join() === 'key,value') {
    throw invalidArgumentError(
      'the object may be one key with its value, or two keys named key and value',
      'for one key, write the object on one line; for two, add --format json',
    );
  }
  return readFields(tree, text, flags);
}

function readFields(tree: unknown, text: string, { depth }: FormatFlags): KeyFile {
  if (isFields(tree)) return flattenTree(tree, text.length, depth);
  throw invalidArgumentError(
    `the document is ${Array.isArray(tree) ? 'a list' : 'a single value'}, but keys come from the fields of an object`,
    'YAML needs a space after each colon; to store a whole file as one value, use quorate put KEY - <FILE',
  );
}

function parseJson(text: string): unknown {
  try {
    return parseJsonKeepingNumbers(text);
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    const isLines = /^\s*\{.*\}\s*\n\s*\{/u.test(text);
    throw invalidArgumentError(
      error.message,
      isLines ? 'for one object on each line, use --format jsonl' : undefined,
    );
  }
}

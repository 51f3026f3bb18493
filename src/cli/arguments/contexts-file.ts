/** Reads the file of named contexts. A context is the addresses of a cluster with the credentials for it. */
import { readFileSync, statSync } from 'node:fs';
import * as v from 'valibot';

import { shellQuote } from '../../base/printable.ts';
import { messageOf } from '../../base/thrown.ts';
import { contextsPath } from '../../client/nodejs/contexts.ts';
import { describeField, parseStrictJson } from '../../input/strict-json.ts';
import { decodeTextFile } from '../../input/text-file.ts';
import { errorWithHint, invalidArgumentError, type QuorateError } from '../../wire/errors.ts';
import type { ConnectionSettings } from '../cluster/connection.ts';
import type { Io } from '../terminal/io.ts';

export const CONNECTION_FIELDS = ['endpoints', 'tls', 'accessToken', 'user'] as const;
export type NamedContext = Pick<ConnectionSettings, (typeof CONNECTION_FIELDS)[number]>;

export interface Contexts {
  /** The context of commands that name neither a context nor endpoints. */
  readonly current: string | undefined;
  readonly contexts: ReadonlyMap<string, NamedContext>;
}

const text = v.pipe(v.string('must be a string'), v.nonEmpty('is empty'));
const optionalText = v.exactOptional(text);
/** The schemas of valibot take an array for an object. */
const object = v.custom<object>(
  (value) => value instanceof Object && !Array.isArray(value),
  'must be an object',
);

/** The schemas have their own messages, because those of valibot quote the value. */
function objectWith<Entries extends v.ObjectEntries>(entries: Entries) {
  const allowed = `is not allowed; expected ${Object.keys(entries).join(', ')}`;
  return v.pipe(
    object,
    v.strictObject(entries, ({ expected }) => (expected === 'never' ? allowed : 'is missing')),
  );
}

const contextSchema = objectWith({
  endpoints: text,
  tls: optionalText,
  accessToken: optionalText,
  user: optionalText,
} satisfies Record<keyof NamedContext, v.GenericSchema>);

const fileSchema = objectWith({
  current: optionalText,
  // `v.record` would drop a context with the name `prototype` or `constructor`.
  contexts: v.pipe(
    object,
    v.transform((byName) => new Map(Object.entries(byName))),
    v.map(v.string(), contextSchema),
  ),
});

const NO_CONTEXTS: Contexts = { current: undefined, contexts: new Map() };

/** Throws CONFIG_INVALID if the file is corrupt, or if other users have access to it. */
export function readContexts(env: Io['env']): Contexts {
  const file = contextsPath(env);
  const mode = file === null ? null : modeOf(file);
  if (file === null || mode === null) return NO_CONTEXTS;
  // Another user who can write the file could direct a password to a server of their own.
  if (process.platform !== 'win32' && (mode & 0o077) !== 0) {
    throw invalidFile(file, 'file is accessible by other users', `chmod 600 ${shellQuote(file)}`);
  }
  try {
    return parseContexts(readFileSync(file));
  } catch (error) {
    throw invalidFile(file, messageOf(error), 'fix or delete the file, or bypass it with --endpoints');
  }
}

export function findContext({ contexts }: Contexts, name: string): NamedContext {
  const found = contexts.get(name);
  if (found !== undefined) return found;
  const hint =
    contexts.size === 0
      ? 'create one with quorate context set'
      : `available contexts: ${[...contexts.keys()].join(', ')}`;
  throw invalidArgumentError(`context "${name}" not found`, hint);
}

/** Returns null if the file is absent, or in a directory that this user cannot enter, as after `sudo -u`. */
function modeOf(file: string): number | null {
  try {
    return statSync(file).mode;
  } catch {
    return null;
  }
}

/** The errors quote no value, because the file has secrets. */
function parseContexts(bytes: Uint8Array): Contexts {
  const json = decodeTextFile(bytes);
  if (json === null) throw new Error('the file is not UTF-8');
  const result = v.safeParse(fileSchema, parseStrictJson(json));
  if (result.success) return { current: result.output.current, contexts: result.output.contexts };
  const [{ path = [], message }] = result.issues;
  const [top, name, field] = path.map(({ key }) => String(key));
  const subject =
    name === undefined
      ? describePart(top, 'the file')
      : `${describePart(field, 'the value')} of context "${name}"`;
  throw new Error(`${subject} ${message}`);
}

function describePart(field: string | undefined, whole: string): string {
  return field === undefined ? whole : describeField(field);
}

function invalidFile(file: string, why: string, hint: string): QuorateError {
  return errorWithHint('CONFIG_INVALID', `cannot load ${file}: ${why}`, hint);
}

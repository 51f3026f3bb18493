/** Reads the file of named contexts. A context is the addresses of a cluster with the credentials for it. */
import { readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import * as v from 'valibot';

import { shellQuote } from '../../wire/bytes/printable.ts';
import { decodeTextFile } from '../../wire/bytes/text-file.ts';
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

const optionalText = v.exactOptional(v.string());
const contextSchema = v.strictObject({
  endpoints: v.string(),
  tls: optionalText,
  accessToken: optionalText,
  user: optionalText,
} satisfies Record<keyof NamedContext, v.GenericSchema>);

const fileSchema = v.object({
  current: optionalText,
  // `v.record` would drop a context with the name `prototype` or `constructor`.
  contexts: v.pipe(
    v.instance(Object),
    v.transform((byName) => new Map(Object.entries(byName))),
    v.map(v.string(), contextSchema),
  ),
});

const NO_CONTEXTS: Contexts = { current: undefined, contexts: new Map() };

/** Returns null if the environment names no directory for a user's settings, as in many services. */
export function contextsPath(env: Io['env']): string | null {
  const home = env['HOME'] ?? '';
  const dirs = [env['XDG_CONFIG_HOME'], env['APPDATA'], path.join(home, '.config')];
  const dir = dirs.find((each) => each !== undefined && path.isAbsolute(each));
  return dir === undefined ? null : path.join(dir, 'quorate', 'contexts.json');
}

/** Throws CONFIG_INVALID if the file is corrupt, or if other users have access to it. */
export function readContexts(env: Io['env']): Contexts {
  const file = contextsPath(env);
  const mode = file === null ? null : modeOf(file);
  if (file === null || mode === null) return NO_CONTEXTS;
  // Another user who can write the file could direct a password to a server of their own.
  if (process.platform !== 'win32' && (mode & 0o077) !== 0) {
    throw invalidFile(file, 'file is accessible by other users', `chmod 600 ${shellQuote(file)}`);
  }
  const parsed = parseContexts(file);
  if (parsed !== null) return parsed;
  throw invalidFile(
    file,
    'not a valid contexts file',
    'fix or delete the file, or bypass it with --endpoints',
  );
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

/** Returns null instead of the parser's error, whose message would quote secrets. */
function parseContexts(file: string): Contexts | null {
  try {
    const { current, contexts } = v.parse(fileSchema, JSON.parse(decodeTextFile(readFileSync(file)) ?? ''));
    return { current, contexts };
  } catch {
    return null;
  }
}

function invalidFile(file: string, why: string, hint: string): QuorateError {
  return errorWithHint('CONFIG_INVALID', `cannot load ${file}: ${why}`, hint);
}

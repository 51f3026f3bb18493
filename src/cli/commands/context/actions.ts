/** The actions of `context …`. */
import { mkdir } from 'node:fs/promises';
import path from 'node:path';

import { findMisleadingText } from '../../../base/misleading-text.ts';
import { shellQuote } from '../../../base/printable.ts';
import { contextsPath, haveSameAddresses } from '../../../client/nodejs/contexts.ts';
import { trimFileValue } from '../../../input/trim-file-value.ts';
import { invalidArgumentError } from '../../../wire/errors.ts';
import {
  credentialsFromUrl,
  hasTlsScheme,
  parseEndpoints,
  stripUrlCredentials,
} from '../../../wire/names/endpoints.ts';
import {
  type Contexts,
  findContext,
  type NamedContext,
  readContexts,
} from '../../arguments/contexts-file.ts';
import { fileError } from '../../terminal/files.ts';
import type { Io } from '../../terminal/io.ts';
import type { Output } from '../../terminal/output.ts';
import { promptForLine } from '../../terminal/prompt.ts';
import { replaceFile } from '../../terminal/replace-file.ts';
import { readSecretLine } from '../../terminal/text-input.ts';

export interface ContextChanges extends Partial<NamedContext> {
  /** The flags whose stored values are removed. */
  readonly unset?: readonly string[];
}

/** Keeps the fields that are omitted. A token and a user are alternatives, so either replaces both. */
export async function setContext(
  io: Io,
  name: string,
  { unset = [], ...given }: ContextChanges,
): Promise<void> {
  const conflict = unset.find((flag) => (flag === 'access-token' ? 'accessToken' : flag) in given);
  if (conflict !== undefined) throw invalidArgumentError(`--${conflict} conflicts with --unset ${conflict}`);
  const accessToken = await readSecret(io, '--access-token', given.accessToken);
  // No token has such characters. A password is not checked, because an earlier version may have stored them.
  const problem = findMisleadingText(trimFileValue(accessToken ?? ''));
  if (problem !== null) throw invalidArgumentError(`the access token ${problem}`);
  const urlUser = accessToken === undefined ? credentialsFromUrl(given.endpoints ?? '') : undefined;
  const user = await readSecret(io, '--user', given.user ?? urlUser);
  if (user !== undefined && /^:|^[^:]*:$/u.test(user)) {
    throw invalidArgumentError('the user name or password is empty', 'check for an unset shell variable');
  }
  const { current, contexts } = readContexts(io.env);
  const old = contexts.get(name);
  const url = given.endpoints ?? old?.endpoints;
  if (url === undefined) throw invalidArgumentError(`the new context "${name}" requires --endpoints`);
  // A stored URL has a login only if the file was edited by hand.
  const oldUrlUser = unset.includes('user') ? undefined : credentialsFromUrl(old?.endpoints ?? '');
  const hosts = stripUrlCredentials(url);
  // An omitted scheme is kept too. Otherwise a stored password would be sent in plaintext.
  const keepsTls = !hosts.includes('://') && hasTlsScheme(old?.endpoints ?? '');
  const endpoints = keepsTls ? `quorates://${hosts}` : hosts;
  parseEndpoints(endpoints);
  const kept = (flag: string): NamedContext | undefined => (unset.includes(flag) ? undefined : old);
  const tls = given.tls ?? kept('tls')?.tls;
  const login =
    (accessToken ?? user) === undefined
      ? { accessToken: kept('access-token')?.accessToken, user: oldUrlUser ?? kept('user')?.user }
      : { accessToken, user };
  const context = {
    endpoints,
    ...(tls !== undefined && { tls: path.resolve(tls) }),
    ...(login.accessToken !== undefined && { accessToken: login.accessToken }),
    ...(login.user !== undefined && { user: login.user }),
  };
  await writeContexts(io, { current, contexts: new Map(contexts).set(name, context) });
  io.stderr.write(
    `saved context ${name}${current === name ? '' : `; switch to it with quorate context use ${shellQuote(name)}`}\n`,
  );
}

export async function useContext(io: Io, name: string | undefined): Promise<void> {
  const file = readContexts(io.env);
  const variable = name === undefined ? undefined : findOverridingVariable(io, file, name);
  if (variable !== undefined) {
    throw invalidArgumentError(
      `cannot switch to context ${name}, because ${variable} is set and selects another cluster`,
      `run unset ${variable} first`,
    );
  }
  await writeContexts(io, { ...file, current: name });
  io.stderr.write(name === undefined ? 'cleared the current context\n' : `switched to context ${name}\n`);
}

export async function removeContext(io: Io, name: string): Promise<void> {
  const file = readContexts(io.env);
  findContext(file, name);
  const contexts = new Map([...file.contexts].filter(([each]) => each !== name));
  await writeContexts(io, { current: file.current === name ? undefined : file.current, contexts });
  io.stderr.write(`removed context ${name}\n`);
}

export async function listContexts(io: Io, out: Output): Promise<void> {
  const file = readContexts(io.env);
  const { current, contexts } = file;
  const rows = [...contexts].map(([name, { endpoints: url, tls, accessToken, user }]) => {
    const endpoints = stripUrlCredentials(url);
    const login = user === undefined ? accessToken && 'token' : `user ${user.split(':')[0]}`;
    const isCurrent = name === current;
    const cells = [name, isCurrent ? 'yes' : 'no', endpoints, tls ?? '-', login ?? '-'];
    return { json: { name, isCurrent, endpoints, tls, login }, raw: cells.join('\t'), cells };
  });
  await out.printMany(['NAME', 'CURRENT', 'ENDPOINTS', 'TLS', 'LOGIN'], rows);
  const variable =
    current !== undefined && contexts.has(current) ? findOverridingVariable(io, file, current) : undefined;
  if (variable !== undefined) {
    io.stderr.write(`${variable} is set, so commands do not use the current context\n`);
  }
}

/** Returns the variable with which commands would reach another cluster than that of the context `name`. */
function findOverridingVariable({ env }: Io, file: Contexts, name: string): string | undefined {
  const { endpoints } = findContext(file, name);
  const [url = '', other = ''] = [env['QUORATE_ENDPOINTS'], env['QUORATE_CONTEXT']].map((text) =>
    trimFileValue(text ?? ''),
  );
  if (url !== '' && !haveSameAddresses(url, endpoints)) return 'QUORATE_ENDPOINTS';
  return other === '' || other === name ? undefined : 'QUORATE_CONTEXT';
}

async function readSecret(io: Io, flag: string, given: string | undefined): Promise<string | undefined> {
  const read = async (): Promise<string> =>
    io.stdin.isTTY === true
      ? await promptForLine(io, `value for ${flag}: `, { isSecret: true })
      : await readSecretLine(io);
  const secret = given === '-' ? await read() : given;
  if (secret === '') throw invalidArgumentError(`${flag} is empty`);
  return secret;
}

async function writeContexts({ env }: Io, { current, contexts }: Contexts): Promise<void> {
  const file = contextsPath(env);
  if (file === null) {
    throw invalidArgumentError('no configuration directory for contexts: set HOME or XDG_CONFIG_HOME');
  }
  await mkdir(path.dirname(file), { recursive: true, mode: 0o700 }).catch((cause: unknown) => {
    throw fileError('IO_FAILED', `failed to write ${file}`, cause);
  });
  await replaceFile(
    { name: file, ifExists: 'overwrite' },
    `${JSON.stringify({ current, contexts: Object.fromEntries(contexts) }, null, 2)}\n`,
  );
}

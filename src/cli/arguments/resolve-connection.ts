/**
 * Decides which cluster a command talks to, and as whom. The first row that applies gives the addresses:
 *
 *   given                     credentials, unless flags give them
 *   --context NAME            the context's, but only for its own addresses; variables are ignored
 *   --endpoints               the variables'; no context is read, so its secrets reach no other cluster
 *   QUORATE_CONTEXT           the variables', or else the context's; QUORATE_ENDPOINTS must agree with it
 *   QUORATE_ENDPOINTS         the variables'
 *   the current context       the variables', or else the context's
 *   QUORATE_CLIENT of a node  the variables'
 *
 * A login in the URL of --endpoints or QUORATE_ENDPOINTS ranks after the flags, and before the variables.
 */
import type { Command } from 'commander';

import { addressesOf, haveSameAddresses } from '../../client/nodejs/contexts.ts';
import { trimFileValue } from '../../input/trim-file-value.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import {
  credentialsFromUrl,
  DEFAULT_ENDPOINTS,
  hasTlsScheme,
  stripUrlCredentials,
} from '../../wire/names/endpoints.ts';
import type { Io } from '../terminal/io.ts';
import { CONNECTION_FIELDS, findContext, type NamedContext, readContexts } from './contexts-file.ts';
import { applyEnvVariables } from './flags.ts';

type ConnectionFlags = Partial<NamedContext> & { readonly context?: string; readonly data?: string };

/**
 * Sets the connection flags of `command` to their final values. It runs before the action of every command.
 */
export async function resolveConnection(command: Command, io: Io): Promise<void> {
  if (!command.options.some(({ long }) => long === '--context')) return;
  const typed = { ...command.opts<ConnectionFlags>() };
  // With `--data`, a command reads a directory instead of a cluster.
  if (typed.data !== undefined) return;
  applyEnvVariables(command, io.env);
  const given = typed.context === undefined ? command.opts<ConnectionFlags>() : typed;
  if ((typed.context ?? typed.endpoints) === undefined) rejectEmptyClusterVariable(io);
  const context = selectContext(typed, given, io);
  const login = selectLogin(typed, given, context);
  const url = withSchemeOf(context, given.endpoints) ?? context.endpoints ?? (await localEndpoint(io));
  if (url === undefined) rejectEtcdctlEndpoints(io);
  const resolved = {
    endpoints: url === undefined ? undefined : stripUrlCredentials(url),
    tls: given.tls ?? context.tls,
    accessToken: login.accessToken === undefined ? undefined : trimFileValue(login.accessToken),
    user: login.user === undefined ? undefined : await withPassword(login.user, io),
  };
  if (resolved.tls !== undefined) {
    const { parseCertificates } = await import('../../client/nodejs/tls-certificates.ts');
    parseCertificates(resolved.tls);
  }
  // The commands that `doctor` prints repeat the flags whose source is `cli`.
  for (const field of CONNECTION_FIELDS) {
    command.setOptionValueWithSource(field, resolved[field], typed[field] === undefined ? 'config' : 'cli');
  }
}

/**
 * Rejects an empty variable that would have selected the cluster. If it counted as unset, the command would
 * run on another cluster, such as that of the current context.
 */
function rejectEmptyClusterVariable({ env }: Io): void {
  const variable = ['QUORATE_ENDPOINTS', 'QUORATE_CONTEXT'].find(
    (each) => env[each] !== undefined && trimFileValue(env[each]) === '',
  );
  if (variable === undefined) return;
  throw invalidArgumentError(`${variable} is set but empty`, 'give it a value, or unset it');
}

/** Rejects the default cluster for a user who has selected another one, but only for etcdctl. */
function rejectEtcdctlEndpoints({ env }: Io): void {
  const urls = trimFileValue(env['ETCDCTL_ENDPOINTS'] ?? '');
  const defaults = addressesOf(DEFAULT_ENDPOINTS);
  const isDefault = (url: string): boolean =>
    defaults.has(url.replace(/^http:\/\//u, '').replace(/^localhost:/u, '127.0.0.1:'));
  if (urls === '' || urls.split(',').every(isDefault)) return;
  throw invalidArgumentError(
    'ETCDCTL_ENDPOINTS is set, but quorate does not read it and would use the default cluster',
    'select the cluster with QUORATE_ENDPOINTS, --endpoints or a context, or unset ETCDCTL_ENDPOINTS',
  );
}

/** Keeps the `quorates://` of a context for other endpoints. Its password would be sent in plaintext. */
function withSchemeOf({ endpoints = '' }: ConnectionFlags, url: string | undefined): string | undefined {
  if (url === undefined || !hasTlsScheme(endpoints)) return url;
  return stripUrlCredentials(url).replace(/^(?:quorates?:\/\/)?/u, 'quorates://');
}

async function localEndpoint({ env }: Io): Promise<string | undefined> {
  const variable = env['QUORATE_CLIENT'] ?? '';
  if (variable === '') return undefined;
  const { containerNodeAddress } = await import('../cluster/local-node.ts');
  return await containerNodeAddress(variable);
}

function urlLoginOf({ endpoints = '' }: ConnectionFlags): ConnectionFlags {
  const user = credentialsFromUrl(endpoints);
  return user === undefined ? {} : { user };
}

function selectContext(typed: ConnectionFlags, given: ConnectionFlags, { env }: Io): Partial<NamedContext> {
  if (typed.context !== undefined) return findContext(readContexts(env), typed.context);
  if (typed.endpoints !== undefined) return {};
  if (given.context === undefined && given.endpoints !== undefined) return {};
  const file = readContexts(env);
  const name = given.context ?? file.current;
  if (name === undefined) return {};
  const context = findContext(file, name);
  if (given.endpoints === undefined || haveSameAddresses(given.endpoints, context.endpoints)) return context;
  const [own, other] = [context.endpoints, given.endpoints].map(stripUrlCredentials);
  throw invalidArgumentError(
    `QUORATE_CONTEXT selects "${name}" (${own}), but QUORATE_ENDPOINTS is ${other}`,
    'unset one of them, or select the cluster with --context or --endpoints',
  );
}

/** Returns the first source with a token or a user. They are alternatives, so one source gives both. */
function selectLogin(
  typed: ConnectionFlags,
  given: ConnectionFlags,
  context: ConnectionFlags,
): ConnectionFlags {
  const hasLogin = ({ accessToken, user }: ConnectionFlags): boolean => (accessToken ?? user) !== undefined;
  const explicit = [typed, urlLoginOf(given), given].find(hasLogin);
  const login = explicit ?? [urlLoginOf(context), context].find(hasLogin) ?? {};
  if (login.accessToken !== undefined && login.user !== undefined) {
    const both = login === typed ? '--access-token or --user' : 'QUORATE_ACCESS_TOKEN or QUORATE_USER';
    throw invalidArgumentError(
      `set either ${login === context ? 'the token or the user of the context' : both}, not both`,
    );
  }
  if (explicit !== undefined || !hasLogin(login) || typed.endpoints === undefined) return login;
  const [foreign] = addressesOf(typed.endpoints).difference(addressesOf(context.endpoints ?? ''));
  if (foreign === undefined) return login;
  throw invalidArgumentError(
    `the credentials of context "${typed.context}" are not sent to ${foreign}, which is not one of its endpoints`,
    'pass --user or --access-token, or change the endpoints with quorate context set',
  );
}

async function withPassword(user: string, io: Io): Promise<string> {
  if (user.includes(':')) return user;
  // The message leaves out the value, which may be a password without its name.
  if (io.stdin.isTTY !== true) {
    const hint = 'prompting for a password requires a terminal on standard input';
    throw invalidArgumentError('--user and QUORATE_USER require NAME:PASSWORD', hint);
  }
  const { promptForLine } = await import('../terminal/prompt.ts');
  return `${user}:${await promptForLine(io, `password for ${user}: `, { isSecret: true })}`;
}

/**
 * Decides which cluster a command talks to, and as whom. The first row that applies gives the addresses:
 *
 *   given                              credentials, unless flags give them
 *   --context NAME                     the context's; variables are ignored
 *   --endpoints or QUORATE_ENDPOINTS   the variables'; no context is read, so its secrets reach no other cluster
 *   QUORATE_CONTEXT, or the current    the variables', or else the context's
 *   QUORATE_CLIENT of a local node     the variables'
 *
 * A login in the URL of --endpoints or QUORATE_ENDPOINTS ranks after the flags, and before the variables.
 */
import type { Command } from 'commander';

import { trimFileValue } from '../../wire/bytes/trim-file-value.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import { credentialsFromUrl, stripUrlCredentials } from '../../wire/names/endpoints.ts';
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
  if ((typed.context ?? typed.endpoints) === undefined) rejectEmptyClusterVariable(given, io);
  const context = selectContext(typed.context, given, io);
  // A token and a password are alternatives, so one source gives both.
  const logins: readonly ConnectionFlags[] = [typed, urlLoginOf(given), given, urlLoginOf(context)];
  const login = logins.find(({ accessToken, user }) => (accessToken ?? user) !== undefined) ?? context;
  const url = given.endpoints ?? context.endpoints ?? (await localEndpoint(io));
  const resolved = {
    endpoints: url === undefined ? undefined : stripUrlCredentials(url),
    tls: given.tls ?? context.tls,
    accessToken: login.accessToken === undefined ? undefined : trimFileValue(login.accessToken),
    user: login.user === undefined ? undefined : await withPassword(login.user, io),
  };
  if (resolved.tls !== undefined) {
    const { parseCertificates } = await import('../../client/tls-certificates.ts');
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
function rejectEmptyClusterVariable({ endpoints, context }: ConnectionFlags, { env }: Io): void {
  if ((endpoints ?? context) !== undefined) return;
  const variable = ['QUORATE_ENDPOINTS', 'QUORATE_CONTEXT'].find((each) => env[each] !== undefined);
  if (variable === undefined) return;
  const hint = 'give it a value, or unset it to use the default cluster';
  throw invalidArgumentError(`${variable} is set but empty`, hint);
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

function selectContext(
  typed: string | undefined,
  given: ConnectionFlags,
  { env }: Io,
): Partial<NamedContext> {
  if (typed === undefined && given.endpoints !== undefined) return {};
  const file = readContexts(env);
  const name = given.context ?? file.current;
  return name === undefined ? {} : findContext(file, name);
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

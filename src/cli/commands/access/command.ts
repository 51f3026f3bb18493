/**
 * Defines `access`, which shows and changes the users, roles, tokens and revoked certificates of a cluster.
 */
import { type Command, Option } from 'commander';

import { UNITS } from '../../../base/units.ts';
import { addClientFlags, addOutputFlag, readClientFlags } from '../../arguments/client-flags.ts';
import { parseFilePath, quantityParser } from '../../arguments/flags.ts';
import { withCliUnavailableHint } from '../../terminal/format-error.ts';
import type { Io } from '../../terminal/io.ts';
import type { AccessContext } from './access-client.ts';
import type { PasswordFlags } from './credential-actions.ts';
import type { ApplyFlags } from './rule-actions.ts';

const MAX_TOKEN_TTL_MS = 99_999 * UNITS.duration.d;

type RuleActions = typeof import('./rule-actions.ts');
type CredentialActions = typeof import('./credential-actions.ts');

export function addAccessCommands(parent: Command, io: Io, setExitCode: (code: number) => void): void {
  const access = parent
    .command('access')
    .summary('Manage users, roles, tokens and revoked certificates')
    .description(
      'Show or change the access rules. Rules are stored in the cluster and apply to all nodes immediately.',
    )
    .addHelpText('after', HELP);
  addRuleCommands(access, io, setExitCode);
  addCredentialCommands(access, io);
}

async function run(
  command: Command,
  io: Io,
  act: (context: AccessContext, actions: RuleActions & CredentialActions) => Promise<void>,
): Promise<void> {
  const actions = { ...(await import('./rule-actions.ts')), ...(await import('./credential-actions.ts')) };
  try {
    await act({ ...readClientFlags(command, io), io }, actions);
  } catch (error) {
    throw withCliUnavailableHint(error);
  }
}

function addRuleCommands(access: Command, io: Io, setExitCode: (code: number) => void): void {
  addClientFlags(access.command('apply'))
    .summary('Apply an access rules file')
    .description(
      'Show a diff, then apply it atomically. Prompts for confirmation on a terminal. Users and roles missing ' +
        'from the file are deleted. Passwords, tokens and revocations not listed in the file are preserved. ' +
        'A file that would change or restore a password or token is rejected.',
    )
    .argument('<FILE>', 'rules file, or - for standard input')
    .option('--dry-run', 'show the diff without applying it')
    .option(
      '--replace-credentials',
      "apply the file's passwords and tokens, even if they were changed or revoked",
    )
    .option('--yes', 'skip the confirmation prompt')
    .action((file: string, flags: ApplyFlags, command: Command) =>
      run(command, io, (context, { applyRules }) => applyRules(context, file, flags)),
    );
  addClientFlags(access.command('export'))
    .summary('Export the access rules')
    .description('Print the access rules in the format accepted by access apply.')
    .option('--credentials', 'include password and token hashes')
    .action((flags: { readonly credentials?: boolean }, command: Command) =>
      run(command, io, (context, { exportRules }) => exportRules(context, flags)),
    );
  addOutputFlag(access.command('check'))
    .summary('Validate an access rules file')
    .description(
      'Validate a rules file offline and print it in export format. Errors include the line and column.',
    )
    .argument('<FILE>', 'rules file, or - for standard input')
    .action((file: string, _flags: object, command: Command) =>
      run(command, io, ({ out }, { checkRules }) => checkRules(out, io, file)),
    );
  addClientFlags(access.command('can'))
    .summary('Check whether a user has a permission')
    .description('Print yes or no with the reason. The exit code is 0 for yes and 1 for no.')
    .argument('<USER>', 'user name')
    .argument('<PERMISSION...>', 'in rule syntax: read config/db, lock nightly, observe, …')
    .option(
      '--file <FILE>',
      'check against this file instead of the cluster; - for standard input',
      parseFilePath,
    )
    .action(
      (user: string, permission: readonly string[], { file }: { readonly file?: string }, command: Command) =>
        run(command, io, async (context, { checkPermission }) =>
          setExitCode(await checkPermission(context, user, permission, file)),
        ),
    );
  addClientFlags(access.command('enable'))
    .summary('Enable access control')
    .description(
      'Require authentication and enforce permissions. Implied by access apply unless the file contains auth off.',
    )
    .action((_flags: object, command: Command) =>
      run(command, io, (context, { enableRules }) => enableRules(context)),
    );
  addClientFlags(access.command('disable'))
    .summary('Disable access control')
    .description(
      'Stop enforcing permissions. With TLS, clients must still authenticate. Users and roles are preserved.',
    )
    .option('--anonymous', 'allow unauthenticated clients, even with TLS')
    .action((flags: { readonly anonymous?: boolean }, command: Command) =>
      run(command, io, (context, { disableRules }) => disableRules(context, flags)),
    );
}

function addCredentialCommands(access: Command, io: Io): void {
  addClientFlags(access.command('password'))
    .summary("Set a user's password")
    .description(
      'Read a new password from the terminal or standard input. Creates the user if needed, and invalidates ' +
        'logins that used the old password.',
    )
    .argument('<USER>', 'user name')
    .addOption(new Option('--remove', 'remove the password').conflicts('print'))
    .option('--print', 'print the hash as a rules file line instead of applying it')
    .action((user: string, flags: PasswordFlags, command: Command) =>
      run(command, io, (context, { setPassword }) => setPassword(context, user, flags)),
    );
  const token = access
    .command('token')
    .summary('Add, list and revoke access tokens')
    .description(
      'An access token authenticates a client without a certificate. The cluster stores only its hash.',
    );
  addClientFlags(token.command('add'))
    .summary('Create an access token')
    .description('Create and print a token. It is shown only once. Creates the user if needed.')
    .argument('<USER>', 'user name')
    .option(
      '--expires <TIME>',
      'token lifetime, such as 12h or 30d; default: no expiration',
      quantityParser('duration', UNITS.duration.s, MAX_TOKEN_TTL_MS),
    )
    .action((user: string, { expires }: { readonly expires?: number }, command: Command) =>
      run(command, io, (context, { addToken }) => addToken(context, user, expires)),
    );
  addClientFlags(token.command('list').alias('ls'))
    .summary('List access tokens')
    .description("List each token's ID, user and expiration time.")
    .action((_flags: object, command: Command) =>
      run(command, io, (context, { listTokens }) => listTokens(context)),
    );
  addClientFlags(token.command('revoke'))
    .summary('Revoke tokens')
    .description('Revoke tokens, and close the connections that use them.')
    .argument('<TOKEN...>', "token, token ID, or user name (all of the user's tokens)")
    .action((names: readonly string[], _flags: object, command: Command) =>
      run(command, io, (context, { revokeTokens }) => revokeTokens(context, names)),
    );
  addClientFlags(access.command('revoke'))
    .summary('Revoke certificates')
    .description(
      'Permanently revoke client, node or intermediate CA certificates, and close connections that use them.',
    )
    .argument('<CERTIFICATE...>', 'certificate file, certificate directory or serial number')
    .option('--yes', 'skip the confirmation prompt')
    .action((names: readonly string[], flags: { readonly yes?: boolean }, command: Command) =>
      run(command, io, (context, { revokeCertificates }) => revokeCertificates(context, names, flags)),
    );
}

const HELP = `
Users authenticate with a client certificate, a token or a password. Example rules file:

  user app      use app/*  read config/*
  user backup   snapshot
  role reader   read *
  user alice    role reader  observe

  read, write, readwrite KEYS    KEYS is one key (config/db), a prefix (config/*), all keys (*) or a range ("a".."c").
                                 Conditional writes, increments and returning previous values also require read
  lock NAME                      use a lock; NAME may be a prefix (jobs/*). Same syntax for election, semaphore, queue
  use KEYS                       readwrite, plus locks, elections, semaphores and queues with matching names
  observe                        status, events, metrics, quorate report, and lists of sessions, leases and fences
  snapshot                       back up all data; includes observe
  all                            everything, including access, members, leadership, drills, compaction and fences

The root user has all permissions, as does the root certificate from quorate certs, regardless of the rules.

Examples:
  quorate access apply access-rules --tls certs/root
  quorate access token add grafana --expires 90d
  quorate access can app write app/7`;

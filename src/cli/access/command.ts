/** Defines `access`, which shows and changes the users, roles, tokens and revoked certificates of a cluster. */
import { type Command, InvalidArgumentError } from 'commander';
import { addClientFlags, addOutputFlag, readClientFlags } from '../command/client-flags.ts';
import { flagWithoutEnv, parseFilePath } from '../command/flags.ts';
import { withCliUnavailableHint } from '../terminal/format-error.ts';
import type { Io } from '../terminal/io.ts';
import type { AccessContext } from './access-client.ts';
import type { PasswordFlags } from './credential-actions.ts';
import type { ApplyFlags } from './rule-actions.ts';

type RuleActions = typeof import('./rule-actions.ts');
type CredentialActions = typeof import('./credential-actions.ts');

export function addAccessCommands(parent: Command, io: Io, setExitCode: (code: number) => void): void {
  const access = parent
    .command('access')
    .summary('manage users, roles, tokens and revoked certificates')
    .description(
      'Show or change who may do what. The rules are part of the cluster, and take effect on all nodes at once.',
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
    .summary('make the rules of the cluster equal to a file')
    .description(
      'Show the difference, and then change all or nothing. On a terminal it asks first. Users and roles that the file ' +
        'lacks are deleted. Passwords, tokens and revocations that it does not mention stay.',
    )
    .argument('<FILE>', 'the rules; - for standard input')
    .addOption(flagWithoutEnv('--dry-run', 'only show the difference'))
    .addOption(flagWithoutEnv('--yes', 'do not ask'))
    .action((file: string, flags: ApplyFlags, command: Command) =>
      run(command, io, (context, { applyRules }) => applyRules(context, file, flags)),
    );
  addClientFlags(access.command('export'))
    .summary('print the rules of the cluster')
    .description('Print the rules in the format that apply reads.')
    .addOption(flagWithoutEnv('--credentials', 'also print the hashes of passwords and tokens'))
    .action((flags: { readonly credentials?: boolean }, command: Command) =>
      run(command, io, (context, { exportRules }) => exportRules(context, flags)),
    );
  addOutputFlag(access.command('check'))
    .summary('find mistakes in a file with rules')
    .description(
      'Print the rules of a file as export would, without a cluster. Errors have their line and column.',
    )
    .argument('<FILE>', 'the rules; - for standard input')
    .action((file: string, _flags: object, command: Command) =>
      run(command, io, ({ out }, { checkRules }) => checkRules(out, io, file)),
    );
  addClientFlags(access.command('can'))
    .summary('tell whether a user may do something')
    .description('Print yes or no, and why. The exit code is 0 for yes and 1 for no.')
    .argument('<USER>', 'the name of the user')
    .argument('<PERMISSION...>', 'as in the rules: read config/db, lock nightly, observe, …')
    .addOption(
      flagWithoutEnv(
        '--file <FILE>',
        'judge by this file instead of the cluster; - for standard input',
        parseFilePath,
      ),
    )
    .action(
      (user: string, permission: readonly string[], { file }: { readonly file?: string }, command: Command) =>
        run(command, io, async (context, { checkPermission }) =>
          setExitCode(await checkPermission(context, user, permission, file)),
        ),
    );
  addClientFlags(access.command('enable'))
    .summary('limit users to their permissions')
    .description(
      'Require a login, and limit users to their permissions. apply does this too, unless the file says auth off.',
    )
    .action((_flags: object, command: Command) =>
      run(command, io, (context, { enableRules }) => enableRules(context)),
    );
  addClientFlags(access.command('disable'))
    .summary('let every client do everything')
    .description(
      'Let every client do everything. With TLS, clients still need a login. The users and roles are kept.',
    )
    .addOption(flagWithoutEnv('--anonymous', 'also with TLS, serve clients without a login'))
    .action((flags: { readonly anonymous?: boolean }, command: Command) =>
      run(command, io, (context, { disableRules }) => disableRules(context, flags)),
    );
}

function addCredentialCommands(access: Command, io: Io): void {
  addClientFlags(access.command('password'))
    .summary('set the password of a user')
    .description(
      'Read a new password from the terminal or standard input. A missing user is added. Logins with the old password end.',
    )
    .argument('<USER>', 'the name of the user')
    .addOption(flagWithoutEnv('--remove', 'remove the password').conflicts('print'))
    .addOption(
      flagWithoutEnv('--print', 'change nothing, but print a line with the hash for a file of rules'),
    )
    .action((user: string, flags: PasswordFlags, command: Command) =>
      run(command, io, (context, { setPassword }) => setPassword(context, user, flags)),
    );
  const token = access
    .command('token')
    .summary('add, list and revoke access tokens')
    .description('An access token logs a client in without a certificate. The cluster stores only its hash.');
  addClientFlags(token.command('add'))
    .summary('print a new token')
    .description('Print a new token for a user. It cannot be shown again. A missing user is added.')
    .argument('<USER>', 'the name of the user')
    .addOption(
      flagWithoutEnv(
        '--expires <TIME>',
        'how long it is valid, such as 12h or 30d; default: until it is revoked',
        parseLifetime,
      ),
    )
    .action((user: string, { expires }: { readonly expires?: number }, command: Command) =>
      run(command, io, (context, { addToken }) => addToken(context, user, expires)),
    );
  addClientFlags(token.command('list').alias('ls'))
    .summary('list the tokens')
    .description('List the id, the user and the expiry of each token.')
    .action((_flags: object, command: Command) =>
      run(command, io, (context, { listTokens }) => listTokens(context)),
    );
  addClientFlags(token.command('revoke'))
    .summary('revoke tokens')
    .description('Revoke tokens, and close the connections that use them.')
    .argument('<TOKEN...>', 'a token, its id, or a user for all of its tokens')
    .action((names: readonly string[], _flags: object, command: Command) =>
      run(command, io, (context, { revokeTokens }) => revokeTokens(context, names)),
    );
  addClientFlags(access.command('revoke'))
    .summary('revoke certificates')
    .description(
      'Revoke certificates of clients, nodes or intermediate CAs for good, and close the connections that use them.',
    )
    .argument('<CERTIFICATE...>', 'a file, a directory of quorate certs, or a serial number')
    .addOption(flagWithoutEnv('--yes', 'do not ask'))
    .action((names: readonly string[], flags: { readonly yes?: boolean }, command: Command) =>
      run(command, io, (context, { revokeCertificates }) => revokeCertificates(context, names, flags)),
    );
}

const UNIT_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

function parseLifetime(text: string): number {
  const [, count, unit = ''] = /^([1-9]\d{0,4})([smhd])$/u.exec(text) ?? [];
  if (count === undefined) throw new InvalidArgumentError('it must be a time like 90s, 15m, 12h or 30d.');
  return Number(count) * (UNIT_MS[unit] ?? 0);
}

const HELP = `
A user is the name in a client's certificate, or logs in with a token or a password. A file of rules:

  user app      use app/*  read config/*
  user backup   snapshot
  role reader   read *
  user alice    role reader  observe

  read, write, readwrite KEYS    KEYS is one key (config/db), a prefix (config/*), all keys (*) or a range ("a".."c").
                                 Conditions, previous values and counters also need read
  lock NAME                      likewise election, semaphore and queue; NAME may be a prefix (jobs/*)
  use KEYS                       readwrite, and the locks, elections, semaphores and queues of these names
  observe                        status, events, metrics, quorate report, and lists of sessions, leases and fences
  snapshot                       save all data; includes observe
  all                            everything, including access, members, leadership, drills, compaction and fences

The user root has all permissions. So has the certificate root of quorate certs, whatever the rules say.

Examples:
  quorate access apply access-rules --tls certs/root
  quorate access token add grafana --expires 90d
  quorate access can app write app/7`;

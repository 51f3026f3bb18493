/** Defines `context …`. */
import { type Command, InvalidArgumentError } from 'commander';
import { addOutputFlag, type ClientFlags, createOutput } from '../command/client-flags.ts';
import type { NamedContext } from '../command/contexts-file.ts';
import { applyEnvVariables, flagWithoutEnv, parseDirectoryPath } from '../command/flags.ts';
import type { Io } from '../terminal/io.ts';

export function addContextCommands(parent: Command, io: Io): void {
  const context = parent
    .command('context')
    .summary('give names to clusters, with their addresses and credentials')
    .description(
      'Keep the addresses and credentials of clusters under names, in quorate/contexts.json below XDG_CONFIG_HOME or ' +
        '~/.config. Only you can read that file; it is not encrypted.',
    )
    .addHelpText('after', CONTEXT_HELP);
  context
    .command('set')
    .summary('make or replace a context')
    .description('Make a context, or replace all of it. Only the flags are stored, and no variables.')
    .argument('<NAME>', '', parseName)
    .requiredOption('--endpoints <URL>', 'addresses of the nodes')
    .addOption(flagWithoutEnv('--tls <DIR>', 'the directory with the certificates', parseDirectoryPath))
    .addOption(
      flagWithoutEnv('--access-token <TOKEN>', 'a token, or - to read it from standard input').conflicts(
        'user',
      ),
    )
    .addOption(
      flagWithoutEnv(
        '--user <NAME[:PASSWORD]>',
        'a login, or - to read it from standard input. Without PASSWORD, each command asks for it',
      ),
    )
    .action(async (name: string, flags: NamedContext) => {
      await (await import('./actions.ts')).setContext(io, name, flags);
    });
  context
    .command('use')
    .summary('make a context the current one')
    .description('Make a context the one that commands use if they name no context and no endpoints.')
    .argument('[NAME]')
    .addOption(flagWithoutEnv('--none', 'have no current context'))
    .action(async (name: string | undefined, { none = false }: { none?: boolean }, command: Command) => {
      if (none !== (name === undefined)) command.error('error: give either NAME or --none');
      await (await import('./actions.ts')).useContext(io, name);
    });
  addOutputFlag(context.command('list').alias('ls'))
    .summary('list the contexts, without their secrets')
    .action(async (_flags: object, command: Command) => {
      applyEnvVariables(command, io.env);
      await (await import('./actions.ts')).listContexts(
        io,
        createOutput(io, command.opts<ClientFlags>().output),
      );
    });
  context
    .command('remove')
    .summary('delete a context')
    .argument('<NAME>')
    .action(async (name: string) => await (await import('./actions.ts')).removeContext(io, name));
}

function parseName(text: string): string {
  if (/^\w[\w.-]{0,63}$/u.test(text)) return text;
  throw new InvalidArgumentError('it must be at most 64 letters, digits, dots, dashes or underscores.');
}

const CONTEXT_HELP = `
A command takes its cluster from the first of these that is given. A flag always replaces what a context says.
  --context NAME                     that context; the variables for addresses and credentials are ignored
  --endpoints or QUORATE_ENDPOINTS   no context, so the secrets of one cluster are never sent to another
  QUORATE_CONTEXT                    that context; variables replace its credentials
  quorate context use NAME           likewise

Examples:
  quorate context set prod --endpoints 10.0.0.1:7400,10.0.0.2:7400 --tls certs/client
  quorate context set staging --endpoints staging:7400 --user alice
  quorate --context prod get config/color
  quorate context use staging`;

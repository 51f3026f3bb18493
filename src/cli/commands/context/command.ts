/** Defines `context …`. */
import { type Command, InvalidArgumentError, Option } from 'commander';

import { addOutputFlag, type ClientFlags, createOutput } from '../../arguments/client-flags.ts';
import { applyEnvVariables, choiceParser, parseDirectoryPath } from '../../arguments/flags.ts';
import type { Io } from '../../terminal/io.ts';
import type { ContextChanges } from './actions.ts';

export function addContextCommands(parent: Command, io: Io): void {
  const context = parent
    .command('context')
    .summary('Manage named cluster endpoints and credentials')
    .description(
      'Store cluster endpoints and credentials as named contexts in quorate/contexts.json under XDG_CONFIG_HOME ' +
        'or ~/.config. The file is readable only by its owner and is not encrypted.',
    )
    .addHelpText('after', CONTEXT_HELP);
  context
    .command('set')
    .summary('Create or update a context')
    .description(
      'Create or update a context. Omitted fields keep their values. Only flags are stored; environment variables are ignored.',
    )
    .argument('<NAME>', '', parseName)
    .option('--endpoints <URL>', 'node addresses; required for a new context')
    .option('--tls <DIR>', 'certificate directory', parseDirectoryPath)
    .addOption(
      new Option('--access-token <TOKEN>', 'access token, or - to read it from standard input').conflicts(
        'user',
      ),
    )
    .option(
      '--user <NAME[:PASSWORD]>',
      'credentials, or - to read them from standard input. If PASSWORD is omitted, each command prompts',
    )
    .option('--unset <FIELD>', 'remove tls, access-token or user; can be repeated', parseUnset)
    .action(async (name: string, flags: ContextChanges) => {
      await (await import('./actions.ts')).setContext(io, name, flags);
    });
  context
    .command('use')
    .summary('Set the current context')
    .description('Set the context to use when a command specifies neither a context nor endpoints.')
    .argument('[NAME]')
    .option('--none', 'clear the current context')
    .action(async (name: string | undefined, { none = false }: { none?: boolean }, command: Command) => {
      if (none !== (name === undefined)) command.error('error: specify either NAME or --none');
      await (await import('./actions.ts')).useContext(io, name);
    });
  addOutputFlag(context.command('list').alias('ls'))
    .summary('List contexts, omitting secrets')
    .action(async (_flags: object, command: Command) => {
      applyEnvVariables(command, io.env);
      await (await import('./actions.ts')).listContexts(
        io,
        createOutput(io, command.opts<ClientFlags>().output),
      );
    });
  context
    .command('remove')
    .summary('Delete a context')
    .argument('<NAME>')
    .action(async (name: string) => await (await import('./actions.ts')).removeContext(io, name));
}

function parseUnset(text: string, earlier: readonly string[] = []): readonly string[] {
  return [...earlier, choiceParser('tls', 'access-token', 'user')(text)];
}

function parseName(text: string): string {
  if (/^\w[\w.-]{0,63}$/u.test(text)) return text;
  throw new InvalidArgumentError('it must be at most 64 letters, digits, dots, dashes or underscores.');
}

const CONTEXT_HELP = `
The cluster is selected in this order of precedence. Flags always override context values.
  --context NAME             that context; endpoint and credential environment variables are ignored
  --endpoints                no context, so stored credentials are never sent to another cluster
  QUORATE_CONTEXT            that context; environment variables override its credentials
  QUORATE_ENDPOINTS          no context. If QUORATE_CONTEXT is set too, their addresses must be the same
  quorate context use NAME   that context, if neither variable is set; environment variables override its credentials

Examples:
  quorate context set prod --endpoints 10.0.0.1:7400,10.0.0.2:7400 --tls certs/client
  quorate context set staging --endpoints staging:7400 --user alice
  quorate --context prod get config/color
  quorate context use staging`;

/** Generates docs/reference/commands.md from the table of commands: each section is the help of a command. */
import type { Command, Option } from 'commander';

import { addClientFlags } from '../../../src/cli/arguments/client-flags.ts';
import { defaultCommandOf } from '../../../src/cli/arguments/command-words.ts';
import { buildProgram } from '../../../src/cli/program.ts';
import { toFlagName } from '../../../src/server/config/flag-and-env-names.ts';
import { SETTINGS } from '../../../src/server/config/setting-definitions.ts';
import { fakeIo } from '../../unit/cli/fake-io.ts';

const INTRODUCTION = `# Commands

The same text is available from \`quorate COMMAND --help\`. See [The command line](../guide/cli.md) for contexts, output, export and completion.`;

export function commandsPage(): string {
  const program = buildProgram(fakeIo(), () => {});
  const shared = addClientFlags(program.createCommand()).options;
  const rows = visibleCommands(program).map(
    (command) => `| [\`${command.name()}\`](#${command.name()}) | ${command.summary()} |`,
  );
  const flags = shared.map(({ flags: name, description }) => `| \`${name}\` | ${description} |`);
  return `${[
    INTRODUCTION,
    ['| Command | Description |', '|---|---|', ...rows].join('\n'),
    '## Shared options',
    'Each command lists the shared options it supports. Environment variables are shown in brackets.',
    ['| Option | Description |', '|---|---|', ...flags].join('\n'),
    ...visibleCommands(program).flatMap((command) => sections(command, [command.name()], shared)),
  ].join('\n\n')}\n`;
}

function visibleCommands(parent: Command): readonly Command[] {
  return parent
    .createHelp()
    .visibleCommands(parent)
    .filter((each) => each.name() !== 'help');
}

function sections(command: Command, path: readonly string[], shared: readonly Option[]): readonly string[] {
  // The help of a group includes that of its default command.
  const implied = defaultCommandOf(command);
  const { options } = implied ?? command;
  const common = options.filter((own) =>
    shared.some(({ flags, description }) => flags === own.flags && description === own.description),
  );
  const all = SETTINGS.map(({ key }) => command.options.find(({ long }) => long === toFlagName(key)));
  const settings = all.includes(undefined) ? [] : all;
  const names = common.map(({ long }) => `\`${long}\``).join(', ');
  let help = '';
  command
    .configureHelp({
      visibleOptions: () => options.filter((each) => ![...common, ...settings].includes(each)),
    })
    .configureOutput({ writeOut: (text) => void (help += text) })
    .outputHelp();
  return [
    `${'#'.repeat(path.length + 1)} ${path.join(' ')}`,
    `\`\`\`text\n${help.trimEnd().replaceAll(/ +$/gmu, '')}\n\`\`\``,
    ...(common.length === 0 ? [] : [`Shared options: ${common.length === shared.length ? 'all' : names}.`]),
    ...(settings.length === 0 ? [] : ['Every [setting](settings.md) is also available as an option.']),
    ...visibleCommands(command)
      .filter((each) => each !== implied)
      .flatMap((each) => sections(each, [...path, each.name()], shared)),
  ];
}

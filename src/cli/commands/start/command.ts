/**
 * Defines `start` and `config print`. Their flags are generated from the table of settings, so none can be
 * missing.
 */
import { type Command, Option } from 'commander';

import { toEnvName, toFlagName } from '../../../server/config/flag-and-env-names.ts';
import { SETTINGS } from '../../../server/config/setting-definitions.ts';
import type { SettingRow } from '../../../server/config/setting-types.ts';
import type { SettingsInput } from '../../../server/config/sources.ts';
import { dockerImageOf } from '../../../server/config/start-hints.ts';
import { addOutputFlag, type ClientFlags, createOutput } from '../../arguments/client-flags.ts';
import { rejectEtcdVariables } from '../../arguments/etcd-flags.ts';
import { applyEnvVariables, envFlag } from '../../arguments/flags.ts';
import { shortenHelp } from '../../arguments/short-help.ts';
import type { ExitCode } from '../../terminal/exit-codes.ts';
import type { Io } from '../../terminal/io.ts';

const GROUPS: Readonly<Record<SettingRow['group'], string>> = {
  node: 'Node:',
  listening: 'Addresses:',
  security: 'Access:',
  timing: 'Timing:',
  limits: 'Limits:',
  history: 'History:',
};

/**
 * The options that the help shows without `--all`: the ten usual settings, and the options that are no
 * settings.
 */
const USUAL_OPTIONS = new Set(
  'id data cluster peers standalone zone log-level client advertise tls config output'.split(' '),
);

export function addStartCommand(parent: Command, io: Io, setExitCode: (code: ExitCode) => void): Command {
  const command = parent
    .command('start')
    .summary('Start a node')
    .description(
      'Run one node in the foreground. When it is ready, it prints one JSON line with "event":"ready" on standard ' +
        'output; its log goes to standard error. SIGTERM or Ctrl-C stops it gracefully (a leader first transfers ' +
        'leadership). A second signal stops it immediately.',
    );
  addSettingFlags(command);
  command
    .addOption(
      new Option('--exit-with-parent', 'exit when the parent process closes file descriptor 3').hideHelp(),
    )
    .addHelpText('after', START_HELP)
    .action(async (flags: Readonly<Record<string, unknown>>) => {
      const { exitWithParent = false, config: _config, ...settingFlags } = flags;
      const [{ runStart }, { commandLineOf }, { readNextSettings }] = await Promise.all([
        import('./start.ts'),
        import('./recovery-hints.ts'),
        import('./next-settings.ts'),
      ]);
      const input = await readSettingsInput(command, io, settingFlags);
      const { config } = command.opts<{ config?: string }>();
      setExitCode(
        await runStart(input, io, {
          exitWithParent: exitWithParent === true,
          invocation: { commandLine: commandLineOf(command), image: dockerImageOf(io.env) },
          readNextSettings: () => readNextSettings(input, config),
        }),
      );
    });
  return command;
}

export function addConfigCommands(parent: Command, io: Io): Command {
  const config = parent.command('config').summary('Show settings').description('Show settings.');
  const print = config
    .command('print')
    .summary('Print every setting with its value and source')
    .description('Print every node setting with its value and source, without starting the node.');
  addSettingFlags(addOutputFlag(print))
    .addHelpText(
      'after',
      '\nExamples:\n  quorate config print\n  quorate config print --config n1.json -o json',
    )
    .action(async (flags: Readonly<Record<string, unknown>>) => {
      const { config: _config, output: _output, ...settingFlags } = flags;
      const input = await readSettingsInput(print, io, settingFlags);
      const { printSettings } = await import('./print-settings.ts');
      await printSettings(input, createOutput(io, print.opts<ClientFlags>().output));
    });
  return config;
}

function addSettingFlags(command: Command): Command {
  const file = envFlag(
    '--config <FILE>',
    'JSON configuration file, or - for standard input; quorate config print lists the keys',
  );
  command.addOption(file.helpGroup(GROUPS.node));
  for (const row of SETTINGS) {
    const { key, metavar, group, about } = row;
    const usage = metavar === '' ? `${toFlagName(key)} [BOOLEAN]` : `${toFlagName(key)} <${metavar}>`;
    command.addOption(
      new Option(usage, `${about}${describeDefault(row)} [${toEnvName(key)}]`).helpGroup(GROUPS[group]),
    );
  }
  return shortenHelp(
    command,
    { visibleOptions: ({ options }) => options.filter((each) => USUAL_OPTIONS.has(each.name())) },
    'Only common settings are shown. See quorate help start --all for other addresses, auditing, timing, limits and history.',
  );
}

function describeDefault({ fallback }: SettingRow): string {
  if (fallback.type === 'required') return '';
  const text = fallback.type === 'value' ? fallback.value : fallback.from;
  return text === '' ? '' : ` Default: ${text}.`;
}

async function readSettingsInput(
  command: Command,
  io: Io,
  flags: Readonly<Record<string, unknown>>,
): Promise<SettingsInput> {
  rejectEtcdVariables(io.env);
  applyEnvVariables(command, io.env);
  const { readSettingsFile } = await import('../../../server/config/resolve.ts');
  const { config } = command.opts<{ config?: string }>();
  if (config === undefined) return { flags, env: io.env, file: null };
  const { withRereadableFile } = await import('../../terminal/files.ts');
  return { flags, env: io.env, file: await withRereadableFile(io, config, null, readSettingsFile) };
}

const START_HELP = `
Every setting can also be given as an environment variable or in the configuration file. Flags
override variables, and variables override the file. Exit codes: 0 stopped, 1 failed
(ADDRESS_IN_USE, DATA_LOCKED, DATA_DIR_UNUSABLE, WRONG_CLUSTER, …), 2 invalid settings, 4 node ID
already in use (MEMBER_RUNNING), 7 disk failure or corrupt data (IO_FAILED, CORRUPT).

If a listen address, host name, certificate or other required file is unavailable, the node
retries for one minute, unless run interactively, then exits with code 1 (RESOURCE_UNAVAILABLE).

A node with an empty data directory waits to be bootstrapped or to join a cluster. For a new
cluster, start all nodes and run quorate init once. --standalone instead bootstraps a persistent
single-node cluster. A node with missing or corrupt data rejoins automatically if the others have
quorum: start it with its existing configuration, without init. Never start a node on an older
copy of its data; use an empty directory.

Examples:
  quorate start --id n1 --data /var/lib/quorate --cluster prod --tls /etc/quorate \\
    --peers n1=10.0.0.1:7401,n2=10.0.0.2:7401,n3=10.0.0.3:7401 --client 10.0.0.1:7400
  quorate start --config n1.json --log-level debug
  quorate start --standalone --data data`;

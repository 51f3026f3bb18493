/** Defines `access`, which validates a file of access rules and shows what the rules allow a given client to do. */
import type { Command } from 'commander';
import { addOutputFlag, createOutput } from '../command/client-flags.ts';
import type { ClientFlags } from '../command/client-flags.ts';
import { applyEnvVariables, parseFilePath, envFlag } from '../command/flags.ts';
import type { Io } from '../terminal/io.ts';

type AccessFlags = ClientFlags & { readonly accessRules?: string };

export function addAccessCommands(parent: Command, io: Io, setExitCode: (code: number) => void): void {
  const access = parent
    .command('access')
    .summary('check the rules that say which principal may do what')
    .description(
      'Check a file of access rules (the accessRules setting). Nodes reload the file when it changes, and keep the ' +
        'last valid rules if it contains an error.',
    )
    .addHelpText('after', HELP);
  const check = access
    .command('check')
    .summary('find mistakes in a file with access rules')
    .description('Print what each principal may do. Errors are reported with their line and column.')
    .argument('<FILE>', '', parseFilePath);
  addOutputFlag(check).action(async (file: string) => {
    applyEnvVariables(check, io.env);
    const { validateAndPrintRules } = await import('./actions.ts');
    await validateAndPrintRules(createOutput(io, check.opts<AccessFlags>().output), file);
  });
  const can = access
    .command('can')
    .summary('tell whether a principal may do something')
    .description('Print yes or no, and why. The exit code is 0 for yes and 1 for no.')
    .argument('<PRINCIPAL>', 'cert:NAME, token:NAME or address:ADDRESS')
    .argument('<RIGHT...>', 'as in the rules: read config/db, lock nightly, observe, …')
    .addOption(envFlag('--access-rules <FILE>', 'the rules file', parseFilePath).makeOptionMandatory(false));
  addOutputFlag(can).action(async (principal: string, right: readonly string[]) => {
    applyEnvVariables(can, io.env);
    const { accessRules, output } = can.opts<AccessFlags>();
    const { checkPermission } = await import('./actions.ts');
    setExitCode(await checkPermission(createOutput(io, output), accessRules, principal, right));
  });
}

const HELP = `
Each line names a principal, followed by its rights. Several lines for one principal add up. An unlisted principal has no rights.

  # Who may do what.
  cert:app       read config/*  readwrite builds/*  lock nightly
  token:backup   snapshot
  token:grafana  observe
  cert:ops       all

  read, write, readwrite KEYS    KEYS is one key (config/db), a prefix (config/*) or all keys (*). Conditions,
                                 previous values and counters also need read
  lock NAME                      likewise election, semaphore, barrier and queue; NAME may be a prefix (jobs/*)
  observe                        status, events, metrics, quorate report, and lists of sessions, leases and fences
  snapshot                       save all data; includes observe
  all                            everything, including members, leadership, drills, compaction and fences

Example:
  quorate access check access-rules
  quorate access can cert:app write builds/7 --access-rules access-rules`;

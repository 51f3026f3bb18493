/** Defines `access`, which validates a file of access rules and shows what the rules allow a given client to do. */
import type { Command } from 'commander';
import { addOutputFlag, outputFor } from '../command/client-session.ts';
import type { ClientFlags } from '../command/client-session.ts';
import { applyVariables, filePath, flag } from '../command/flags.ts';
import type { Io } from '../terminal/io.ts';

type AccessFlags = ClientFlags & { readonly accessRules?: string };

export function addAccess(parent: Command, io: Io, ends: (code: number) => void): void {
  const access = parent
    .command('access')
    .summary('check the rules that say which caller may do what')
    .description(
      'Check the file that the nodes have as accessRules. They read it again when it changes, and keep the last valid ' +
        'rules if it has a mistake.',
    )
    .addHelpText('after', HELP);
  const check = access
    .command('check')
    .summary('find mistakes in a file with access rules')
    .description('Print what each caller may do. A mistake is named with its line and column.')
    .argument('<FILE>', '', filePath);
  addOutputFlag(check).action(async (file: string) => {
    applyVariables(check, io.env);
    const { checkRules } = await import('./actions.ts');
    await checkRules(outputFor(io, check.opts<AccessFlags>().output), file);
  });
  const can = access
    .command('can')
    .summary('tell whether a caller may do something')
    .description('Print yes or no, and why. The exit code is 0 for yes and 1 for no.')
    .argument('<CALLER>', 'cert:NAME, token:NAME or address:ADDRESS')
    .argument('<RIGHT...>', 'as in the rules: read config/db, lock nightly, observe, …')
    .addOption(flag('--access-rules <FILE>', 'the rules', filePath).makeOptionMandatory(false));
  addOutputFlag(can).action(async (caller: string, right: readonly string[]) => {
    applyVariables(can, io.env);
    const { accessRules, output } = can.opts<AccessFlags>();
    const { answerCan } = await import('./actions.ts');
    ends(await answerCan(outputFor(io, output), accessRules, caller, right));
  });
}

const HELP = `
A line names a caller and then what it may do. If several lines name it, they add up. A caller that no line names may do nothing.

  # Who may do what.
  cert:app       read config/*  readwrite builds/*  lock nightly
  token:backup   snapshot
  token:grafana  observe
  cert:ops       all

  read, write, readwrite KEYS    config/db is one key, config/* all that begin with config/, * all keys. Conditions,
                                 previous values and counters need read as well
  lock NAME                      and so for election, semaphore, barrier and queue; also jobs/*
  observe                        status, events, metrics, quorate report, and lists of sessions, leases and fences
  snapshot                       save all data; includes observe
  all                            everything, also members, leadership, drills, compaction and fences

Example:
  quorate access check access-rules
  quorate access can cert:app write builds/7 --access-rules access-rules`;

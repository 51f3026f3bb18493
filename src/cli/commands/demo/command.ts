import { type Command, Option } from 'commander';

import { addOutputFlag } from '../../arguments/client-flags.ts';
import { readContexts } from '../../arguments/contexts-file.ts';
import { applyEnvVariables, integerParser, parseDirectoryPath } from '../../arguments/flags.ts';
import type { ExitCode } from '../../terminal/exit-codes.ts';
import type { Io } from '../../terminal/io.ts';
import type { DemoFlags } from './demo.ts';

export const MAX_DEMO_NODES = 9;

export function addDemoCommand(parent: Command, io: Io, setExitCode: (code: ExitCode) => void): Command {
  const command = parent
    .command('demo')
    .summary('Start a local demo cluster with an interactive shell')
    .description(
      'Start a local cluster with one process per node, and open a shell that reads from a terminal or pipe. ' +
        'With --no-shell, print one JSON line when the cluster is ready and run until SIGTERM. Stopped nodes are ' +
        'not restarted automatically.',
    )
    .option('--nodes <N>', 'number of nodes; default 3', integerParser(1, MAX_DEMO_NODES))
    .addOption(
      new Option('--sites', 'start five nodes in two sites a and b, with a witness in zone c').conflicts(
        'nodes',
      ),
    )
    .option(
      '--port <PORT>',
      'first client port, incremented by 10 per node; peer ports are one higher, and the console uses PORT + 2; default 7400',
      integerParser(1, 65_535),
    )
    .option(
      '--data <DIR>',
      'persist data in this directory; default: a temporary directory',
      parseDirectoryPath,
    )
    .option('--no-shell', 'skip the shell: print a line when ready, then run until SIGTERM');
  return addOutputFlag(command)
    .addHelpText('after', DEMO_HELP)
    .action(async () => {
      applyEnvVariables(command, io.env);
      warnOfCurrentContext(io);
      const { runDemo } = await import('./demo.ts');
      setExitCode(await runDemo(command.opts<DemoFlags>(), io));
    });
}

/**
 * The demo invites the user to type commands in another terminal, and those would reach the context's
 * cluster.
 */
function warnOfCurrentContext({ env, stderr }: Io): void {
  try {
    const name = (env['QUORATE_CONTEXT'] ?? '') || readContexts(env).current;
    if (name !== undefined) {
      stderr.write(`note: outside this demo, commands use the context ${name} unless --endpoints is set\n`);
    }
  } catch {
    // Those commands report a corrupt file themselves, and send nothing.
  }
}

const DEMO_HELP = `
Examples:
  quorate demo
  quorate demo --nodes 5 --data ./my-cluster
  quorate demo --sites          # then: status · partition a · status · heal
  printf 'put a 1\\nkill leader\\nget a\\n' | quorate demo

In the shell: put, get, delete, scan, increment, touch, history, revert, watch, txn, lease, fence, session, compact, resolve,
drill FAULT, report, status, doctor, placement, transfer [NODE], kill NODE, restart NODE, partition NODE, heal, help, exit.
NODE is n1, n2, …, leader, or a zone. Ctrl-C cancels the running command; at an empty prompt, it stops the demo.
In a script, all commands run even if one fails. The exit code is that of the first failed command.`;

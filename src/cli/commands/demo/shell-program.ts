/**
 * The commands of the demo's shell: the client commands of the command line, and some that control the demo.
 */
import type { Command } from 'commander';

import { systemClock } from '../../../base/system-clock.ts';
import { sleep } from '../../../base/wait.ts';
import type { Db } from '../../../client/index.ts';
import { diagnose } from '../../../health/diagnose.ts';
import { DEFAULT_TIMEOUT_MS } from '../../../wire/defaults.ts';
import { invalidArgumentError, type QuorateError } from '../../../wire/errors.ts';
import { addOutputFlag, type ClientFlags, createOutput } from '../../arguments/client-flags.ts';
import { findCommand } from '../../arguments/command-words.ts';
import { createRootCommand } from '../../arguments/commander-setup.ts';
import type { RunWithClient } from '../../arguments/context.ts';
import { shortenHelp } from '../../arguments/short-help.ts';
import { printStatus } from '../../cluster/status-table.ts';
import { hasColor } from '../../terminal/format-error.ts';
import type { Io } from '../../terminal/io.ts';
import { Output, type OutputFormat } from '../../terminal/output.ts';
import { addDataCommands } from '../data/commands.ts';
import { pollUntilFindingsStable, printDiagnosis } from '../doctor/doctor.ts';
import { addDrillCommands } from '../drill/command.ts';
import { addPlacementCommands } from '../placement/command.ts';
import { transferLeadership } from '../transfer/transfer.ts';
import type { DemoCluster } from './demo-cluster.ts';
import type { NodeProcess } from './node-process.ts';

export interface ShellContext {
  readonly cluster: DemoCluster;
  readonly db: Db;
  readonly io: Io;
  readonly format: OutputFormat | undefined;
  /** Prints a progress or status message on standard error. */
  readonly printNotice: (line: string) => void;
  readonly exitShell: () => void;
  /** Aborts when the user cancels the command, or the shell closes. */
  readonly signal: AbortSignal;
  readonly isTerminal: boolean;
}

export const SHELL_COMMANDS: readonly string[] =
  'put get delete scan increment touch history revert watch txn lease fence session compact resolve drill report status doctor placement transfer kill restart partition heal help exit'.split(
    ' ',
  );

/** The commands that `help` lists without `--all`, in this order. They fit a terminal of 80 by 24. */
const COMMON_COMMANDS = 'kill restart partition heal status doctor put get delete scan watch exit'.split(' ');

const RESTART_MESSAGES = {
  ready: 'is running again',
  'no-quorum': 'is running and waiting for quorum',
  timeout: 'is running, but not ready yet; run doctor for details',
};

const NODE_NAMES = 'n1, n2, …, leader, or a zone';

export function buildShellProgram(context: ShellContext): Command {
  const program: Command = createRootCommand('shell', context.io)
    .helpCommand('help [COMMAND]', 'List commands, or show help for a command')
    .configureHelp({ commandUsage: (command) => usageOf(command, program) });
  const run: RunWithClient = async (command, use) => {
    const out = createCommandOutput(command, context);
    const stdin = (): Promise<never> => Promise.reject(missingInputError(command.name()));
    await use({
      db: context.db,
      connection: { endpoints: context.cluster.url },
      timeoutMs: DEFAULT_TIMEOUT_MS,
      out,
      stdin,
      progress: out.progress,
      printNotice: context.printNotice,
      interrupt: context.isTerminal ? context.signal : null,
      setExitCode: () => {},
    });
  };
  addDataCommands(program, run).forEach(addOutputFlag);
  addDrillCommands(program, run).forEach(addOutputFlag);
  addStatusCommand(program, context);
  addDoctorCommand(program, context);
  addPlacementCommands(program, (command, use) =>
    use({
      connection: { endpoints: context.cluster.url },
      timeoutMs: DEFAULT_TIMEOUT_MS,
      out: createCommandOutput(command, context),
      warn: context.printNotice,
    }),
  ).forEach(addOutputFlag);
  addTransferCommand(program, context);
  addKillCommand(program, context);
  addRestartCommand(program, context);
  addPartitionCommands(program, context);
  program.command('exit').alias('quit').description('Stop the cluster and exit').action(context.exitShell);
  // Disable the top-level `--help` only after all commands are added. Otherwise they would lose their
  // `--help` too.
  return program.helpOption(false);
}

/** Limits the help of a shell program to the faults and the basic key commands. */
export function shortenShellHelp(program: Command): void {
  shortenHelp(
    program,
    {
      commandUsage: () => usageOf(program, program),
      visibleCommands: () => COMMON_COMMANDS.flatMap((name) => findCommand(program, name) ?? []),
    },
    `NODE is ${NODE_NAMES}.\nType help COMMAND for details, or help --all for all commands.`,
  );
}

function usageOf(command: Command, program: Command): string {
  return command === program ? 'COMMAND …' : `${command.name()} ${command.usage()}`;
}

function createCommandOutput(command: Command, { io, format, signal }: ShellContext): Output {
  const wanted = command.opts<ClientFlags>().output ?? format;
  const color = hasColor(io.stdout, io.env);
  return new Output(io.stdout, { format: createOutput(io, wanted).format, color, lines: true, signal });
}

function missingInputError(command: string): QuorateError {
  const hint = command === 'put' ? 'put KEY VALUE' : `${command} FILE`;
  return invalidArgumentError(`${command} cannot read standard input in the demo shell`, hint);
}

function addStatusCommand(program: Command, context: ShellContext): void {
  addOutputFlag(program.command('status'))
    .description("Show the leader and each node's status")
    .action(async (_flags: object, command: Command) => {
      const report = await context.cluster.fetchReport();
      await printStatus(createCommandOutput(command, context), report, diagnose(report));
    });
}

function addDoctorCommand(program: Command, context: ShellContext): void {
  addOutputFlag(program.command('doctor'))
    .description('Diagnose cluster problems and suggest fixes')
    .action(async (_flags: object, command: Command) => {
      if (context.isTerminal) context.printNotice('checking; this can take 10 s after a node has started');
      const diagnosis = await pollUntilFindingsStable(
        () => context.cluster.fetchReport(),
        (ms) => sleep(systemClock, ms, context.signal),
      );
      await printDiagnosis(createCommandOutput(command, context), diagnosis);
    });
}

function addTransferCommand(program: Command, context: ShellContext): void {
  addOutputFlag(program.command('transfer'))
    .description('Transfer leadership without failing requests')
    .argument('[NODE]', 'n1, n2, …; default: the most up-to-date node')
    .option('--to <NODE>', 'same as the NODE argument')
    .action(async (name: string | undefined, { to = name }: { readonly to?: string }, command: Command) => {
      const connection = { endpoints: context.cluster.url };
      const report = await context.cluster.fetchReport();
      context.signal.throwIfAborted();
      await transferLeadership(
        createCommandOutput(command, context),
        connection,
        report,
        to,
        DEFAULT_TIMEOUT_MS,
      );
    });
}

function addKillCommand(program: Command, { cluster, printNotice, signal }: ShellContext): void {
  program
    .command('kill')
    .description('Simulate a node crash with SIGKILL')
    .argument('<NODE...>', NODE_NAMES)
    .action(async (names: readonly string[]) => {
      await cluster.refreshMembership();
      for (const name of names) {
        const role = name === 'leader' ? '; it was the leader' : '';
        const kill = async (node: NodeProcess): Promise<string> => {
          if (!node.alive) return `${node.id} is already stopped`;
          signal.throwIfAborted();
          await node.kill();
          return `${node.id} killed${role}; run restart ${node.id} to start it`;
        };
        for (const line of await Promise.all((await cluster.select(name)).map(kill))) printNotice(line);
      }
    });
}

function addRestartCommand(program: Command, { cluster, printNotice, signal }: ShellContext): void {
  program
    .command('restart')
    .description('Restart running or stopped nodes')
    .argument('<NODE...>', NODE_NAMES)
    .action(async (names: readonly string[]) => {
      const nodes = await selectNodes(cluster, names, signal);
      const stopping = cluster.stop(nodes, printNotice);
      const stopRequests = nodes.map((node) => node.stopRequests);
      await stopping;
      // Ctrl-C must not leave a node stopped, so only a later kill, restart or exit prevents the start.
      const lines = nodes
        .filter((node, index) => node.stopRequests === stopRequests[index])
        .map(async (node) => `${node.id} ${RESTART_MESSAGES[await cluster.restart(node)]}`);
      for (const line of await Promise.all(lines)) printNotice(line);
    });
}

function addPartitionCommands(program: Command, { cluster, printNotice, signal }: ShellContext): void {
  program
    .command('partition')
    .summary('Partition nodes from the rest of the cluster')
    .description(
      'Close connections between these nodes and all others, and reject new ones until you run heal. Clients ' +
        'can still reach every node. Replaces any existing partition. A real partition drops packets instead, ' +
        'which nodes detect only after an election timeout.',
    )
    .argument('<NODE...>', NODE_NAMES)
    .action(async (names: readonly string[]) => {
      const side = await selectNodes(cluster, names, signal);
      const others = cluster.nodes.filter((node) => !side.includes(node));
      if (others.length === 0) {
        throw invalidArgumentError('at least one node must remain outside the partition');
      }
      await cluster.partition(side);
      const [inside, outside] = [side, others].map((nodes) => nodes.map(({ id }) => id).join(', '));
      printNotice(`${inside} partitioned from ${outside}; run heal to reconnect`);
    });
  program
    .command('heal')
    .description('Heal the network partition')
    .action(async () => {
      await cluster.partition([]);
      const stopped = cluster.nodes.flatMap(({ id, alive }) => (alive ? [] : id));
      if (stopped.length === 0) return printNotice('all nodes can reach each other again');
      const isOne = stopped.length === 1;
      printNotice(
        `no partition remains, but ${stopped.join(', ')} ${isOne ? 'is' : 'are'} down; run restart ${stopped.join(' ')} to start ${isOne ? 'it' : 'them'}`,
      );
    });
}

async function selectNodes(cluster: DemoCluster, names: readonly string[], signal: AbortSignal) {
  const selected = await Promise.all(names.map((name) => cluster.select(name)));
  signal.throwIfAborted();
  return cluster.nodes.filter((node) => selected.flat().includes(node));
}

/** Runs a command line with a given set of commands: parsing, help, errors and exit codes. */
import { type Command, CommanderError } from 'commander';

import { shellQuote } from '../base/printable.ts';
import { RESTORE_ONCE_HINT } from '../network/restore-hints.ts';
import { PACKAGE_VERSION } from '../server/host/package-files.ts';
import { QuorateError } from '../wire/errors.ts';
import { FINISH_UPGRADE } from '../wire/messages/failure-to-error.ts';
import { stripUrlCredentials } from '../wire/names/endpoints.ts';
import { withClient } from './arguments/client-flags.ts';
import { defaultCommandOf, moveOptionsAfterCommand, splitLine } from './arguments/command-words.ts';
import { createRootCommand, rewriteHelpCommand, toUsageError } from './arguments/commander-setup.ts';
import type { RunWithClient } from './arguments/context.ts';
import { hintForEtcdFlag } from './arguments/etcd-flags.ts';
import { resolveConnection } from './arguments/resolve-connection.ts';
import { restoreFullHelp } from './arguments/short-help.ts';
import { showWaiting } from './arguments/waiting.ts';
import { withEscapedStderr } from './terminal/escaping-stream.ts';
import { EXIT, exitCodeOf } from './terminal/exit-codes.ts';
import {
  formatError,
  hasColor,
  toQuorateError,
  UNAVAILABLE_HINT,
  withHint,
} from './terminal/format-error.ts';
import { reportInterruptedChange } from './terminal/interrupted-change.ts';
import type { Io } from './terminal/io.ts';
import { isJournal } from './terminal/journal.ts';
import { protectOutput } from './terminal/private-output.ts';
import { Progress, progressOf } from './terminal/progress.ts';
import { StopSignals, stdoutClosed } from './terminal/stop-signals.ts';

export interface ProgramContext {
  readonly io: Io;
  readonly setExitCode: (code: number) => void;
  readonly runWithSession: RunWithClient;
}

/** Defines the commands of a program. */
export type AddCommands = (program: Command, context: ProgramContext) => void;

/** Runs one command line and returns the exit code. Never throws. */
export async function runProgram(addCommands: AddCommands, argv: readonly string[], io: Io): Promise<number> {
  let code: number = EXIT.ok;
  // A program that reads JSON through a terminal, as with `docker exec -t`, gets both streams as one.
  using progress = wantsJson(argv, io) && io.stdout.isTTY === true ? new Progress() : new Progress(io);
  const program = createProgram(addCommands, withEscapedStderr(io), (ended) => {
    code = ended;
  });
  if (argv.includes('--all')) restoreFullHelp(program);
  const printError = (error: QuorateError): void => {
    progress.reportStop({ isInterrupted: error.code === 'ABORTED' });
    const text = formatError(error, wantsJson(argv, io), hasColor(io.stderr, io.env), findClusterFlags(argv));
    // The prefix gives a line the syslog priority "err".
    io.stderr.write(isJournal(io.stderr, io.env) ? text.replaceAll(/^.+/gmu, '<3>$&') : text);
  };
  const stopReporting = reportInterruptedChange(printError);
  try {
    await program.parseAsync(rewriteHelpCommand(program, moveOptionsAfterCommand(program, argv)), {
      from: 'user',
    });
    return code;
  } catch (thrown) {
    if (thrown instanceof CommanderError && thrown.exitCode === 0) return EXIT.ok;
    const error =
      thrown instanceof CommanderError ? usageErrorOf(thrown, program, argv) : toQuorateError(thrown);
    printError(await withLocalNodeHint(error, splitLine(program, argv).command, io));
    return exitCodeOf(error);
  } finally {
    stopReporting();
  }
}

/** Points to the node on this host if `command` could not connect to the default endpoints. */
async function withLocalNodeHint(error: QuorateError, command: Command, io: Io): Promise<QuorateError> {
  const { hint = UNAVAILABLE_HINT } = error.details;
  const isUnreachable =
    (error.code === 'PROTOCOL_MISMATCH' && !error.message.endsWith(FINISH_UPGRADE)) ||
    (error.code === 'UNAVAILABLE' && hint === UNAVAILABLE_HINT);
  const flags = (defaultCommandOf(command) ?? command).opts();
  if (!isUnreachable || !('endpoints' in flags) || flags['endpoints'] !== undefined) return error;
  const local = await (await import('./cluster/local-node.ts')).localNodeHint(io.env);
  return local === null ? error : withHint(error, local);
}

export function createProgram(
  addCommands: AddCommands,
  io: Io,
  setExitCode: (code: number) => void,
): Command {
  const program = createRootCommand('quorate', io)
    .description('A strongly consistent, distributed key-value store built on Raft.')
    .version(PACKAGE_VERSION, '-V, --version', 'print the version')
    // Accept global options only before the command name. Otherwise `quorate put key -V` would print the
    // version.
    .enablePositionalOptions()
    .helpCommand('help [COMMAND]', 'Show help for a command (full help with --all)')
    .hook('preAction', (_program, command) => protectOutput(command, io))
    .hook('preAction', (_program, command) => resolveConnection(command, io))
    .hook('preAction', (_program, command) => showWaiting(command, progressOf(io.stderr)))
    .addHelpText('after', PROGRAM_HELP);
  const runWithSession: RunWithClient = async (command, use) => {
    await runInterruptible((interrupt) => withClient(command, io, { interrupt, setExitCode }, use));
  };
  addCommands(program, { io, setExitCode, runWithSession });
  return program;
}

/**
 * Runs a task with a signal that aborts on a signal to stop, or when its output is no longer read.
 */
export async function runInterruptible(task: (interrupt: AbortSignal) => Promise<void>): Promise<void> {
  using stopping = new StopSignals();
  const interrupt = new AbortController();
  void stopping.received.then(() => interrupt.abort());
  try {
    await task(interrupt.signal);
  } catch (error) {
    // Ctrl-C also ends the command that feeds this one, which can cause an error before the signal is handled.
    // The event loop polls for signals between two immediates.
    await new Promise((resolve) => {
      setImmediate(() => setImmediate(resolve));
    });
    // If standard output was closed by its reader, ignore the errors of calls that were aborted as a result.
    if (stdoutClosed.aborted && isCancellation(error)) return;
    if (stdoutClosed.aborted) throw error;
    // An interrupted call can fail in many ways. The user only needs to know that it was interrupted.
    if (interrupt.signal.aborted) throw toInterruptedError(error);
    throw error;
  }
}

/**
 * Returns an ABORTED error for an interrupted command. It copies the outcome and the operation id from
 * `cause`, so that the user can run `quorate resolve` to learn whether an interrupted write took effect.
 */
function toInterruptedError(cause: unknown): QuorateError {
  if (!QuorateError.is(cause)) {
    return new QuorateError('ABORTED', 'interrupted', { outcome: 'unknown', cause });
  }
  const { outcome, details } = cause;
  const { operation } = details;
  const known = operation === undefined ? {} : { details: { operation } };
  return new QuorateError('ABORTED', 'interrupted', { outcome, cause, ...known });
}

function isCancellation(error: unknown): boolean {
  return !QuorateError.is(error) || error.code === 'ABORTED' || error.code === 'CLOSED';
}

/** Returns a usage error whose hint says which `--help` to read, or which setting replaces a flag of etcd. */
function usageErrorOf(error: CommanderError, program: Command, argv: readonly string[]): QuorateError {
  const { command, path } = splitLine(program, argv[0] === 'help' ? argv.slice(1) : argv);
  const isAboutDefault = defaultCommandOf(command) !== undefined && error.code !== 'commander.unknownCommand';
  const listed = command.commands.length === 0 || isAboutDefault ? 'options' : 'commands';
  const help = `${[program.name(), ...path].join(' ')} --help lists the ${listed}`;
  if (command.name() === 'restore' && /^--(name|data-dir|initial-)/mu.test(argumentsAsLines(argv))) {
    return withHint(toUsageError(error, help), RESTORE_ONCE_HINT);
  }
  // A container definition that was written for etcd passes its command line to this program.
  if (
    /(^|\/)etcd$/u.test(argv[0] ?? '') ||
    hintForEtcdFlag(/^--?([\w-]+)/u.exec(argv[0] ?? '')?.[1] ?? '') !== null
  ) {
    return withHint(toUsageError(error, help), 'to run a node in place of etcd, use the start command');
  }
  const takesSettings = path[0] === 'start' || path[0] === 'config';
  return toUsageError(error, help, takesSettings ? hintForEtcdFlag : undefined);
}

/**
 * Whether errors should be printed as JSON. It scans the raw arguments, because parsing them may be what
 * failed.
 */
export function wantsJson(argv: readonly string[], io: Io): boolean {
  const line = argumentsAsLines(argv);
  const given = [...line.matchAll(/^(?:-o=?|--output=|-o\n|--output\n)(table|json|raw)$/gm)].at(-1)?.[1];
  return (given ?? io.env['QUORATE_OUTPUT']) === 'json';
}

/** Returns the flags that select the cluster, for a hint that suggests another command. */
function findClusterFlags(argv: readonly string[]): string {
  const found = [...argumentsAsLines(argv).matchAll(/^(--endpoints|--context)[=\n](.+)$/gm)];
  return found.map(([, flag, value = '']) => ` ${flag} ${shellQuote(stripUrlCredentials(value))}`).join('');
}

/** Returns the arguments before `--`, one on each line. */
function argumentsAsLines(argv: readonly string[]): string {
  return argv.slice(0, argv.includes('--') ? argv.indexOf('--') : argv.length).join('\n');
}

const PROGRAM_HELP = `
Options may precede the command. Use - as a file name for stdin or stdout.
Exit codes: 0 ok, 1 failed, 2 usage, 3 not found, 4 conflict or fenced,
5 unavailable, 6 outcome unknown, 7 unhealthy, 8 lock lost, 130 interrupted.

Quick start:
  quorate demo                  start a three-node cluster with a shell
  quorate put greeting hello    from another terminal
  quorate get greeting
  quorate status`;

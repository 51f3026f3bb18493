/** The flags that all client commands share, and the connection that is made from them. */

import { fstatSync } from 'node:fs';
import { addAbortSignal } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { Command } from 'commander';

import { printableMessage } from '../../base/printable.ts';
import type { Db } from '../../client/index.ts';
import { DEFAULT_TIMEOUT_MS } from '../../wire/defaults.ts';
import { invalidArgumentError, wrapError } from '../../wire/errors.ts';
import { DEFAULT_ENDPOINTS } from '../../wire/names/endpoints.ts';
import { type ConnectionSettings, credentialsOf } from '../cluster/connection.ts';
import { hasColor, withCliUnavailableHint } from '../terminal/format-error.ts';
import type { Io } from '../terminal/io.ts';
import { OUTPUT_FORMATS, Output, type OutputFormat } from '../terminal/output.ts';
import { progressOf } from '../terminal/progress.ts';
import type { CommandContext } from './context.ts';
import { applyEnvVariables, choiceParser, envFlag, parseDirectoryPath, parseDuration } from './flags.ts';
import { requireAllowEmpty } from './omitted-values.ts';

export interface ClientFlags extends Partial<ConnectionSettings> {
  readonly timeout?: number;
  readonly output?: OutputFormat;
}

export function addOutputFlag(command: Command): Command {
  return command.addOption(
    envFlag(
      '-o, --output <FORMAT>',
      'table, json or raw; default: table on a terminal, else raw',
      choiceParser(...OUTPUT_FORMATS),
    ),
  );
}

export function addEndpointsFlag(command: Command): Command {
  return command
    .addOption(
      envFlag('--context <NAME>', "use this context's endpoints and credentials; see quorate context"),
    )
    .addOption(
      envFlag(
        '--endpoints <URL>',
        `node addresses; default: the node in this container, or ${DEFAULT_ENDPOINTS}`,
      ),
    )
    .addOption(
      envFlag(
        '--tls <DIR>',
        'use TLS with the certificates in this directory (see quorate certs)',
        parseDirectoryPath,
      ),
    )
    .addOption(
      envFlag(
        '--access-token <TOKEN>',
        'authenticate with a token. Prefer the environment variable: other local users can see flags while the command starts',
      ),
    )
    .addOption(
      envFlag('--user <NAME[:PASSWORD]>', 'authenticate with a password; prompts if PASSWORD is omitted'),
    );
}

export function addClientFlags(command: Command): Command {
  return addClientFlagsWithTimeout(command, DEFAULT_TIMEOUT_MS);
}

/** The command passes the same default to `readClientFlags`. */
export function addClientFlagsWithTimeout(command: Command, defaultTimeoutMs: number): Command {
  addEndpointsFlag(command).addOption(
    envFlag(
      '--timeout <TIME>',
      'request timeout, including connection setup but excluding reading standard input; ' +
        `default ${defaultTimeoutMs / 1_000}s`,
      parseDuration,
    ),
  );
  return addOutputFlag(command);
}

/**
 * Reads the shared client flags and their environment variables. Returns the connection settings, the
 * timeout, and an `Output` in the format that `-o` selects.
 */
export function readClientFlags(
  command: Command,
  io: Io,
  defaultTimeoutMs: number = DEFAULT_TIMEOUT_MS,
): { readonly connection: ConnectionSettings; readonly timeoutMs: number; readonly out: Output } {
  applyEnvVariables(command, io.env);
  const { endpoints = DEFAULT_ENDPOINTS, timeout, output, ...credentialFlags } = command.opts<ClientFlags>();
  return {
    connection: { ...credentialFlags, endpoints },
    timeoutMs: timeout ?? defaultTimeoutMs,
    out: createOutput(io, output),
  };
}

export function createOutput(io: Io, format?: OutputFormat): Output {
  const terminal = io.stdout.isTTY === true;
  return new Output(io.stdout, {
    format: format ?? (terminal ? 'table' : 'raw'),
    color: hasColor(io.stdout, io.env),
    lines: terminal,
    progress: progressOf(io.stderr),
    printNotice: noticePrinter(io.stderr),
  });
}

/** A notice is one line of limited length, whatever names it quotes. */
function noticePrinter(stderr: Io['stderr']): (line: string) => void {
  return (line) => void stderr.write(`${printableMessage(line)}\n`);
}

/** Returns a client for which `timeoutMs` is the deadline of each call. */
export async function connectWithDeadlines(connection: ConnectionSettings, timeoutMs: number): Promise<Db> {
  const { connect } = await import('../../client/index.ts');
  // `lazy` delays connecting until the first request, so that one timeout covers both.
  const db = await connect(connection.endpoints, { ...credentialsOf(connection), timeoutMs, lazy: true });
  return db.withTimeout(timeoutMs);
}

export async function withClient(
  command: Command,
  io: Io,
  {
    interrupt: signal,
    setExitCode,
  }: Pick<CommandContext, 'setExitCode'> & { readonly interrupt: AbortSignal },
  use: (session: CommandContext) => Promise<void>,
): Promise<void> {
  const { connection, timeoutMs, out } = readClientFlags(command, io);
  const db = await connectWithDeadlines(connection, timeoutMs);
  // A listener turns off the SDK's outage warning, which does not have the format of the CLI's messages.
  db.onServiceChange(() => {});
  const stdin = async (): Promise<Uint8Array> => {
    // Report an unreachable cluster before the user types a value. An empty transaction needs no permission
    // to any key.
    await db.txn({ do: [] });
    const input = await readValueFromStdin(io, signal);
    rejectEmptyInput(input, command);
    return input;
  };
  const close = (): void => void db.close();
  signal.addEventListener('abort', close, { once: true });
  if (signal.aborted) close();
  try {
    const { progress } = out;
    await use({
      db,
      connection,
      timeoutMs,
      out,
      stdin,
      progress,
      printNotice: noticePrinter(io.stderr),
      interrupt: signal,
      setExitCode,
    });
  } catch (error) {
    throw withCliUnavailableHint(error);
  } finally {
    signal.removeEventListener('abort', close);
    await db.close();
  }
}

const WHITESPACE = Buffer.from(' \t\r\n');

/** Rejects the output of a command that has failed, and that of `echo "$UNSET"`. */
function rejectEmptyInput(input: Uint8Array, command: Command): void {
  if (!input.every((byte) => WHITESPACE.includes(byte))) return;
  const message = `standard input is ${input.length === 0 ? 'empty' : 'only whitespace'}`;
  requireAllowEmpty(command, message, 'check the command that produces it');
}

/**
 * If standard input is still open after this time, a notice is printed. Most commands in a pipe finish
 * sooner.
 */
const STDIN_NOTICE_MS = 2_000;

async function readValueFromStdin({ stdin, stderr }: Io, signal: AbortSignal): Promise<Uint8Array> {
  // Reject a directory as standard input. Node.js would read it as an empty file, which hides the mistake.
  if (stdin.fd !== undefined && fstatSync(stdin.fd).isDirectory()) {
    throw invalidArgumentError('standard input is a directory');
  }
  const printNotice = noticePrinter(stderr);
  const hasTerminal = stdin.isTTY === true;
  using _ = progressOf(stderr).pause();
  if (hasTerminal) printNotice('reading the value from the terminal; press Ctrl-D to finish');
  // If the parent process never closes standard input, this command seems to hang. Tell the user what it
  // waits for.
  const notice = setTimeout(() => {
    if (!hasTerminal) printNotice('still waiting for the end of standard input');
  }, STDIN_NOTICE_MS);
  try {
    return await buffer(addAbortSignal(signal, stdin));
  } catch (cause) {
    throw wrapError('INVALID_ARGUMENT', 'failed to read standard input', cause);
  } finally {
    clearTimeout(notice);
  }
}

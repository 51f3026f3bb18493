/** Reads commands from a terminal or a pipe, and runs one after another. */
import { once } from 'node:events';
import { createInterface, type Interface } from 'node:readline';
import { CommanderError } from 'commander';
import { split } from 'shlex';

import { connect, type Db } from '../../../client/index.ts';
import { invalidArgumentError, type QuorateError } from '../../../wire/errors.ts';
import { rewriteHelpCommand, toUsageError } from '../../arguments/commander-setup.ts';
import { unescaped } from '../../terminal/escaping-stream.ts';
import { EXIT, type ExitCode, exitCodeOf } from '../../terminal/exit-codes.ts';
import { colorize, formatError, hasColor, toQuorateError, withHint } from '../../terminal/format-error.ts';
import type { Io } from '../../terminal/io.ts';
import type { DemoCluster } from './demo-cluster.ts';
import { buildShellProgram, SHELL_COMMANDS, type ShellContext, shortenShellHelp } from './shell-program.ts';

const HISTORY_LINES = 500;

export interface ShellExitStatus {
  /** The exit code of the first command that failed. */
  readonly code: ExitCode;
  /** The number of commands that were run, including those that failed. */
  readonly commands: number;
}

export class Shell {
  readonly #io: Io;
  readonly #terminal: boolean;
  #lines: Interface | null = null;
  #code: ExitCode = EXIT.ok;
  #commands = 0;
  /** Cancels the running command; null at the prompt. */
  #running: AbortController | null = null;
  #isClosed = false;
  /**
   * The number of input lines that readline has queued, and how many of the oldest ones Ctrl-C has canceled.
   */
  #queuedLines = 0;
  #canceledLines = 0;

  constructor(io: Io) {
    this.#io = io;
    this.#terminal = io.stdin.isTTY === true && io.stderr.isTTY === true;
  }

  /** Runs commands until the input ends or the user exits. Ctrl-C at an empty prompt calls `interrupt`. */
  async run(
    context: Pick<ShellContext, 'cluster' | 'format'>,
    interrupt: () => void,
  ): Promise<ShellExitStatus> {
    const printNotice = (line: string): void => this.printNotice(line);
    const exitShell = (): void => this.close();
    const shared = { ...context, io: this.#io, isTerminal: this.#terminal, printNotice, exitShell };
    let db = await connectTo(context.cluster);
    const lines = this.#openReadline(context.cluster, interrupt);
    this.#prompt();
    // Do not `await` between opening the input and this loop: lines that arrive before the loop starts are
    // lost.
    for await (const line of lines) {
      if (this.#isClosed) break;
      this.#queuedLines -= 1;
      if (this.#canceledLines > 0) {
        this.#canceledLines -= 1;
        this.#prompt();
        continue;
      }
      this.#running = new AbortController();
      const { signal } = this.#running;
      await Promise.race([once(signal, 'abort'), this.#executeLine(line, { ...shared, db, signal })]);
      if (this.#isClosed) break;
      if (signal.aborted) {
        printNotice('canceled; a change that was already sent may still take effect');
        // Closing the client stops the retries of the canceled command.
        await db.close();
        db = await connectTo(context.cluster);
      }
      this.#running = null;
      this.#prompt();
    }
    if (this.#terminal && !this.#isClosed) this.#io.stderr.write('\n');
    this.#isClosed = true;
    await db.close();
    return { code: this.#code, commands: this.#commands };
  }

  /** Opens the line reader. The prompt goes to standard error, so that standard output has only results. */
  #openReadline(cluster: DemoCluster, interrupt: () => void): Interface {
    const lines = createInterface({
      input: this.#io.stdin,
      ...(this.#terminal ? { output: unescaped(this.#io.stderr) } : {}),
      terminal: this.#terminal,
      historySize: HISTORY_LINES,
      prompt: colorize(hasColor(this.#io.stderr, this.#io.env), 'cyan', 'quorate> '),
      completer: (line: string) => completeInput(line, cluster),
    });
    lines.on('line', () => (this.#queuedLines += 1));
    // As in psql, Ctrl-C cancels the running command and those queued behind it, and clears the input line.
    lines.on('SIGINT', () => {
      if (this.#running === null && this.#queuedLines === 0 && lines.line === '') return interrupt();
      this.#canceledLines = this.#queuedLines;
      this.#running?.abort();
      if (lines.line === '') return;
      lines.write(null, { ctrl: true, name: 'e' });
      lines.write(null, { ctrl: true, name: 'u' });
    });
    lines.on('close', () => (this.#lines = null));
    this.#lines = lines;
    return lines;
  }

  async #executeLine(line: string, context: ShellContext): Promise<void> {
    try {
      const typed = splitWords(line);
      // Accept a leading `quorate`, so that the examples in the help can be pasted.
      const words = typed[0] === 'quorate' ? typed.slice(1) : typed;
      if (words.length === 0) return;
      this.#commands += 1;
      const program = buildShellProgram(context);
      if (!words.includes('--all')) shortenShellHelp(program);
      await program.parseAsync(rewriteHelpCommand(program, words), { from: 'user' });
    } catch (thrown) {
      if (thrown instanceof CommanderError && thrown.exitCode === 0) return;
      if (!context.signal.aborted) this.#reportCommandError(thrown);
    }
  }

  #reportCommandError(thrown: unknown): void {
    const error =
      thrown instanceof CommanderError
        ? toUsageError(thrown, 'help lists the commands')
        : withRestartHint(toQuorateError(thrown));
    unescaped(this.#io.stderr).write(formatError(error, false, hasColor(this.#io.stderr, this.#io.env)));
    if (this.#code === EXIT.ok) this.#code = exitCodeOf(error);
  }

  /** Prints a message above the line that the user is typing. */
  printNotice(line: string): void {
    const typing = this.#terminal && this.#lines !== null && this.#running === null;
    if (typing) unescaped(this.#io.stderr).write('\r\u001b[K');
    this.#io.stderr.write(`${line}\n`);
    if (typing) this.#prompt();
  }

  close(): void {
    this.#isClosed = true;
    this.#running?.abort();
    this.#lines?.close();
  }

  #prompt(): void {
    if (this.#terminal) this.#lines?.prompt(true);
  }
}

async function connectTo(cluster: DemoCluster): Promise<Db> {
  const db = await connect(cluster.url, { lazy: true });
  // A listener turns off the SDK's outage warning, which would interrupt the prompt.
  db.onServiceChange(() => {});
  return db;
}

/**
 * Adds a hint about the `restart` command to UNAVAILABLE and NO_QUORUM errors. In a demo, these errors
 * usually mean that the user has stopped nodes.
 */
function withRestartHint(error: QuorateError): QuorateError {
  if (error.code !== 'UNAVAILABLE' && error.code !== 'NO_QUORUM') return error;
  return withHint(error, 'run restart NODE to start a stopped node, or heal to remove a partition');
}

function completeInput(line: string, cluster: DemoCluster): [string[], string] {
  const words = line.split(/\s+/);
  const last = words.at(-1) ?? '';
  const about = words[0] ?? '';
  const ids = cluster.nodes.map(({ id }) => id);
  const names = ['leader', ...cluster.names];
  const argumentsOf: Readonly<Record<string, readonly string[]>> = {
    kill: names,
    restart: names,
    partition: names,
    transfer: ids,
    help: SHELL_COMMANDS,
  };
  const candidates =
    words.length === 1 ? SHELL_COMMANDS : Object.hasOwn(argumentsOf, about) ? (argumentsOf[about] ?? []) : [];
  return [candidates.filter((each) => each.startsWith(last)).map((each) => `${each} `), last];
}

/**
 * Splits a line of the demo's shell into words, with the quoting of bash:
 *
 *   put a 'b c'       put · a · b c
 *   put a "b \"c\""   put · a · b "c"
 *   put a $'b\nc'     put · a · b⏎c
 *   # comment         (nothing)
 */
export function splitWords(line: string): readonly string[] {
  const words = trySplitWords(withoutComment(line));
  if (words !== null) return words;
  throw invalidArgumentError('unterminated quote', `write a literal quote as \\" or \\'`);
}

/** Splits text into words by shell rules. Returns null if a quote is not closed. */
function trySplitWords(text: string): readonly string[] | null {
  try {
    return split(text);
  } catch {
    return null;
  }
}

/** Removes a trailing comment, which starts at the first `#` at the beginning of a word outside quotes. */
function withoutComment(line: string): string {
  const starts = [...line.matchAll(/(?<=^|(?<!\\)\s)#/gu)].map(({ index }) => line.slice(0, index));
  return starts.find((before) => trySplitWords(before) !== null) ?? line;
}

/**
 * The context in which a command that reads or writes data runs: a connection, an output, and standard input.
 */
import type { Command } from 'commander';

import type { Db } from '../../client/index.ts';
import { invalidArgumentError, type QuorateError } from '../../wire/errors.ts';
import type { RequestContext } from '../cluster/connection.ts';
import type { ExitCode } from '../terminal/exit-codes.ts';
import type { Output } from '../terminal/output.ts';
import type { Progress } from '../terminal/progress.ts';

export interface CommandContext extends RequestContext {
  readonly db: Db;
  readonly out: Output;
  readonly stdin: () => Promise<Uint8Array>;
  /** Shows how far a slow step is. */
  readonly progress: Progress;
  /** Prints a status message on standard error. */
  readonly printNotice: (line: string) => void;
  /**
   * Aborts when the user interrupts the command. It is null in a script that is piped to the `demo` shell.
   */
  readonly interrupt: AbortSignal | null;
  /** Sets the command's exit code, without printing an error message. */
  readonly setExitCode: (code: ExitCode) => void;
}

/**
 * Calls `use` with a connection to the cluster. On the command line, each command opens its own connection.
 * In the `demo` shell, all commands share one connection.
 */
export type RunWithClient = (
  command: Command,
  use: (session: CommandContext) => Promise<void>,
) => Promise<void>;

/** Creates the error of a command that needs `interrupt`, for use where that is null. */
export function notInShellError(hint: string): QuorateError {
  const message = 'this command runs until interrupted, which the demo shell supports only on a terminal';
  return invalidArgumentError(message, hint);
}

import { execFile } from 'node:child_process';

/** Environment variables, in addition to those of this process. */
export type Env = Readonly<Record<string, string>>;

export interface CommandOptions {
  readonly env?: Env;
  readonly cwd?: string;
  /** The program's standard input. */
  readonly input?: string | Uint8Array;
  /** Also copies the program's standard error to that of this process. */
  readonly showsStderr?: boolean;
  /** The program is killed after this time, and counts as failed. */
  readonly timeoutMs?: number;
}

export class CommandFailed extends Error {
  /** The program's standard error. */
  readonly stderr: string;

  constructor(line: string, code: number | null, stderr: string) {
    super(
      `${line}: ${code === null ? 'could not run' : `exit code ${code}`}\n${stderr.trim().slice(-2_000)}`,
    );
    this.name = 'CommandFailed';
    this.stderr = stderr;
  }
}

/**
 * Runs a program without a shell and returns its standard output. Rejects with its standard error if it
 * fails.
 */
export function run(
  program: string,
  args: readonly string[],
  { env = {}, cwd, input = '', timeoutMs, showsStderr = false }: CommandOptions = {},
): Promise<string> {
  const options = {
    cwd,
    env: { ...process.env, ...env },
    maxBuffer: Number.POSITIVE_INFINITY,
    timeout: timeoutMs,
  };
  return new Promise((resolve, reject) => {
    const child = execFile(program, args, options, (error, out, stderr) => {
      if (error === null) return resolve(out);
      const code = typeof error.code === 'number' ? error.code : null;
      const line = `${program} ${args.slice(0, 4).join(' ')}`;
      reject(new CommandFailed(line, code, code === null ? `${error.message}\n${stderr}` : stderr));
    });
    if (showsStderr) child.stderr?.pipe(process.stderr);
    // A program that does not read its input can end before the input is written. Its exit code tells whether
    // it failed.
    child.stdin?.on('error', () => {}).end(input);
  });
}

/** Like `run`, but returns null if the program fails. */
export async function attempt(
  program: string,
  args: readonly string[],
  options?: CommandOptions,
): Promise<string | null> {
  try {
    return await run(program, args, options);
  } catch (error) {
    if (error instanceof CommandFailed) return null;
    throw error;
  }
}

/** The lines that are not empty. */
export function linesOf(text: string): string[] {
  return text.split('\n').filter((line) => line.trim() !== '');
}

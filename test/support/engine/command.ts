import { execFile } from 'node:child_process';

/**
 * @typedef {object} CommandOptions
 * @property {Readonly<Record<string, string>>} [env] more variables
 * @property {string} [cwd]
 * @property {string | Uint8Array} [input] for its standard input
 * @property {boolean} [showsStderr] also copies its standard error to that of this process
 * @property {number} [timeoutMs] the program is killed after this time, and counts as failed
 */

export class CommandFailed extends Error {
  /** @param {string} line @param {number | null} code @param {string} stderr */
  constructor(line, code, stderr) {
    super(
      `${line}: ${code === null ? 'could not run' : `exit code ${code}`}\n${stderr.trim().slice(-2_000)}`,
    );
    this.name = 'CommandFailed';
    /** The program's standard error. */
    this.stderr = stderr;
  }
}

/**
 * Runs a program without a shell and returns its standard output. Rejects with its standard error if it
 * fails.
 * @param {string} program
 * @param {readonly string[]} args
 * @param {CommandOptions} [options]
 * @returns {Promise<string>}
 */
export function run(program, args, { env = {}, cwd, input = '', timeoutMs, showsStderr = false } = {}) {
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

/**
 * Like `run`, but returns null if the program fails.
 * @param {string} program @param {readonly string[]} args @param {CommandOptions} [options]
 */
export async function attempt(program, args, options) {
  try {
    return await run(program, args, options);
  } catch (error) {
    if (error instanceof CommandFailed) return null;
    throw error;
  }
}

/** The lines that are not empty. @param {string} text */
export function linesOf(text) {
  return text.split('\n').filter((line) => line.trim() !== '');
}

/**
 * `npx` and `npm run` start a command through a shell, and pass SIGTERM and SIGINT on to that shell. What the
 * command receives depends on the shell:
 *
 *   it waits for the command, as dash does    nothing: SIGTERM terminates only the shell
 *   it has become the command (`exec`)        Ctrl-C twice: from the terminal, and from npm
 */

/**
 * Matches a script that runs this program in the foreground: `quorate …` alone, or our own `npm start` and
 * `npm run sim`.
 */
const FOREGROUND_SCRIPT =
  /^(?:["']?quorate["']?|.* && exec node \S+\/quorate\.js|exec node .*\/quorate-sim\.ts)(?: [^&;|\n]*)?$/u;
const POLL_MS = 200;

export const isRunByNpm = FOREGROUND_SCRIPT.test(process.env['npm_lifecycle_script'] ?? '');

let poll: NodeJS.Timeout | undefined;

/** If npm runs this process, sends it SIGTERM when its parent exits. */
export function watchNpmParent(): void {
  if (!isRunByNpm) return;
  // The commands that this process starts are not run by npm.
  delete process.env['npm_lifecycle_script'];
  const parent = process.ppid;
  poll = setInterval(() => {
    if (process.ppid === parent) return;
    unwatchNpmParent();
    process.kill(process.pid, 'SIGTERM');
  }, POLL_MS).unref();
}

export function unwatchNpmParent(): void {
  clearInterval(poll);
}

/**
 * Runs the command line in a separate terminal (`script` of util-linux). Standard input is typed into it.
 * TERMINAL_COMMAND is a shell command to run instead.
 */
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const MAIN = fileURLToPath(new URL('../../../dist/bin/quorate.js', import.meta.url));
const line = [process.execPath, MAIN, ...process.argv.slice(2)].map(
  (word) => `'${word.replaceAll("'", String.raw`'\''`)}'`,
);
// Without `exec`, some shells stay as the parent of the command, and would end after the Ctrl-C that is meant
// for it. `setpriv` closes the terminal if a failed test kills this process.
const terminal = spawn(
  'setpriv',
  [
    '--pdeathsig=KILL',
    'script',
    '--quiet',
    '--return',
    '--command',
    process.env['TERMINAL_COMMAND'] ?? `exec ${line.join(' ')}`,
    '/dev/null',
  ],
  { stdio: 'inherit' },
);
// Closes the terminal, which sends SIGHUP to its command.
process.on('SIGTERM', () => terminal.kill('SIGKILL'));
terminal.on('exit', (code) => process.exit(code ?? 1));

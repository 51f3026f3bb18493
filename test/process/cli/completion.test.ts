/**
 * Presses Tab in the real shells, and lets the shell run the completed line.
 * @module-tag long
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

import { MAIN, quorate } from './cli-process.ts';

const LINES = [
  ['hist\t', 'history'],
  ['--endpoints a:1 lease gra\t', '--endpoints a:1 lease grant'],
  ['get k --lev\tlo\t', 'get k --level local'],
  ['get k --output=j\t', 'get k --output=json'],
  ['--context pr\t', '--context production'],
  ['import sam\t', 'import sample.jsonl'],
] as const;

test.each([
  ['bash --norc -i', 'eval "$(quorate completion bash)"'],
  ['zsh -f -i', 'autoload -U compinit; compinit -u -D; eval "$(quorate completion zsh)"'],
  ['fish --no-config -i', 'set fish_autosuggestion_enabled 0; quorate completion fish | source'],
])(
  '%s completes commands, options, values, contexts and files',
  { tags: ['linux', 'shells'] },
  async (shell, setup) => {
    const home = await mkdtemp(path.join(tmpdir(), 'quorate-shell-'));
    onTestFinished(() => rm(home, { recursive: true, force: true }));
    await quorate(['context', 'set', 'production', '--endpoints', 'a:1'], {
      env: { HOME: home, XDG_CONFIG_HOME: '', APPDATA: '' },
    });
    await writeFile(path.join(home, 'sample.jsonl'), '');
    const wrapper = `#!/bin/sh\ncase $1 in complet*) exec '${process.execPath}' '${MAIN}' "$@";; esac\necho "$*" >>lines\n`;
    await writeFile(path.join(home, 'quorate'), wrapper, { mode: 0o755 });
    const env = { HOME: home, TERM: 'dumb', PATH: `${home}:${process.env['PATH']}` };
    const terminal = spawn('script', ['--quiet', '--command', shell, '/dev/null'], {
      cwd: home,
      env,
      stdio: ['pipe', 'ignore', 'inherit'],
    });
    onTestFinished(() => void terminal.kill('SIGKILL'));
    terminal.stdin.write([setup, ...LINES.map(([typed]) => `quorate ${typed}`), 'exit', ''].join('\n'));
    await once(terminal, 'exit');
    expect((await readFile(path.join(home, 'lines'), 'utf8')).trimEnd().split('\n')).toEqual(
      LINES.map(([, line]) => line),
    );
  },
);

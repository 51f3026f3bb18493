/** Defines `completion`, which prints a script for a shell, and the hidden command that this script calls. */
import { Argument, type Command } from 'commander';

import { choiceParser } from '../../arguments/flags.ts';
import { allowEmpty } from '../../arguments/omitted-values.ts';
import type { Io } from '../../terminal/io.ts';
import { completionCandidates } from './candidates.ts';
import { COMPLETION_SCRIPTS } from './scripts.ts';

export function addCompletionCommands(program: Command, io: Io): void {
  program
    .command('completion')
    .summary('Generate a completion script for bash, zsh or fish')
    .description('Generate a shell completion script for commands, options, option values and contexts.')
    .argument('<SHELL>', 'bash, zsh or fish', choiceParser('bash', 'zsh', 'fish'))
    .addHelpText('after', COMPLETION_HELP)
    .action((shell: keyof typeof COMPLETION_SCRIPTS) => void io.stdout.write(COMPLETION_SCRIPTS[shell]));
  program
    .command('complete-words', { hidden: true })
    .addArgument(allowEmpty(new Argument('[WORD...]', 'command-line arguments; the last one is completed')))
    .action((words: readonly string[]) => {
      const found = completionCandidates(program, words, io.env);
      const lines = found === 'files' ? [':files'] : found.map(({ word, about }) => `${word}\t${about}`);
      io.stdout.write(lines.map((line) => `${line}\n`).join(''));
    });
}

const COMPLETION_HELP = `
Examples:
  eval "$(quorate completion bash)"     # in ~/.bashrc
  eval "$(quorate completion zsh)"      # in ~/.zshrc, after compinit
  quorate completion fish | source      # in ~/.config/fish/config.fish`;

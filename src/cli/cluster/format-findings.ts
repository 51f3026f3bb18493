/** Formats findings for a terminal, in the same way for `doctor` and `status`. */
import type { Command } from 'commander';

import { escapeControlCharacters, shellQuote } from '../../base/printable.ts';
import { FINDING_CAUSES, type Finding } from '../../health/finding-causes.ts';
import { withFlags } from '../../health/suggested-commands.ts';
import { colorize } from '../terminal/format-error.ts';

const COLORS = { critical: 'red', warning: 'yellow', note: 'cyan' } as const;

export function formatFindings(findings: readonly Finding[], color: boolean): readonly string[] {
  return findings.flatMap(({ cause, what, command }, index) => {
    const { level } = FINDING_CAUSES[cause];
    const line = `${colorize(color, COLORS[level], level.padEnd(8))}  ${escapeControlCharacters(what)}`;
    // Consecutive findings with the same command print it only once, below the last of them.
    if (command === null || findings[index + 1]?.command === command) return [line];
    return [line, `          ${colorize(color, 'bold', escapeControlCharacters(command))}`];
  });
}

/** The flags that choose the cluster. Tokens and passwords are never printed. */
const CONNECTION_FLAGS = ['context', 'endpoints', 'tls'];

/** Returns the flags with which `source` has reached the cluster, each after a space. */
export function formatConnectionFlags(source: Command): string {
  const flags = CONNECTION_FLAGS.filter((name) => source.getOptionValueSource(name) === 'cli').map(
    (name) => ` --${name} ${shellQuote(String(source.getOptionValue(name)).replace(/\/\/[^/]*@/u, '//'))}`,
  );
  return flags.join('');
}

/** Adds the connection flags of `source` to the commands, so that they reach the same cluster. */
export function withConnectionFlags(findings: readonly Finding[], source: Command): readonly Finding[] {
  const flags = formatConnectionFlags(source);
  return findings.map((finding) => {
    const { command } = finding;
    const connects = command?.startsWith('quorate ') === true && !/--help|--version/u.test(command);
    return connects ? { ...finding, command: withFlags(command, flags) } : finding;
  });
}

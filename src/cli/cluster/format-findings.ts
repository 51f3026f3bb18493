/** Formats findings for a terminal, in the same way for `doctor`, `status` and `top`. */
import { CAUSES, type Finding } from '../../health/finding-causes.ts';
import { escapeControlCharacters } from '../../server/cli-exports.ts';
import { colorize } from '../terminal/format-error.ts';

const COLORS = { critical: 'red', warning: 'yellow', note: 'cyan' } as const;

export function formatFindings(findings: readonly Finding[], color: boolean): readonly string[] {
  return findings.flatMap(({ cause, what, command }, index) => {
    const { level } = CAUSES[cause];
    const line = `${colorize(color, COLORS[level], level.padEnd(8))}  ${escapeControlCharacters(what)}`;
    // Consecutive findings with the same command print it only once, below the last of them.
    if (findings[index + 1]?.command === command) return [line];
    return [line, `          ${colorize(color, 'bold', escapeControlCharacters(command))}`];
  });
}

/** Formats findings for a terminal, in the same way for `doctor`, `status` and `top`. */
import { CAUSES, type Finding } from '../../health/causes.ts';
import { printable } from '../../server/cli-exports.ts';
import { paint } from '../terminal/failure.ts';

const COLORS = { critical: 'red', warning: 'yellow', note: 'cyan' } as const;

export function findingLines(findings: readonly Finding[], color: boolean): readonly string[] {
  return findings.flatMap(({ cause, what, command }, place) => {
    const { level } = CAUSES[cause];
    const line = `${paint(color, COLORS[level], level.padEnd(8))}  ${printable(what)}`;
    // Consecutive findings with the same command print it only once, below the last of them.
    if (findings[place + 1]?.command === command) return [line];
    return [line, `          ${paint(color, 'bold', printable(command))}`];
  });
}

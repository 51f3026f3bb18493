import { readFile } from 'node:fs/promises';
import { AccessRules, type Rule } from '../../server/authorization/access-rules.ts';
import { QuorateError } from '../../server/cli-exports.ts';
import { callerOf } from '../../server/config/caller-weights.ts';
import { textOfFile } from '../../server/config/file-text.ts';
import { EXIT, type ExitCode } from '../terminal/exit-codes.ts';
import type { Output } from '../terminal/output.ts';

export async function checkRules(out: Output, file: string): Promise<void> {
  const { rules } = await readRules(file);
  const rows = rules.map((rule) => {
    const { line, rights } = rule;
    const caller = callerText(rule);
    return { json: { line, caller, rights }, raw: `${caller} ${rights}`, cells: [caller, rights] };
  });
  await out.many(['CALLER', 'MAY'], rows);
}

/**
 * Implements `access can`: prints whether the rules in `file` grant a client a permission, and returns the exit code.
 * `named` is the client, such as `cert:app`. `right` is the permission in rule syntax, such as `['read', 'config/*']`.
 */
export async function answerCan(
  out: Output,
  file: string | undefined,
  named: string,
  right: readonly string[],
): Promise<ExitCode> {
  if (file === undefined)
    throw new QuorateError('INVALID_ARGUMENT', '--access-rules FILE is required: the rules to check');
  const rules = await readRules(file);
  const caller = callerOf(named);
  if (caller === null) {
    throw new QuorateError('INVALID_ARGUMENT', `"${named}" is not a caller, such as cert:app or token:ci`);
  }
  // Write the client and the requested permission as one access rule, so that the parser for rules can read them.
  const asked = AccessRules.parse([caller, ...right.map(quoted)].join(' '), 'the question');
  const denial = rules.rightsOf(caller)?.refusalOf(asked.rules.flatMap(({ grants }) => grants)) ?? null;
  const lines = rules.rulesFor(caller).map(({ line }) => line);
  const why = denial?.message ?? `allowed by line ${lines.join(', ')} of ${file}`;
  const answer = denial === null ? 'yes' : 'no';
  await out.one({ json: { answer, why, lines }, raw: answer, cells: [`${answer}: ${why}`] });
  return denial === null ? EXIT.ok : EXIT.failed;
}

async function readRules(file: string): Promise<AccessRules> {
  const text = await readFile(file).then(textOfFile, (cause: unknown) => {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new QuorateError('INVALID_ARGUMENT', `the rules cannot be read: ${why}`, { cause });
  });
  return AccessRules.parse(text, file);
}

function callerText({ caller, isPrefix }: Rule): string {
  return isPrefix ? `${caller}*` : caller;
}

/** Quotes a key that contains spaces, as the rule syntax requires. The shell has removed the user's own quotes. */
function quoted(word: string): string {
  if (!/\s/u.test(word) || word.startsWith('"')) return word;
  return word.endsWith('*') ? `${JSON.stringify(word.slice(0, -1))}*` : JSON.stringify(word);
}

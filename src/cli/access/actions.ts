import { readFile } from 'node:fs/promises';
import { AccessRules, type AccessRule } from '../../server/authorization/access-rules.ts';
import { QuorateError } from '../../server/cli-exports.ts';
import { parsePrincipal } from '../../server/config/principal-weights.ts';
import { decodeTextFile } from '../../server/config/decode-text-file.ts';
import { EXIT, type ExitCode } from '../terminal/exit-codes.ts';
import type { Output } from '../terminal/output.ts';

export async function validateAndPrintRules(out: Output, file: string): Promise<void> {
  const { rules } = await readRules(file);
  const rows = rules.map((rule) => {
    const { line, rights } = rule;
    const principal = formatPrincipal(rule);
    return { json: { line, principal, rights }, raw: `${principal} ${rights}`, cells: [principal, rights] };
  });
  await out.printMany(['PRINCIPAL', 'RIGHTS'], rows);
}

/**
 * Implements `access can`: prints whether the rules in `file` grant a client a permission, and returns the exit code.
 * `principalName` is the client, such as `cert:app`. `right` is the permission in rule syntax, such as `['read',
 * 'config/*']`.
 */
export async function checkPermission(
  out: Output,
  file: string | undefined,
  principalName: string,
  right: readonly string[],
): Promise<ExitCode> {
  if (file === undefined)
    throw new QuorateError('INVALID_ARGUMENT', '--access-rules FILE is required: the rules to check');
  const rules = await readRules(file);
  const principal = parsePrincipal(principalName);
  if (principal === null) {
    throw new QuorateError(
      'INVALID_ARGUMENT',
      `"${principalName}" is not a principal, such as cert:app or token:ci`,
    );
  }
  // Write the client and the requested permission as one access rule, so that the parser for rules can read them.
  const requested = AccessRules.parse([principal, ...right.map(quoteKey)].join(' '), 'the question');
  const denial = rules.rightsOf(principal)?.check(requested.rules.flatMap(({ grants }) => grants)) ?? null;
  const lines = rules.rulesFor(principal).map(({ line }) => line);
  const reason = denial?.message ?? `allowed by line ${lines.join(', ')} of ${file}`;
  const answer = denial === null ? 'yes' : 'no';
  await out.printOne({ json: { answer, reason, lines }, raw: answer, cells: [`${answer}: ${reason}`] });
  return denial === null ? EXIT.ok : EXIT.failed;
}

async function readRules(file: string): Promise<AccessRules> {
  const text = await readFile(file).then(decodeTextFile, (cause: unknown) => {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new QuorateError('INVALID_ARGUMENT', `the rules cannot be read: ${reason}`, { cause });
  });
  return AccessRules.parse(text, file);
}

function formatPrincipal({ principal, isPrefix }: AccessRule): string {
  return isPrefix ? `${principal}*` : principal;
}

/** Quotes a key that contains spaces, as the rule syntax requires. The shell has removed the user's own quotes. */
function quoteKey(word: string): string {
  if (!/\s/u.test(word) || word.startsWith('"')) return word;
  return word.endsWith('*') ? `${JSON.stringify(word.slice(0, -1))}*` : JSON.stringify(word);
}

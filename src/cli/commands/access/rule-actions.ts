/** The commands of `quorate access` that concern the rules as a whole. */
import { buffer } from 'node:stream/consumers';

import { findMisleadingText } from '../../../base/misleading-text.ts';
import { AccessState } from '../../../kv/access/access-state.ts';
import type { AccessChange } from '../../../kv/access/changes.ts';
import { diffRules } from '../../../kv/access/difference.ts';
import { grantToPermissions } from '../../../kv/access/permissions.ts';
import { NO_RULES } from '../../../kv/access/rules.ts';
import { applyChanges } from '../../../kv/access/rules-draft.ts';
import { describeChanges } from '../../../server/access/authorization/change-descriptions.ts';
import { describeDenial } from '../../../server/access/authorization/rejections.ts';
import {
  parseAccessName,
  parseGrants,
  parseRulesFile,
  type RulesFile,
  rulesFromFile,
} from '../../../server/access/authorization/rules-parser.ts';
import { invalidArgumentError, QuorateError } from '../../../wire/errors.ts';
import { EXIT, type ExitCode } from '../../terminal/exit-codes.ts';
import { inputName } from '../../terminal/files.ts';
import type { Io } from '../../terminal/io.ts';
import type { Output } from '../../terminal/output.ts';
import { confirm } from '../../terminal/prompt.ts';
import { parseText, readTextBytes } from '../../terminal/text-input.ts';
import { type AccessContext, fetchAccess, sendChanges, updateAccess } from './access-client.ts';
import {
  keepConvertedHashes,
  markExport,
  rejectCredentialChanges,
  rejectEditedTokens,
} from './credential-changes.ts';
import { formatRules } from './rules-printer.ts';

export interface ApplyFlags {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly replaceCredentials?: boolean;
}

const LOCK_OUT_HINT = 'first run quorate access password root';

export async function applyRules(
  context: AccessContext,
  file: string,
  { dryRun = false, yes = false, replaceCredentials = false }: ApplyFlags,
): Promise<void> {
  const { io, out } = context;
  const { text, parsed } = await readRulesFile(file, io);
  const access = await fetchAccess(context);
  const present = access.state.rules;
  const wanted = keepConvertedHashes(present, rulesFromFile(parsed, present));
  rejectEditedTokens(present, parsed);
  if (!replaceCredentials) rejectCredentialChanges(present, wanted, text);
  const changes = diffRules(present, wanted);
  for (const change of changes) if (change.type === 'addUser') checkNewUserName(change.user);
  checkChanges(access.state, changes);
  await printChanges(out, changes);
  if (changes.length === 0) return void io.stderr.write('access rules are already up to date\n');
  if (dryRun) return;
  if (!yes) await confirm(io, 'apply these changes?');
  await sendChanges(access, changes);
  io.stderr.write('applied\n');
}

/** Throws what the cluster would return, so that `--dry-run` finds it too. */
function checkChanges({ rules }: AccessState, changes: readonly AccessChange[]): void {
  const result = applyChanges(rules, changes);
  if (!('reason' in result)) return;
  const details = result.subject === '' ? { hint: LOCK_OUT_HINT } : {};
  throw new QuorateError('ACCESS_CHANGE_REJECTED', `${result.reason} ${result.subject}`.trim(), { details });
}

export async function exportRules(
  context: AccessContext,
  { credentials = false }: { readonly credentials?: boolean },
): Promise<void> {
  const { rules } = (await fetchAccess(context)).state;
  const lines = formatRules(rules, { withCredentials: credentials });
  await printLines(context.out, credentials ? [...markExport(rules), ...lines] : lines);
}

export async function checkRules(out: Output, io: Io, file: string): Promise<void> {
  const { parsed } = await readRulesFile(file, io);
  await printLines(out, formatRules(rulesFromFile(parsed, NO_RULES), { withCredentials: false }));
}

/**
 * Prints whether the user has a permission, such as `['read', 'config/*']`, in the cluster or by the rules in
 * `file`.
 */
export async function checkPermission(
  context: AccessContext,
  user: string,
  permission: readonly string[],
  file: string | undefined,
): Promise<ExitCode> {
  const required = parseGrants(permission.map(quoteKey).join(' '), 'PERMISSION').flatMap(grantToPermissions);
  const sender = { principal: `user:${requireName(user)}` } as const;
  const state =
    file === undefined
      ? (await fetchAccess(context)).state
      : new AccessState(rulesFromFile((await readRulesFile(file, context.io)).parsed, NO_RULES));
  const denial = describeDenial(sender, state.permissionsOf(sender)?.check(required) ?? null);
  const reason = denial?.message ?? (state.rules.isEnabled ? 'allowed by the access rules' : 'auth is off');
  const result = denial === null ? 'yes' : 'no';
  await context.out.printOne({ json: { result, reason }, raw: result, cells: [`${result}: ${reason}`] });
  return denial === null ? EXIT.ok : EXIT.failed;
}

export async function enableRules(context: AccessContext): Promise<void> {
  const changes = await updateAccess(context, (state) => {
    const { rules } = state;
    const root = rules.users.get('root');
    const roles = [...new Set([...(root?.roles ?? []), 'root'])];
    const users = new Map(rules.users).set('root', { passwordHash: root?.passwordHash ?? null, roles });
    const needed = diffRules(rules, { ...rules, users, isEnabled: true });
    checkChanges(state, needed);
    return needed;
  });
  await printChanges(context.out, changes);
}

export async function disableRules(
  context: AccessContext,
  { anonymous = false }: { readonly anonymous?: boolean },
): Promise<void> {
  const changes = await updateAccess(context, ({ rules }) =>
    diffRules(rules, { ...rules, isEnabled: false, allowsAnonymous: anonymous }),
  );
  await printChanges(context.out, changes);
}

export async function printChanges(out: Output, changes: readonly AccessChange[]): Promise<void> {
  await printLines(out, describeChanges(changes));
}

async function printLines(out: Output, lines: readonly string[]): Promise<void> {
  for (const line of lines) await out.printOne({ json: { line }, raw: line, cells: [line] });
}

/** Reads a file of rules; `-` is standard input. Rejects with INVALID_ARGUMENT or CONFIG_INVALID. */
async function readRulesFile(
  file: string,
  { stdin }: Io,
): Promise<{ readonly text: string; readonly parsed: RulesFile }> {
  const bytes = await (file === '-' ? buffer(stdin) : readTextBytes(file, 'the rules file'));
  return parseText(bytes, { name: inputName(file) }, (text) => {
    // An empty file would delete every user. It is more likely the result of a command that has failed.
    if (text.replaceAll(/^\s*#.*/gmu, '').trim() === '') {
      throw invalidArgumentError(
        `${inputName(file)} is empty or has only comments; to delete all other users, specify only "user root"`,
      );
    }
    return { text, parsed: parseRulesFile(text, file) };
  });
}

export function requireName(text: string): string {
  const name = parseAccessName(text);
  if (name === null) throw invalidArgumentError('user name is empty or too long');
  return name;
}

/** Rejects a misleading name. Only new users are checked, so that existing ones can still be managed. */
export function checkNewUserName(name: string): void {
  const problem = findMisleadingText(name);
  if (problem !== null) throw invalidArgumentError(`the name of the new user ${name} ${problem}`);
}

/**
 * Quotes a key that contains spaces, as the rule syntax requires. The shell has removed the user's own
 * quotes.
 */
function quoteKey(word: string): string {
  if (!/\s/u.test(word) || word.startsWith('"')) return word;
  return word.endsWith('*') ? `${JSON.stringify(word.slice(0, -1))}*` : JSON.stringify(word);
}

/** Turns the text of a rules file into what tests need: a state, or the write that sets it. */
import { AccessState } from '../../src/kv/access/access-state.ts';
import { encodeChanges } from '../../src/kv/access/change-codec.ts';
import { diffRules } from '../../src/kv/access/difference.ts';
import { type AccessRules, NO_RULES } from '../../src/kv/access/rules.ts';
import type { Operation } from '../../src/kv/contract/operation-and-query-types.ts';
import { parseRulesFile, rulesFromFile } from '../../src/server/access/authorization/rules-parser.ts';

/** Without TLS, enforced rules need an administrator with a password. No password has this hash. */
const ROOT_LINE = `user root password scrypt1$${'A'.repeat(22)}$${'A'.repeat(43)}`;

function rulesOf(text: string, present: AccessRules): AccessRules {
  return rulesFromFile(parseRulesFile(`${ROOT_LINE}\n${text}`, 'rules'), present);
}

export function accessStateOf(text: string): AccessState {
  return new AccessState(rulesOf(text, NO_RULES), 2);
}

/** Returns the write that `quorate access apply` sends for this text. */
export function applyRules(text: string, present: AccessRules = NO_RULES): Operation {
  const changes = encodeChanges(diffRules(present, rulesOf(text, present)));
  return { type: 'accessChange', ifRevision: 0, changes };
}

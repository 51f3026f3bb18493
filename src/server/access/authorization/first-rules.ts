/** The rules with which `quorate init --access` bootstraps a cluster. */
import { encodeChanges } from '../../../kv/access/change-codec.ts';
import { diffRules } from '../../../kv/access/difference.ts';
import { NO_RULES } from '../../../kv/access/rules.ts';
import { applyChanges } from '../../../kv/access/rules-draft.ts';
import { errorWithHint, QuorateError } from '../../../wire/errors.ts';
import { MAX_INITIAL_RULES_BYTES } from '../../../wire/node-defaults.ts';
import { parseRulesFile, rulesFromFile } from './rules-parser.ts';

/**
 * Returns the text of a rules file as `Genesis.firstRules`. Throws CONFIG_INVALID for an error in the text,
 * and ACCESS_CHANGE_REJECTED if a cluster cannot have these rules.
 */
export function encodeInitialRules(text: string, { hasTls }: { readonly hasTls: boolean }): string {
  const wanted = rulesFromFile(parseRulesFile(text, 'the rules'), { ...NO_RULES, usesTls: hasTls });
  const changes = diffRules(NO_RULES, wanted);
  const result = applyChanges(NO_RULES, changes);
  if ('reason' in result) {
    const message = `cluster not bootstrapped: ${result.reason}${result.subject === '' ? '' : ` (${result.subject})`}`;
    throw new QuorateError('ACCESS_CHANGE_REJECTED', message, { details: { reason: result.reason } });
  }
  const bytes = encodeChanges(changes);
  if (bytes.length <= MAX_INITIAL_RULES_BYTES) return Buffer.from(bytes).toString('base64');
  const message = `cluster not bootstrapped: the access rules (${bytes.length} bytes) exceed the init limit of ${MAX_INITIAL_RULES_BYTES} bytes`;
  const hint = 'pass only the administrators to init, then run quorate access apply FILE';
  throw errorWithHint('REQUEST_TOO_LARGE', message, hint);
}

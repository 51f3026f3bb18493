/** What `quorate access` uses of the replicated rules. It is apart from cli-exports.ts, which every command loads. */
export { AccessState } from '../kv/access/access-state.ts';
export { isChangeList } from '../kv/access/change-codec.ts';
export type { AccessChange } from '../kv/access/changes.ts';
export { applyChanges } from '../kv/access/rules-draft.ts';
export { normalizeSerial, tokenIdOf } from '../kv/access/credentials.ts';
export { differenceOf } from '../kv/access/difference.ts';
export { rightsOfGrant } from '../kv/access/rights.ts';
export { NO_RULES } from '../kv/access/rules.ts';

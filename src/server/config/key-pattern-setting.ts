/** The type of the items of `auditWrites` and `auditReads`. */
import { findMisleadingText } from '../../base/misleading-text.ts';
import { parseKeyRange } from './key-patterns.ts';
import { toUnambiguousPattern, whyPatternMisleads } from './misleading-patterns.ts';
import type { SettingKind } from './setting-kinds.ts';

export const keyPattern: SettingKind<string> = {
  metavar: 'KEYS',
  parse: (raw) =>
    typeof raw === 'string' && parseKeyRange(raw) !== null
      ? { ok: true, value: raw }
      : { ok: false, rule: 'a key such as config/db, or a prefix such as config/*' },
  show: (value) => value,
  whyMisleading: (pattern) => {
    const problem = pattern.startsWith('"') ? null : whyUnquotedMisleads(pattern);
    if (problem !== null) return `${problem}; a literal key needs double quotes, as in "my keys/"*`;
    const reason = whyPatternMisleads(pattern);
    if (reason === null) return null;
    return `has the misleading item ${pattern}: ${reason}. If you mean it literally, write ${toUnambiguousPattern(pattern)}`;
  },
};

/** Unlike a rules file, a setting is not split at spaces, and has no comments. */
function whyUnquotedMisleads(pattern: string): string | null {
  const hasSpace = /\s/u.test(pattern);
  return findMisleadingText(pattern) ?? (hasSpace ? 'contains a space, but only commas separate keys' : null);
}

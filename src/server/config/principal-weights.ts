/** The type of the setting `principalWeights`: `user:fleet=10,address:10.0.0.7=4`, or an object in a file. */
import { isIP } from 'node:net';

import { findMisleadingText } from '../../base/misleading-text.ts';
import type { ClientPrincipal, Principal, PrincipalWeights } from '../../kv/contract/principal.ts';
import { addressPrincipal } from '../../wire/names/client-address.ts';
import { isPrincipal } from '../../wire/names/principals.ts';
import { integer, type SettingKind } from './setting-kinds.ts';

/**
 * Parses a principal's weight (its relative share of the node's capacity), from 1 to 1000. Higher weights are
 * not needed: a principal of weight 1000 already gets 99.9 % of the capacity when it competes with a
 * principal of weight 1.
 */
const weight = integer('count', 1, 1_000);
const RULE =
  'principals as shown by quorate session list, each with a weight from 1 to 1000: user:ci=10,address:10.0.0.7=4';

export const principalWeights: SettingKind<PrincipalWeights> = {
  metavar: 'PRINCIPAL=N,…',
  parse: (raw) => {
    const weights = new Map<Principal, number>();
    for (const [text, number] of splitWeightPairs(raw) ?? [[]]) {
      const principal = parsePrincipal(text);
      const parsed = weight.parse(number);
      if (principal === null || weights.has(principal) || !parsed.ok) return { ok: false, rule: RULE };
      weights.set(principal, parsed.value);
    }
    return { ok: true, value: weights };
  },
  show: (value) => Array.from(value, ([principal, number]) => `${principal}=${number}`).join(','),
  whyMisleading: (value) => value.keys().map(findMisleadingText).find(Boolean) ?? null,
};

/**
 * Splits the setting into pairs of principal and weight. Returns null if it is neither text nor an object. A
 * principal's name may contain `=`, so each pair is split at its last `=`.
 */
function splitWeightPairs(raw: unknown): readonly (readonly [text?: string, number?: unknown])[] | null {
  if (typeof raw === 'object' && raw !== null && !Array.isArray(raw)) return Object.entries(raw);
  if (typeof raw !== 'string') return null;
  const parts = raw.split(',').map((part) => part.trim());
  return parts
    .filter((part) => part !== '')
    .map((part) => [
      part.slice(0, Math.max(0, part.lastIndexOf('='))),
      part.slice(part.lastIndexOf('=') + 1),
    ]);
}

/**
 * Parses the name of a principal, and normalizes an IP address in it. Returns null if the text does not name
 * a client.
 */
export function parsePrincipal(text = ''): ClientPrincipal | null {
  const [, address, network] = /^address:(.*?)(\/64)?$/u.exec(text) ?? [];
  if (address === undefined) return isPrincipal(text) && text !== 'node' ? text : null;
  const isAddress = isIP(address) === 6 || (isIP(address) === 4 && network === undefined);
  return isAddress ? addressPrincipal(address) : null;
}

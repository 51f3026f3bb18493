import { expect, test } from 'vitest';

import { zoneLosses } from '../../../src/wire/names/zones.ts';

/** Each letter is a member of that zone. A capital one is a voter, and `?` is a voter without a zone. */
function sharesOf(members: string): string {
  const parsed = members.split('').map((letter) => ({
    zone: letter === '?' ? null : letter.toLowerCase(),
    isVoter: letter === letter.toUpperCase(),
  }));
  return zoneLosses(parsed)
    .map(({ zone, count, share }) => `${zone}=${count} ${share}`)
    .join(', ');
}

test.each([
  ['CAABB', 'a=2 minority, b=2 minority, c=1 minority'],
  ['AAaBBb', 'a=2 half, b=2 half'],
  ['AAAbbb', 'a=3 majority, b=0 minority'],
  ['A??', 'a=1 minority'],
  ['???', ''],
])('the members %s have the shares "%s"', (members, shares) => {
  expect(sharesOf(members)).toBe(shares);
});

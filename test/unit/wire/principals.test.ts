import { expect, test } from 'vitest';

import { addressPrincipal } from '../../../src/wire/names/client-address.ts';
import { isPrincipal, userPrincipal } from '../../../src/wire/names/principals.ts';

test('the identity of a principal contains its kind, so a user named node is not a node', () => {
  expect(userPrincipal('node')).toBe('user:node');
});

test.each([
  ['10.0.0.7', 'address:10.0.0.7'],
  ['::ffff:10.0.0.7', 'address:10.0.0.7'],
  ['::FFFF:127.0.0.1', 'address:127.0.0.1'],
  ['::1', 'address:127.0.0.1'],
  ['2001:DB8::7', 'address:2001:db8:0:0::/64'],
  ['2001:db8:1:2:3:4:5:6', 'address:2001:db8:1:2::/64'],
  ['2001:db8:1:2:ffff::', 'address:2001:db8:1:2::/64'],
  ['2001:0db8:0001:0002::6', 'address:2001:db8:1:2::/64'],
  ['2001:db8::1%eth0.100', 'address:2001:db8:0:0::/64'],
  ['64:ff9b::10.0.0.7', 'address:64:ff9b:0:0::/64'],
  ['fe80::1%eth0', 'address:fe80::1%25eth0'],
  ['', 'address:'],
])('the address %j is the principal %s', (address, principal) => {
  expect(addressPrincipal(address)).toBe(principal);
});

test.each([
  ['Acme App', 'user:Acme%20App'],
  ['zo\u00eb', 'user:zo%C3%AB'],
  ['a%20b', 'user:a%2520b'],
  ['\u001b[2J\n', 'user:%1B[2J%0A'],
  ['\ud800', 'user:%EF%BF%BD'],
])('the name %j is written in printable ASCII characters without spaces', (name, principal) => {
  expect(userPrincipal(name)).toBe(principal);
  expect(isPrincipal(principal)).toBe(true);
});

test('the identity of a principal has a limited length, however long its name is', () => {
  const principal = userPrincipal('\u{1f512}'.repeat(10_000));
  expect(principal.length).toBeLessThanOrEqual(800);
  expect(isPrincipal(principal)).toBe(true);
  expect(isPrincipal(`user:${'a'.repeat(800)}`)).toBe(false);
});

test.each(['', 'ci', 'cert:ci', 'user:a b', 'user:a\n', 'Token:ci', 'node:n1'])(
  '%j is not a valid principal',
  (text) => {
    expect(isPrincipal(text)).toBe(false);
  },
);

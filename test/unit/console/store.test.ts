import { expect, test } from 'vitest';

import { linkTo, parseAddress } from '../../../src/console/store/address.ts';
import { LoginPermissions } from '../../../src/console/store/permissions.ts';
import { toDisplayValue } from '../../../src/console/store/values.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

test.each(['a/../b', 'a&key=b#c?', '100% +', 'é😀\n', '\uDCFF'])('the key %j survives its address', (key) => {
  const { hash } = new URL(linkTo('keys', { key }), 'http://node');
  expect(parseAddress(hash)).toEqual({ page: 'keys', params: { key } });
});

test('formatting JSON changes only white space', () => {
  expect(toDisplayValue(bytes(String.raw`{"2":1e400,"1":"\",{","1":[]}`)).text).toBe(
    '{\n  "2": 1e400,\n  "1": "\\",{",\n  "1": []\n}',
  );
});

test.each([
  ['key', 'app/', 'app0', 'app/*', '#/keys?prefix=app/'],
  ['key', 'db', 'db\0', 'db', '#/keys?key=db'],
  ['key', 'a', 'c', 'from a to c (exclusive)', null],
  ['queue', '~queue/a%23/', '~queue/a%230', 'a#/*', '#/queues?prefix=a%23/'],
  ['queue', '~queue/one#', '~queue/one$', 'one', '#/queues?queue=one'],
  ['lock', '~lock/', '~lock0', '*', '#/locks'],
  ['lock', '~lock/one#', '~lock/one$', 'one', '#/keys?prefix=~lock/one%23'],
] as const)(
  'the permission to read each %s from %j to %j is offered as %j',
  (subject, start, end, label, link) => {
    const permissions = new LoginPermissions({
      principal: 'user:app',
      permissions: [{ permission: 'read', start: btoa(start), end: btoa(end) }],
    });
    expect(permissions.readableParts(subject)).toEqual([{ label, link }]);
    expect([permissions.readableParts('election'), permissions.mayWrite(start)]).toEqual([[], false]);
  },
);

test('a login may write from the start of its range to before its end', () => {
  const permissions = new LoginPermissions({
    principal: 'user:app',
    permissions: [{ permission: 'write', start: btoa('b'), end: btoa('d') }],
  });
  expect(['a', 'b', 'c', 'd'].filter((key) => permissions.mayWrite(key))).toEqual(['b', 'c']);
});

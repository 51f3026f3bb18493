import { describe, expect, it } from 'vitest';
import type { ClientPrincipal } from '../../../../src/kv/contract/principal.ts';
import { toLatin1Range } from '../../../../src/kv/tables/key-text.ts';
import { AccessRules } from '../../../../src/server/authorization/access-rules.ts';
import { formatKeyRange, parseKeyRange } from '../../../../src/server/config/key-patterns.ts';
import type { AccessRight } from '../../../../src/kv/access/required-rights.ts';
import { waitQueuePrefix, toSequentialKey } from '../../../../src/wire/keys/wait-queue-keys.ts';

const RULES = AccessRules.parse(
  `# Who may do what.
cert:app       read config/*  readwrite builds/7   lock nightly   # both kinds
cert:app       write "my files/"*  queue mails/*
token:ci-*     read tests/a* read tests/b*  observe
*              read public/*

cert:ops       all
`,
  'rules',
);

function needOf(text: string): AccessRight {
  const [, right = '', keys = ''] = /^(\S+) ?(.*)$/u.exec(text) ?? [];
  if (right === 'observe' || right === 'snapshot' || right === 'all') return { right };
  const range = parseKeyRange(keys);
  if (range === null || (right !== 'read' && right !== 'write')) throw new Error(`no need: ${text}`);
  return { right, keys: range };
}

function rejection(principal: ClientPrincipal, ...needs: readonly string[]): string | undefined {
  return RULES.rightsOf(principal)?.check(needs.map(needOf))?.message;
}

function isFree(kind: 'lock' | 'queue', name: string): boolean {
  const keys = toLatin1Range({ start: toSequentialKey(waitQueuePrefix(kind, name), 42), end: null });
  return RULES.rightsOf('cert:app')?.check([{ right: 'write', keys }]) === null;
}

describe('under access rules', () => {
  it.each([
    ['cert:app', 'read config/db'],
    ['cert:app', 'read config/*'],
    ['cert:app', 'write builds/7'],
    ['cert:app', 'write "my files/x"'],
    ['cert:app', 'read public/x'],
    ['token:ci-7', 'read tests/a*'],
    ['token:ci-7', 'observe'],
    ['address:10.0.0.7', 'read public/*'],
    ['cert:ops', 'all'],
    ['cert:ops', 'write *'],
  ] as const)('%s may %s', (principal, need) => {
    expect(rejection(principal, need)).toBeUndefined();
  });

  it.each([
    ['cert:app', 'write config/db', 'write config/db'],
    ['cert:app', 'read config', 'read config'],
    ['cert:app', 'read config*', 'read config*'],
    ['cert:app', 'read builds/70', 'read builds/70'],
    ['cert:app', 'read *', 'read *'],
    ['cert:app', 'observe', 'observe the cluster (right: observe)'],
    ['cert:app2', 'read config/db', 'read config/db'],
    ['token:ci-7', 'read tests/*', 'read tests/*'],
    ['token:app', 'read config/db', 'read config/db'],
    ['cert:app', 'snapshot', 'save snapshots (right: snapshot)'],
  ] as const)('%s may not %s', (principal, need, named) => {
    expect(rejection(principal, need)).toBe(`the access rules do not allow ${principal} to ${named}`);
  });

  it('a request is refused if the principal lacks one of the rights that it needs', () => {
    expect(rejection('cert:app', 'read config/db', 'write config/db')).toContain('write config/db');
  });

  it('a principal may take the lock that a rule names, but no lock whose name only begins with that name', () => {
    expect([isFree('lock', 'nightly'), isFree('lock', 'nightly2'), isFree('lock', 'n')]).toEqual([
      true,
      false,
      false,
    ]);
    expect([isFree('queue', 'mails/in'), isFree('queue', 'mail')]).toEqual([true, false]);
  });
});

it('a principal without rules may do nothing', () => {
  const rules = AccessRules.parse('cert:app read *', 'rules');
  const denial = rules.rightsOf('cert:other')?.check([]);
  expect(denial).toMatchObject({
    code: 'PERMISSION_DENIED',
    message: 'the access rules do not name cert:other',
  });
  expect(rules.rightsOf('cert:app')?.check([])).toBeNull();
  expect(rules.rightsOf('node')).toBeNull();
});

it('adjacent ranges are combined', () => {
  const rules = AccessRules.parse('cert:app read a* read b* read d*', 'rules');
  const may = (start: string, end: string): boolean =>
    rules.rightsOf('cert:app')?.check([{ right: 'read', keys: { start, end } }]) === null;
  expect([may('a', 'c'), may('a5', 'b7'), may('a', 'c\0'), may('a', 'e'), may('d', 'e')]).toEqual([
    true,
    true,
    false,
    false,
    true,
  ]);
});

function digest(text: string): string {
  return AccessRules.parse(text, 'rules').digest;
}

it('a rule for an IPv6 address applies to its whole /64 network', () => {
  const rules = AccessRules.parse('address:2001:db8::7 observe', 'rules');
  expect(rules.rightsOf('address:2001:db8:0:0::/64')?.check([{ right: 'observe' }])).toBeNull();
});

it('a comment extends to the end of its line, whatever it contains', () => {
  const rules = AccessRules.parse('cert:app read x # \u2028all \u2029all', 'rules');
  expect(rules.rightsOf('cert:app')?.check([{ right: 'all' }])).not.toBeNull();
});

it('the observe right includes the records of drills', () => {
  const rules = AccessRules.parse('cert:board observe', 'rules');
  expect(rules.rightsOf('cert:board')?.check([needOf('read ~drill/*')])).toBeNull();
});

it('the digest of the rules does not depend on comments and spaces', () => {
  expect(digest('cert:a read b\n')).toBe(digest('# new\n\n  cert:a   read   b # why\n'));
  expect(digest('cert:a read b')).not.toBe(digest('cert:a write b'));
});

it.each([
  ['app read x', '1:1: "app" is not a principal; use cert:NAME, token:NAME, address:ADDRESS or *'],
  [
    'address:host observe',
    '1:1: "address:host" is not a principal; use cert:NAME, token:NAME, address:ADDRESS or *',
  ],
  ['cert:app', '1:1: cert:app has no rights; remove the line'],
  ['cert:app reed x', '1:10: "reed" is not a right; did you mean read?'],
  [
    'cert:app read',
    '1:10: read needs a key such as config/db, or a prefix such as config/*, but the line ends',
  ],
  ['\ncert:app  read a*b', '2:16: read needs a key such as config/db, or a prefix such as config/*, not a*b'],
  ['cert:app read "a', '1:15: read needs a key such as config/db, or a prefix such as config/*, not "a'],
  [
    'cert:app read x,y all lock',
    '1:23: lock needs the name of a lock, or the beginning of names such as jobs/*, but the line ends',
  ],
  [
    'cert:app everything',
    '1:10: "everything" is not a right; the rights are read, write, readwrite, lock, election, semaphore, barrier, queue, observe, snapshot, all',
  ],
])('the rule text %j is refused with the position of the error', (text, message) => {
  expect(() => AccessRules.parse(text, 'rules')).toThrow(`rules:${message}`);
});

it.each([
  'config/db',
  'config/*',
  '*',
  '"a b"',
  '"a b"*',
  'b64:gA==',
  'b64:gA==*',
  '"b64:x"',
  '"*"',
  'ü/*',
  '"#x"',
])('the keys %s are unchanged by parsing and printing', (text) => {
  const keys = parseKeyRange(text);
  expect(keys === null ? null : formatKeyRange(keys)).toBe(text);
});

import { expect, test } from 'vitest';

import { fileCircles, folderCircles, IMPORT_RULES, forbiddenImports } from './import-rules.ts';
import { codeFiles, foldersIn } from './repository.ts';

test('imports point one way: every import in src is one that the rules of its room allow', () => {
  expect(codeFiles('src').flatMap(forbiddenImports)).toEqual([]);
});

test('every room has a row in the rules', () => {
  expect(foldersIn('src').filter((room) => IMPORT_RULES[room] === undefined)).toEqual([]);
});

test('the rules have no cycle: nobody is used by whom it uses', () => {
  const reaches = (from: string, to: string): boolean =>
    [...(IMPORT_RULES[from]?.uses ?? []), ...(IMPORT_RULES[from]?.knows ?? [])].some(
      (next) => next === to || reaches(next, to),
    );
  expect(Object.keys(IMPORT_RULES).filter((room) => reaches(room, room))).toEqual([]);
});

test.each(foldersIn('src'))('src/%s has no import circle, neither of files nor of folders', (room) => {
  const files = codeFiles(`src/${room}`);
  expect([...fileCircles(files), ...folderCircles(files)]).toEqual([]);
});

test('a circle of folders is found, also of types and through a third one', () => {
  const files = [
    { path: 'src/server/a/x.ts', text: `import type { Y } from '../b/y.ts';` },
    { path: 'src/server/b/y.ts', text: `import { z } from '../c/z.ts';` },
    { path: 'src/server/c/z.ts', text: `import { w } from '../a/w.ts';` },
    { path: 'src/server/d/v.ts', text: `import { x } from '../a/x.ts';` },
  ];
  expect(folderCircles(files)).toEqual(['src/server/a', 'src/server/b', 'src/server/c']);
});

test('a circle of files in one folder is found', () => {
  const files = [
    { path: 'src/server/x.ts', text: `import type { Y } from './y.ts';` },
    { path: 'src/server/y.ts', text: `import { x } from './x.ts';` },
    { path: 'src/server/z.ts', text: `import { y } from './y.ts';` },
  ];
  expect(fileCircles(files)).toEqual(['src/server/x.ts', 'src/server/y.ts']);
});

test.each([
  ['src/raft/a.ts', `import { b } from '../kv/b.ts';`, 'raft may not import from kv'],
  ['src/raft/a.ts', `import type { B } from '../wire/b.ts';`, 'raft may not import from wire'],
  ['src/raft/a.ts', `import { randomInt } from 'node:crypto';`, 'raft may not use Node (node:crypto)'],
  ['src/kv/a.ts', `export { pack } from 'msgpackr';`, 'kv may not use the package msgpackr'],
  ['src/kv/a.ts', `const level = await import('level');`, 'kv may not use the package level'],
  ['src/kv/a.ts', `type B = import('../wire/b.ts').B;`, 'kv may not import from wire'],
  [
    'src/wire/a.ts',
    `import { b } from '../raft/b.ts';`,
    'wire may know only the types of raft: use import type',
  ],
  [
    'src/wire/a.ts',
    `import { type B, c } from '../raft/b.ts';`,
    'wire may know only the types of raft: use import type',
  ],
  ['src/storage/a.ts', `import { b } from '../transport/b.ts';`, 'storage may not import from transport'],
  ['src/transport/a.ts', `import { WebSocket } from 'undici';`, 'transport may not use the package undici'],
  ['src/client/engine.ts', `import { WebSocket } from 'ws';`, 'client may not use the package ws'],
  ['src/client/engine.ts', `import fs from 'node:fs';`, 'client may not use Node (node:fs)'],
  ['src/client/index.ts', `import { b } from '../server/b.ts';`, 'client may not import from server'],
  ['src/server/a.ts', `import { b } from '../client/b.ts';`, 'server may not import from client'],
  ['src/cli/a.ts', `import { b } from './b.js';`, 'write the extension .ts: ./b.js'],
  [
    'src/cli/a.ts',
    `import { b } from '../../test/b.ts';`,
    'src may not reach out of itself (../../test/b.ts)',
  ],
  ['src/cli/a.ts', `import { b } from '@scope/name/deep';`, 'cli may not use the package @scope/name'],
])('%s: %s is refused', (path, text, complaint) => {
  expect(forbiddenImports({ path, text })).toEqual([`${path}:1: ${complaint}`]);
});

test('a room that nobody has decided about is refused', () => {
  expect(forbiddenImports({ path: 'src/attic/a.ts', text: '' })).toEqual([
    'src/attic/a.ts: no row for the room attic in the import rules',
  ]);
});

test.each([
  ['src/wire/a.ts', `import type { B } from '../raft/b.ts';`],
  ['src/storage/a.ts', `import { type B } from '../raft/b.ts'; import { Level } from 'level';`],
  ['src/client/index.ts', `import { WebSocket } from 'ws'; import os from 'node:os';`],
  ['src/server/a.ts', `import { b } from '../raft/deep/b.ts'; import { c } from './c.ts';`],
])('%s: %s is allowed', (path, text) => {
  expect(forbiddenImports({ path, text })).toEqual([]);
});

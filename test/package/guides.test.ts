/**
 * Type-checks and runs the TypeScript examples of docs/guide with the installed packages. The examples in doc
 * comments are only type-checked.
 * @module-tag long
 */
import { symlink } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

import { startDemo } from '../support/demo.ts';
import { expectToPrintComments, guidePrograms } from '../support/guide-programs.ts';
import { type InstalledPackage, installBothPackages } from '../support/installed-package.ts';
import { storeLibraries } from '../support/store-libraries.ts';
import { codeFiles, ROOT } from '../tidy/repository.ts';

const DEPENDENCIES = storeLibraries();
const PROGRAMS = guidePrograms();

/** The names that an example in a doc comment may use without declaring them. */
const COMMENT_CONTEXT = `
import session from 'express-session';
import type { Db, Job, PutOptions, Queue } from 'quorate-kv';
import * as v from 'valibot';
interface Profile { name: string }
interface Settings { color: string }
interface User { name: string }
declare const db: Db, job: Job<string>, mails: Queue<string, string>, key: string, value: string, signal: AbortSignal;
declare const app: import('express').Express, secret: string;
declare function runNextTask(options: PutOptions): Promise<void>;
declare function sendMail(text: string): Promise<void>;
`;

const COMMENT_EXAMPLES = codeFiles('src').flatMap((source) =>
  [...source.text.matchAll(/\* ```ts\n(.*?)```/gsu)].map(([, code = ''], index) => ({
    file: `${source.path}-${index}.mts`,
    // The block lets an example declare its own `db`.
    code: `${COMMENT_CONTEXT}{\n${code.replaceAll(/^ *\*/gmu, '')}}`,
  })),
);

let installed: InstalledPackage;

beforeAll(async () => {
  installed = await installBothPackages();
  await installed.run('npm', ['install', '--prefer-offline', '--no-audit', '--no-fund', ...DEPENDENCIES]);
  for (const name of ['node_modules/vitest', 'node_modules/testcontainers']) {
    await symlink(path.join(ROOT, name), path.join(installed.dir, name));
  }
});

afterAll(async () => {
  await installed[Symbol.asyncDispose]();
});

test('the examples have no type errors', async () => {
  expect(COMMENT_EXAMPLES).not.toEqual([]);
  const examples = [...PROGRAMS, ...COMMENT_EXAMPLES];
  for (const { file, code } of examples) await installed.write(file, code);
  const compilerOptions = {
    strict: true,
    exactOptionalPropertyTypes: true,
    skipLibCheck: true,
    types: ['node'],
    target: 'es2022',
    module: 'nodenext',
    noEmit: true,
  };
  const files = examples.map(({ file }) => file);
  await installed.write('check.json', JSON.stringify({ compilerOptions, files }));
  expect(await installed.run(path.join(ROOT, 'node_modules/.bin/tsc'), ['-p', 'check.json'])).toBe('');
});

describe('on an empty store', () => {
  let url = '';

  beforeAll(async () => {
    const demo = await startDemo('node_modules/.bin/quorate', installed.dir);
    url = `quorate://${demo.endpoints.join(',')}`;
    return () => demo[Symbol.asyncDispose]();
  });

  test.for(PROGRAMS.filter(({ needsCluster }) => needsCluster))(
    '$file prints what its comments say',
    async (program, { signal }) => {
      await expectToPrintComments(program, { installed, url, signal });
    },
  );
});

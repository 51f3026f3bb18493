import { chmod, lstat, mkdir, open, readdir, readFile, stat, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, test } from 'vitest';

import { splitLine } from '../../../src/cli/arguments/command-words.ts';
import { buildProgram, runCli } from '../../../src/cli/program.ts';
import { PRIVATE_OUTPUTS } from '../../../src/cli/terminal/private-output.ts';
import { connect } from '../../../src/client/index.ts';
import { StoreNode } from '../client/store-node.ts';
import { survivorDirectory } from '../restore/inspection/survivor.ts';
import { temporaryDirectory } from '../storage/fixtures.ts';
import { fakeIo } from './fake-io.ts';

const PRIVATE_KEY = '-----BEGIN PRIVATE KEY-----\n';
const SUCCESS = { code: 0 };

/** `fd` is the descriptor of standard output. */
async function quorate(line: string, fd?: number) {
  const io = fakeIo();
  Object.assign(io.stdout, { fd });
  const code = await runCli(line.split(' '), io);
  return { code, out: io.captured.out(), err: io.captured.err() };
}

async function expectKept(file: string, line: string, reason: string): Promise<void> {
  const before = await readFile(file);
  const names = await readdir(path.dirname(file));
  const { code, err } = await quorate(line);
  expect(await readFile(file)).toEqual(before);
  expect({ code, err }).toEqual({ code: 2, err: expect.stringContaining(reason) });
  expect(err).toContain('--overwrite');
  expect(await readdir(path.dirname(file))).toEqual(names);
}

async function newFile(content: string, name = 'file'): Promise<string> {
  const file = path.join(await temporaryDirectory(), name);
  await writeFile(file, content);
  return file;
}

async function modeOf(file: string): Promise<string> {
  return ((await stat(file)).mode & 0o777).toString(8);
}

const save = (file: string, data: string): string => `snapshot save ${file} --data ${data}`;

async function restore(file: string): Promise<string> {
  const dir = await temporaryDirectory();
  const restored = await quorate(`snapshot restore ${file} --dir ${dir} --peers n1=127.0.0.1:7401`);
  expect(restored).toMatchObject(SUCCESS);
  return path.join(dir, 'n1');
}

describe('snapshot save', () => {
  test('replaces a file that is no backup only with --overwrite', async () => {
    const data = await survivorDirectory();
    const key = await newFile(PRIVATE_KEY, 'ca.key');
    await expectKept(key, save(key, data), 'ca.key already exists, and it is not a backup');
    await expectKept(key, save(key, path.join(data, 'missing')), 'it is not a backup');
    expect(await quorate(`${save(key, data)} --overwrite`)).toMatchObject(SUCCESS);
    expect(await quorate(`snapshot verify ${key}`)).toMatchObject(SUCCESS);
  });

  test('replaces the backups of a cluster and its ancestors, but not of a descendant or sibling', async () => {
    const [monday, tuesday] = await Promise.all([newFile(''), newFile('')]);
    const original = await survivorDirectory();
    for (const file of [monday, monday, tuesday]) {
      expect(await quorate(save(file, original))).toMatchObject(SUCCESS);
    }
    const child = await restore(monday);
    const sibling = await restore(monday);
    expect(await quorate(save(monday, child))).toMatchObject(SUCCESS);
    await expectKept(monday, save(monday, original), 'has no record of a restore or recovery from it');
    await expectKept(monday, save(monday, sibling), 'has no record of a restore or recovery from it');
    const grandchild = await restore(monday);
    for (const file of [monday, tuesday]) {
      expect(await quorate(save(file, grandchild))).toMatchObject(SUCCESS);
    }
  });
});

describe('export', () => {
  test('replaces only an export, and never with nothing', async () => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url);
    await db.put('config/a', 'old');
    const line = (file: string, prefix: string): string =>
      `export ${file} --prefix ${prefix} --endpoints ${store.node.url}`;
    const file = await newFile('');
    for (const prefix of ['none/', 'none/', 'config/']) {
      expect(await quorate(line(file, prefix))).toMatchObject(SUCCESS);
    }
    await expectKept(file, line(file, 'confg/'), 'it is an export of the prefix config/');
    await db.delete('config/a');
    await expectKept(file, line(file, 'config/'), 'has none to export with the prefix config/');

    const asOnWindows = `\uFEFF${await readFile(file, 'utf8')}`.replaceAll('\n', '\r\n');
    await writeFile(file, asOnWindows, 'utf16le');
    await symlink(file, `${file}.link`);
    await db.put('config/a', 'new');
    expect(await quorate(line(`${file}.link`, 'config/'))).toMatchObject(SUCCESS);
    expect(await readFile(file, 'utf8')).toContain('"value":"new"');
    expect([await modeOf(file), (await lstat(`${file}.link`)).isSymbolicLink()]).toEqual(['600', true]);

    for (const content of [PRIVATE_KEY, '{"key":"by","value":"hand"}\n', '{"format":"quorate-lost-1",']) {
      await writeFile(file, content);
      await expectKept(file, line(file, 'config/'), 'it is not a file from quorate export');
    }
    expect(await quorate(`${line(file, 'confg/')} --overwrite`)).toMatchObject({ code: 0, out: '0\n' });
    expect((await quorate(line('/dev/stdout', 'config/'))).out).toContain('"value":"new"');
  });
});

const certs = (dir: string): string => `certs --dir ${dir} --cluster prod --peers n1=127.0.0.1:7401`;

describe('certs', () => {
  test('keeps a script that it has not generated', async () => {
    const script = await newFile('#!/bin/sh\n# Restores our PostgreSQL database.\n', 'restore.sh');
    const line = certs(path.dirname(script));
    await expectKept(script, line, 'it was not generated by quorate certs');
    expect(await quorate(`${line} --overwrite`)).toMatchObject(SUCCESS);
    expect(await quorate(line)).toMatchObject(SUCCESS);
  });

  test('keeps the key of a certificate from another CA', async () => {
    const dir = await temporaryDirectory();
    const other = await temporaryDirectory();
    for (const each of [dir, other]) expect(await quorate(certs(each))).toMatchObject(SUCCESS);
    await symlink(path.join(other, 'client'), path.join(dir, 'web'));
    const key = path.join(other, 'client', 'tls.key');
    await expectKept(key, `certs --dir ${dir} --clients web`, `it does not come from the CA in ${dir}`);
  });
});

/** Without `content`, the redirection creates the file. */
async function redirect(line: string, content?: string): Promise<{ mode: string; err: string }> {
  const file = path.join(await temporaryDirectory(), 'output');
  const umask = process.umask(0o022);
  await using handle = await open(file, 'a').finally(() => process.umask(umask));
  if (content !== undefined) {
    await handle.write(content);
    await chmod(file, 0o664);
  }
  const { err } = await quorate(line, handle.fd);
  return { mode: await modeOf(file), err };
}

describe('a file that standard output is redirected to', () => {
  test('becomes private if it gets secrets', {
    tags: ['linux'],
  }, async () => {
    await using store = await StoreNode.start();
    const at = `--endpoints ${store.node.url} --timeout 1s`;
    const saved = path.join(await temporaryDirectory(), 'saved');
    const offline = `--data ${await survivorDirectory()}`;
    for (const line of [`snapshot save - ${offline}`, `export ${at}`]) {
      expect(await redirect(line), line).toEqual({ mode: '600', err: expect.not.stringContaining('secret') });
    }
    for (const line of [`snapshot save ${saved} ${offline}`, `get k ${at}`, `put k v ${at}`]) {
      expect((await redirect(line)).mode, line).toBe('644');
    }
    expect(await redirect(`get k ${at}`, 'a shared log\n')).toEqual({ mode: '664', err: '' });
    expect(await redirect(`export ${at}`, 'a shared log\n')).toEqual({
      mode: '600',
      err: expect.stringContaining('now readable only by its owner'),
    });
  });

  test.each(Object.keys(PRIVATE_OUTPUTS))('is protected for %s, which is a command', (name) => {
    const { path: words, command } = splitLine(
      buildProgram(fakeIo(), () => {}),
      name.split(' '),
    );
    expect([words.join(' '), command.name()]).toEqual([name, name.split(' ').at(-1)]);
  });
});

test('a new path that no shell has expanded is rejected, but not one in a directory that exists', async () => {
  const dir = await temporaryDirectory();
  const data = await survivorDirectory();
  const issue = 'certs --peers n1=127.0.0.1:7401 --dir';
  for (const [line, cause] of [
    [save(`${dir}/backup-$(date)`, data), 'contains the unexpanded variable $(date)'],
    [`${issue} ${dir}/"certs"`, 'ends with a quotation mark'],
  ] as const) {
    expect(await quorate(line)).toMatchObject({ code: 2, err: expect.stringContaining(cause) });
  }
  expect(await readdir(dir)).toEqual([]);
  await mkdir(`${dir}/$backups`);
  expect(await quorate(save(`${dir}/$backups/new`, data))).toMatchObject(SUCCESS);
});

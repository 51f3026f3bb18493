import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Command } from 'commander';
import { describe, expect, test, vi } from 'vitest';

import { addDataCommands } from '../../../src/cli/commands/data/commands.ts';
import {
  deleteDirectoryIfTemporary,
  prepareDataDirectory,
  readMarkerFile,
} from '../../../src/cli/commands/demo/data-directory.ts';
import { assertPortsFree, assignPorts, isPortFree } from '../../../src/cli/commands/demo/ports.ts';
import { splitWords } from '../../../src/cli/commands/demo/shell.ts';
import { SHELL_COMMANDS } from '../../../src/cli/commands/demo/shell-program.ts';
import { runCli } from '../../../src/cli/program.ts';
import { fakeIo } from './fake-io.ts';

describe('a line in the shell', () => {
  test.each([
    ['', []],
    ['   ', []],
    ['# only a comment', []],
    ['get a # and why', ['get', 'a']],
    ['put a#b c', ['put', 'a#b', 'c']],
    ["put a 'b  c'", ['put', 'a', 'b  c']],
    ["put a ''", ['put', 'a', '']],
    ["put a '\\n'", ['put', 'a', '\\n']],
    ['put a "b\\n\\"c\\\\"', ['put', 'a', 'b\\n"c\\']],
    ["put a $'b\\nc' # d", ['put', 'a', 'b\nc']],
    ['put a "b # c" # d \'', ['put', 'a', 'b # c']],
    ['put a b\\ #c', ['put', 'a', 'b #c']],
    ['put a b\\ c', ['put', 'a', 'b c']],
    ['put a"b"\'c\' d', ['put', 'abc', 'd']],
    ['\tget\ta\t', ['get', 'a']],
  ])('%j is split into the expected words', (line, words) => {
    expect(splitWords(line)).toEqual(words);
  });

  test.each(["put a 'b", 'put a "b', 'put a "b\\"'])(
    '%j is rejected for its missing closing quote',
    (line) => {
      expect(() => splitWords(line)).toThrow(/unterminated quote/);
    },
  );
});

test('the demo shell knows every key command, and demo --help lists all commands of the shell', async () => {
  const program = new Command();
  addDataCommands(program, async () => {});
  expect(SHELL_COMMANDS).toEqual(expect.arrayContaining(program.commands.map((each) => each.name())));
  const io = fakeIo();
  await runCli(['demo', '--help'], io);
  const [, named = ''] = /In the shell: ([^.]*)\./u.exec(io.captured.out()) ?? [];
  expect(named.split(/,\s+/u).map((each) => each.split(' ')[0])).toEqual(SHELL_COMMANDS);
});

describe('ports', () => {
  test('start at --port and increase by 10 for each node, and the peer port follows the client port', () => {
    expect(assignPorts(3, 7400)).toEqual([
      { id: 'n1', clientPort: 7400, peerPort: 7401 },
      { id: 'n2', clientPort: 7410, peerPort: 7411 },
      { id: 'n3', clientPort: 7420, peerPort: 7421 },
    ]);
  });

  test('that are in use cause an error that names their purpose and suggests a --port that is free', async () => {
    const taken = new Set([7411, 7500, 7621]);
    const isFree = (port: number): Promise<boolean> => Promise.resolve(!taken.has(port));
    await expect(assertPortsFree(assignPorts(3, 7400), isFree)).rejects.toMatchObject({
      code: 'ADDRESS_IN_USE',
      message: 'port 7411 is already in use (n2 peer port)',
      details: {
        hint: 'stop the other process, or try quorate demo --port 7700 (in a clone: npm start -- --port 7700)',
      },
    });
  });

  test('are not free if a process listens on them, on loopback or on all addresses', async () => {
    for (const host of ['127.0.0.1', '0.0.0.0', '::']) {
      const server = createServer();
      await new Promise<void>((resolve) => {
        server.listen(0, host, resolve);
      });
      const address = server.address();
      const port = typeof address === 'object' && address !== null ? address.port : 0;
      expect(await isPortFree(port), host).toBe(false);
      await new Promise((resolve) => {
        server.close(resolve);
      });
      expect(await isPortFree(port), host).toBe(true);
    }
  });
});

describe('the data directory of a demo', () => {
  test('is kept if the user named it, and records the number of nodes', async () => {
    await using place = await scratch();
    const kept = path.join(place.path, 'deep', 'demo');
    expect(await readMarkerFile(kept)).toBe(null);
    await deleteDirectoryIfTemporary(
      await prepareDataDirectory(kept, { nodes: 5, hasSites: false, isBootstrapped: false }),
    );
    expect(await readMarkerFile(kept)).toEqual({ nodes: 5, hasSites: false, isBootstrapped: false });
  });

  test('is temporary if the user named none, and is deleted at the end', async () => {
    const dir = await prepareDataDirectory(undefined, { nodes: 3, hasSites: false, isBootstrapped: false });
    expect(dir.temporary).toBe(true);
    await deleteDirectoryIfTemporary(dir);
    await expect(readdir(dir.path)).rejects.toMatchObject({ code: 'ENOENT' });
  });

  test('causes DATA_DIR_UNUSABLE if it is temporary and cannot be created', async () => {
    vi.stubEnv('TMPDIR', '/nowhere');
    const opening = prepareDataDirectory(undefined, { nodes: 3, hasSites: false, isBootstrapped: false });
    vi.unstubAllEnvs();
    await expect(opening).rejects.toMatchObject({ code: 'DATA_DIR_UNUSABLE' });
  });

  test('is rejected and left unchanged if it contains files of another application', async () => {
    await using place = await scratch();
    await writeFile(path.join(place.path, 'letter.txt'), 'mine');
    await expect(readMarkerFile(place.path)).rejects.toMatchObject({ code: 'DATA_DIR_UNUSABLE' });
    await expect(readMarkerFile(path.join(place.path, 'letter.txt'))).rejects.toMatchObject({
      code: 'DATA_DIR_UNUSABLE',
    });
    expect(await readdir(place.path)).toEqual(['letter.txt']);
  });
});

async function scratch(): Promise<AsyncDisposable & { readonly path: string }> {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-demo-test-'));
  return { path: dir, [Symbol.asyncDispose]: () => rm(dir, { recursive: true }) };
}

import { chmod, mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { DIRECTORY_VERSION, IDENTITY_FILE } from '../../../src/storage/directory/identity.ts';
import { writeChecksumHeader } from '../../../src/storage/contract/checksum-header.ts';
import { WATERMARK_FILE } from '../../../src/storage/log/watermark-slots.ts';
import { asMemberId } from '../../../src/wire/names/member-id.ts';
import type { Genesis } from '../../../src/wire/messages/peer-protocol.ts';
import { openFolder, openLogIn, rejection, temporaryFolder } from './fixtures.ts';
import { append, commands, written } from './log-calls.ts';

const genesisOf = (incarnation: string): Genesis => ({
  clusterId: 'c'.repeat(32),
  clusterName: 'orders',
  voters: [{ id: 'n1', incarnation }],
});

/** Returns the content and the times of every file, to show that nothing was changed. */
async function fingerprint(folder: string): Promise<unknown> {
  const names = (await readdir(folder, { recursive: true })).toSorted();
  return Promise.all(
    names.map(async (name) => {
      const { mtimeMs, ctimeMs, mode } = await stat(path.join(folder, name));
      return { name, mtimeMs, ctimeMs, mode };
    }),
  );
}

async function madeFolder(): Promise<string> {
  const folder = path.join(await temporaryFolder(), 'data');
  const { directory, log } = await openLogIn(folder);
  await written(log, append(commands(1, 3, 1)));
  await directory.close();
  return folder;
}

describe('a data directory', () => {
  it('is created with its parents, is accessible only to its owner, and keeps its identity when reopened', async () => {
    const folder = path.join(await temporaryFolder(), 'a', 'b');
    const made = await openFolder(folder);
    const { incarnation } = made.identity;
    expect(made.identity).toEqual({
      nodeId: 'n1',
      incarnation,
      genesis: null,
      memberSince: 0,
      replaces: null,
      distrusted: null,
      forked: null,
      retired: null,
      lastClients: [],
      membership: null,
    });
    expect(incarnation).toMatch(/^[0-9a-f]{32}$/u);
    await made.close();
    expect((await stat(folder)).mode & 0o777).toBe(0o700);
    expect((await stat(path.join(folder, IDENTITY_FILE))).mode & 0o777).toBe(0o600);
    expect((await openFolder(folder)).identity).toEqual(made.identity);
  });

  it('gets an incarnation (a random id) that differs from that of another directory', async () => {
    const [one, two] = [await openFolder(await temporaryFolder()), await openFolder(await temporaryFolder())];
    expect(one.identity.incarnation).not.toBe(two.identity.incarnation);
  });

  it('keeps the first genesis record that is saved, and refuses one of another cluster', async () => {
    const folder = await temporaryFolder();
    const made = await openFolder(folder);
    const genesis = genesisOf(made.identity.incarnation);
    await made.saveGenesis(genesis);
    await made.saveGenesis(genesis);
    await expect(made.saveGenesis({ ...genesis, clusterId: 'd'.repeat(32) })).rejects.toMatchObject({
      code: 'WRONG_CLUSTER',
    });
    await made.close();
    expect((await openFolder(folder)).identity.genesis).toEqual(genesis);
  });

  it('is restricted to its owner with a warning if other users had access to it', async () => {
    const folder = await madeFolder();
    await chmod(folder, 0o755);
    const opened = await openFolder(folder);
    expect((await stat(folder)).mode & 0o777).toBe(0o700);
    expect(opened.warnings.join()).toContain('755');
  });

  it('is completed after a crash during its creation', async () => {
    const unfinished: ((folder: string) => Promise<void>)[] = [
      (folder) => mkdir(path.join(folder, 'log')),
      (folder) => mkdir(path.join(folder, 'lost+found')),
      (folder) => writeFile(path.join(folder, `${WATERMARK_FILE}.new`), 'torn'),
      async (folder) => {
        await (await openFolder(folder)).close();
        await rm(path.join(folder, IDENTITY_FILE));
        await writeFile(path.join(folder, `${IDENTITY_FILE}.new`), 'torn');
      },
      async (folder) => {
        await (await openFolder(folder)).close();
        await rm(path.join(folder, IDENTITY_FILE));
        await rm(path.join(folder, WATERMARK_FILE));
      },
    ];
    for (const leave of unfinished) {
      const folder = await temporaryFolder();
      await leave(folder);
      const { log } = await openLogIn(folder);
      expect(log.recovered.last.index).toBe(0);
    }
  });
});

describe('a data directory is refused without any change', () => {
  it('if it contains data of another program', async () => {
    for (const make of [
      (folder: string) => writeFile(path.join(folder, 'notes.txt'), 'mine'),
      async (folder: string) => {
        await mkdir(path.join(folder, 'log'));
        await writeFile(path.join(folder, 'log', 'access.log'), 'GET /');
      },
    ]) {
      const folder = await temporaryFolder();
      await make(folder);
      await chmod(folder, 0o755);
      const before = await fingerprint(folder);
      expect(await rejection(openFolder(folder))).toBe('DATA_DIR_UNUSABLE');
      expect(await fingerprint(folder)).toEqual(before);
      expect((await stat(folder)).mode & 0o777).toBe(0o755);
    }
  });

  it('if its path cannot be a directory or cannot be written', async () => {
    const file = path.join(await temporaryFolder(), 'file');
    await writeFile(file, '');
    for (const bad of [file, path.join(file, 'data'), '/proc/quorate', '/proc/1', '/sys/quorate/data']) {
      expect(await rejection(openFolder(bad))).toBe('DATA_DIR_UNUSABLE');
    }
  });

  it('if it belongs to another node', async () => {
    const folder = await madeFolder();
    const before = await fingerprint(folder);
    expect(await rejection(openFolder(folder, 'n2'))).toBe('WRONG_NODE');
    expect(await fingerprint(folder)).toEqual(before);
  });

  it('if this version does not know its format', async () => {
    const folder = await madeFolder();
    const identity = await readFile(path.join(folder, IDENTITY_FILE));
    writeChecksumHeader(identity, DIRECTORY_VERSION + 1);
    await writeFile(path.join(folder, IDENTITY_FILE), identity);
    const before = await fingerprint(folder);
    expect(await rejection(openFolder(folder))).toBe('FORMAT_UNSUPPORTED');
    expect(await fingerprint(folder)).toEqual(before);
  });

  it('if its cluster uses a newer feature level, and the error names the version that is needed', async () => {
    const folder = await madeFolder();
    const raised = { voters: [asMemberId('n1#1')], outgoing: [], learners: [], roster: [], level: 4 };
    const directory = await openFolder(folder);
    await directory.saveMembership({ index: 7, membership: raised });
    await directory.close();
    const before = await fingerprint(folder);
    const error: unknown = await openFolder(folder).catch((rejected: unknown) => rejected);
    expect(error).toMatchObject({
      code: 'FORMAT_UNSUPPORTED',
      details: { hint: 'Start Quorate 0.4 or later; nothing was changed.' },
    });
    expect(await fingerprint(folder)).toEqual(before);
  });

  it('if its log has records and its identity is missing', async () => {
    for (const lost of [[IDENTITY_FILE], [IDENTITY_FILE, WATERMARK_FILE], [IDENTITY_FILE, 'log/CURRENT']]) {
      const folder = await madeFolder();
      for (const name of lost) await rm(path.join(folder, name));
      const before = await fingerprint(folder);
      expect(await rejection(openFolder(folder))).toBe('CORRUPT');
      expect(await fingerprint(folder)).toEqual(before);
    }
  });

  it('if its identity is damaged or its log is missing', async () => {
    const damaged = await madeFolder();
    await writeFile(path.join(damaged, IDENTITY_FILE), 'not an identity');
    expect(await rejection(openFolder(damaged))).toBe('CORRUPT');
    for (const lost of ['log', 'log/CURRENT']) {
      const folder = await madeFolder();
      await rm(path.join(folder, lost), { recursive: true });
      const before = await fingerprint(folder);
      expect(await rejection(openFolder(folder))).toBe('CORRUPT');
      expect(await fingerprint(folder)).toEqual(before);
    }
  });
});

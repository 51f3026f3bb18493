import { chmod, mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, it } from 'vitest';

import { writeChecksumHeader } from '../../../src/storage/contract/checksum-header.ts';
import { IDENTITY_FILE, READABLE_DIRECTORY_VERSIONS } from '../../../src/storage/directory/identity.ts';
import { WATERMARK_FILE } from '../../../src/storage/log/watermark-slots.ts';
import type { Genesis } from '../../../src/wire/messages/peer-protocol.ts';
import { asMemberId } from '../../../src/wire/names/member-id.ts';
import { FEATURE_LEVELS, releaseForFeatureLevel } from '../../../src/wire/versions.ts';
import { openDirectory, openLogIn, rejection, temporaryDirectory } from './fixtures.ts';
import { append, commands, writeToLog } from './log-calls.ts';

const genesisOf = (incarnation: string): Genesis => ({
  clusterId: 'c'.repeat(32),
  clusterName: 'orders',
  voters: [{ id: 'n1', incarnation }],
});

/** Returns the content and the times of every file, to show that nothing was changed. */
async function fingerprint(dir: string): Promise<unknown> {
  const names = (await readdir(dir, { recursive: true })).toSorted();
  return Promise.all(
    names.map(async (name) => {
      const { mtimeMs, ctimeMs, mode } = await stat(path.join(dir, name));
      return { name, mtimeMs, ctimeMs, mode };
    }),
  );
}

async function madeDirectory(): Promise<string> {
  const dir = path.join(await temporaryDirectory(), 'data');
  const { directory, log } = await openLogIn(dir);
  await writeToLog(log, append(commands(1, 3, 1)));
  await directory.close();
  return dir;
}

describe('a data directory', () => {
  it('is created with its parents, is accessible only to its owner, and keeps its identity when reopened', async () => {
    const dir = path.join(await temporaryDirectory(), 'a', 'b');
    const made = await openDirectory(dir);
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
    expect((await stat(dir)).mode & 0o777).toBe(0o700);
    expect((await stat(path.join(dir, IDENTITY_FILE))).mode & 0o777).toBe(0o600);
    expect((await openDirectory(dir)).identity).toEqual(made.identity);
  });

  it('gets an incarnation (a random id) that differs from that of another directory', async () => {
    const one = await openDirectory(await temporaryDirectory());
    const two = await openDirectory(await temporaryDirectory());
    expect(one.identity.incarnation).not.toBe(two.identity.incarnation);
  });

  it('keeps the first genesis record that is saved, and rejects one of another cluster', async () => {
    const dir = await temporaryDirectory();
    const made = await openDirectory(dir);
    const genesis = genesisOf(made.identity.incarnation);
    await made.saveGenesis(genesis);
    await made.saveGenesis(genesis);
    await expect(made.saveGenesis({ ...genesis, clusterId: 'd'.repeat(32) })).rejects.toMatchObject({
      code: 'WRONG_CLUSTER',
    });
    await made.close();
    expect((await openDirectory(dir)).identity.genesis).toEqual(genesis);
  });

  // Guarantees: ENV-17
  it('is restricted to its owner with a warning if other users had access to it', async () => {
    const dir = await madeDirectory();
    await chmod(dir, 0o755);
    const opened = await openDirectory(dir);
    expect((await stat(dir)).mode & 0o777).toBe(0o700);
    expect(opened.warnings.join()).toContain('755');
  });

  it('is completed after a crash during its creation', async () => {
    const unfinished: ((dir: string) => Promise<void>)[] = [
      (dir) => mkdir(path.join(dir, 'log')),
      (dir) => mkdir(path.join(dir, 'lost+found')),
      (dir) => writeFile(path.join(dir, '.DS_Store'), ''),
      (dir) => writeFile(path.join(dir, `${WATERMARK_FILE}.new`), 'torn'),
      async (dir) => {
        await (await openDirectory(dir)).close();
        await rm(path.join(dir, IDENTITY_FILE));
        await writeFile(path.join(dir, `${IDENTITY_FILE}.new`), 'torn');
      },
      async (dir) => {
        await (await openDirectory(dir)).close();
        await rm(path.join(dir, IDENTITY_FILE));
        await rm(path.join(dir, WATERMARK_FILE));
      },
    ];
    for (const leave of unfinished) {
      const dir = await temporaryDirectory();
      await leave(dir);
      const { log } = await openLogIn(dir);
      expect(log.recovered.last.index).toBe(0);
    }
  });
});

describe('a data directory is rejected without any change', () => {
  it('if it contains data of another application', async () => {
    for (const make of [
      (dir: string) => writeFile(path.join(dir, 'notes.txt'), 'mine'),
      async (dir: string) => {
        await mkdir(path.join(dir, 'log'));
        await writeFile(path.join(dir, 'log', 'access.log'), 'GET /');
      },
    ]) {
      const dir = await temporaryDirectory();
      await make(dir);
      await chmod(dir, 0o755);
      const before = await fingerprint(dir);
      expect(await rejection(openDirectory(dir))).toBe('DATA_DIR_UNUSABLE');
      expect(await fingerprint(dir)).toEqual(before);
      expect((await stat(dir)).mode & 0o777).toBe(0o755);
    }
  });

  it('if its path cannot be a directory or cannot be written', async () => {
    const file = path.join(await temporaryDirectory(), 'file');
    await writeFile(file, '');
    const kernelPaths = ['/proc/quorate', '/proc/1', '/sys/quorate/data'];
    for (const bad of [file, path.join(file, 'data'), ...(process.platform === 'linux' ? kernelPaths : [])]) {
      expect(await rejection(openDirectory(bad))).toBe('DATA_DIR_UNUSABLE');
    }
  });

  it('if it belongs to another node', async () => {
    const dir = await madeDirectory();
    const before = await fingerprint(dir);
    expect(await rejection(openDirectory(dir, 'n2'))).toBe('WRONG_NODE');
    expect(await fingerprint(dir)).toEqual(before);
  });

  it('if this version does not know its format', async () => {
    const dir = await madeDirectory();
    const identity = await readFile(path.join(dir, IDENTITY_FILE));
    writeChecksumHeader(identity, Math.max(...READABLE_DIRECTORY_VERSIONS) + 1);
    await writeFile(path.join(dir, IDENTITY_FILE), identity);
    const before = await fingerprint(dir);
    expect(await rejection(openDirectory(dir))).toBe('FORMAT_UNSUPPORTED');
    expect(await fingerprint(dir)).toEqual(before);
  });

  it('if its cluster uses a newer feature level, and the error names the version that is needed', async () => {
    const dir = await madeDirectory();
    const level = FEATURE_LEVELS.max + 1;
    const raised = { voters: [asMemberId('n1#1')], outgoing: [], learners: [], roster: [], level };
    const directory = await openDirectory(dir);
    await directory.saveMembership({ index: 7, membership: raised });
    await directory.close();
    const before = await fingerprint(dir);
    const error: unknown = await openDirectory(dir).catch((rejected: unknown) => rejected);
    expect(error).toMatchObject({
      code: 'FORMAT_UNSUPPORTED',
      details: { hint: `Start Quorate ${releaseForFeatureLevel(level)} or later; nothing was changed.` },
    });
    expect(await fingerprint(dir)).toEqual(before);
  });

  it('if its log has records and its identity is missing', async () => {
    for (const lost of [[IDENTITY_FILE], [IDENTITY_FILE, WATERMARK_FILE], [IDENTITY_FILE, 'log/CURRENT']]) {
      const dir = await madeDirectory();
      for (const name of lost) await rm(path.join(dir, name));
      const before = await fingerprint(dir);
      expect(await rejection(openDirectory(dir))).toBe('CORRUPT');
      expect(await fingerprint(dir)).toEqual(before);
    }
  });

  it('if its identity is corrupt or its log is missing', async () => {
    const corrupt = await madeDirectory();
    await writeFile(path.join(corrupt, IDENTITY_FILE), 'not an identity');
    expect(await rejection(openDirectory(corrupt))).toBe('CORRUPT');
    for (const lost of ['log', 'log/CURRENT']) {
      const dir = await madeDirectory();
      await rm(path.join(dir, lost), { recursive: true });
      const before = await fingerprint(dir);
      expect(await rejection(openDirectory(dir))).toBe('CORRUPT');
      expect(await fingerprint(dir)).toEqual(before);
    }
  });
});

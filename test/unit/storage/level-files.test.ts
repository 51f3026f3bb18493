import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { openLevelEngine } from '../../../src/storage/disk/level-engine.ts';
import { readWalFile } from '../../../src/storage/level-files/log-file.ts';
import { readTable } from '../../../src/storage/level-files/table-file.ts';
import { usedBytes } from '../../support/wal-files.ts';
import { temporaryDirectory } from './fixtures.ts';

/** One log file and one table, as LevelDB wrote them. */
async function filesOfLevel(): Promise<Record<'log' | 'table', Uint8Array>> {
  const dir = await temporaryDirectory();
  for (const life of ['first', 'second']) {
    const engine = await openLevelEngine(dir, { createIfMissing: true });
    for (const name of ['a', 'b', 'c']) {
      const key = Buffer.from(name);
      const put = { key, value: Buffer.from(`${life} ${name} `.repeat(20)) };
      await new Promise((resolve) => {
        engine.write({ deletes: [], puts: [put] }, resolve);
      });
    }
    await engine.close();
  }
  const names = await readdir(dir);
  const read = (end: string): Promise<Uint8Array> =>
    readFile(path.join(dir, names.find((name) => name.endsWith(end)) ?? ''));
  return { log: await read('.log'), table: await read('.ldb') };
}

const READERS = { log: readWalFile, table: readTable };

test('each flipped byte of a log file or a table is detected', async () => {
  for (const [kind, file] of Object.entries(await filesOfLevel())) {
    const read = kind === 'log' ? READERS.log : READERS.table;
    expect([...read(file)].filter((part) => part.kind === 'corrupt')).toEqual([]);
    for (let at = 0; at < usedBytes(`.${kind}`, file); at += 1) {
      const spoilt = Uint8Array.from(file);
      spoilt[at] = (spoilt[at] ?? 0) ^ 0xff;
      const [told] = [...read(spoilt)].flatMap((part) =>
        'offset' in part && part.kind !== 'record' ? [part.offset] : [],
      );
      expect(told, `${kind}, byte ${at}`).toBeDefined();
    }
  }
});
